/**
 * Writing a reply.
 *
 * Owns: its bytes and their bound, what is left out when it is reached, and saying so. The question is repeated as it came, so the
 * case of its name is kept. Pure. Leaves to others: the records (`record.ts`), how large a reply may be (`server.ts`).
 */
import { encode } from 'dns-packet'
import { HEAD_BYTES, type Question, RCODE } from './question.ts'
import type { RecordSet } from './record-set.ts'

/** What is known of a name. */
export interface Answer {
  readonly rcode: number
  /** In this order; the records of each take turns. */
  readonly sets: readonly RecordSet[]
  /** Tells how long an answer without records may be remembered. */
  readonly authority?: Buffer | undefined
}

export interface ReplyOptions {
  /** Bytes that the reply may have. */
  readonly bytesMax: number
  /** What does not fit can be had over TCP. */
  readonly isCuttable: boolean
  /** Names of others are resolved, too. */
  readonly resolvesAll: boolean
  /** From 0 to below 1: who is first. */
  readonly chance: number
}

/** What we offer to receive over UDP: so many bytes pass every network in one piece. Source: DNS flag day 2020. */
const OFFERED_BYTES = 1232

const FLAG = { response: 0x8000, authoritative: 0x0400, cut: 0x0200, resolvesAll: 0x0080 } as const
/** Opcode, recursion desired and checking disabled are repeated. */
const REPEATED_FLAGS = 0x7910

const EDNS_RECORD = [false, true].map((wantsSignatures) => ednsRecord(wantsSignatures, 0))
const EDNS_BAD_VERSION = ednsRecord(false, RCODE.badVersion >> 4)

function ednsRecord(wantsSignatures: boolean, extendedRcode: number): Buffer {
  const flags = wantsSignatures ? 0x8000 : 0
  const record = { type: 'OPT', name: '.', udpPayloadSize: OFFERED_BYTES, flags, extendedRcode } as const
  const whole = { ...record, ednsVersion: 0, flag_do: wantsSignatures, options: [] }
  return encode({ type: 'response', additionals: [whole] }).subarray(HEAD_BYTES)
}

/** A reply with records, or one that says that there are none. */
export function writeReply(asked: Question, answer: Answer, options: ReplyOptions): Buffer {
  const { packet, end, edns } = asked
  const { bytesMax, isCuttable, resolvesAll, chance } = options
  const { rcode, sets, authority } = answer
  const last = edns === undefined ? undefined : EDNS_RECORD[edns.wantsSignatures ? 1 : 0]
  const whole = sets.reduce((sum, { bytes }) => sum + bytes, end + (authority?.length ?? 0) + (last?.length ?? 0))
  const reply = Buffer.allocUnsafe(Math.min(whole, bytesMax))
  const room = reply.length - (last?.length ?? 0)
  packet.copy(reply, 0, 0, end)
  let at = end
  let answers = 0
  let isCut = false
  const extras: Buffer[] = []
  for (const set of sets) {
    // The same records each time, and only their order changes: HAProxy takes out every server that is missing from an answer.
    const count = set.fitting(room - at)
    at += set.copy(reply, at, set.first(chance, count), count)
    for (const extra of set.extras.slice(0, count)) if (extra !== undefined) extras.push(extra)
    answers += count
    isCut = count < set.count
    if (isCut) break
  }
  let authorities = 0
  if (authority !== undefined && at + authority.length <= room) {
    at += authority.copy(reply, at)
    authorities = 1
  }
  let additionals = 0
  for (const extra of extras) {
    // They save a question and are not part of the answer: without them it is still whole.
    if (isCut || at + extra.length > room) break
    at += extra.copy(reply, at)
    additionals += 1
  }
  if (last !== undefined) {
    at += last.copy(reply, at)
    additionals += 1
  }
  const flags = FLAG.authoritative | (isCut && isCuttable ? FLAG.cut : 0) | (resolvesAll ? FLAG.resolvesAll : 0)
  writeHead(reply, packet, flags | rcode, [1, answers, authorities, additionals])
  return reply.subarray(0, at)
}

/** A reply of nothing but a code. It is never longer than what was asked, but for a word on EDNS. */
export function writeRefusal({ packet, end, edns }: Pick<Question, 'packet' | 'end' | 'edns'>, rcode: number): Buffer {
  const last = rcode === RCODE.badVersion ? EDNS_BAD_VERSION : EDNS_RECORD[0]
  const added = edns === undefined || last === undefined ? Buffer.alloc(0) : last
  const reply = Buffer.concat([packet.subarray(0, end), added])
  writeHead(reply, packet, rcode & 0xf, [end > HEAD_BYTES ? 1 : 0, 0, 0, added.length > 0 ? 1 : 0])
  return reply
}

function writeHead(reply: Buffer, packet: Buffer, flags: number, counts: readonly number[]): void {
  reply.writeUInt16BE(FLAG.response | (packet.readUInt16BE(2) & REPEATED_FLAGS) | flags, 2)
  for (const [at, count] of counts.entries()) reply.writeUInt16BE(count, 4 + 2 * at)
}
