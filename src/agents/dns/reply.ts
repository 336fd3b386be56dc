/**
 * Assembles DNS replies from encoded records, and truncates them to a size limit.
 *
 * The question is echoed as received, which preserves the case of its name.
 */
import { encode } from 'dns-packet'
import { type DnsQuestion, HEADER_BYTES, RCODE } from './question.ts'
import type { RecordSet } from './record-set.ts'

/** The response code and records for a question. */
export interface DnsAnswer {
  readonly rcode: number
  /** The sets are written in this order. The records within each set are rotated. */
  readonly sets: readonly RecordSet[]
  /** The SOA record, which sets how long a negative answer may be cached. */
  readonly authority?: Buffer | undefined
}

export interface ReplyOptions {
  /** The size limit of the reply. */
  readonly bytesMax: number
  /** Whether to set the TC flag if records do not fit, so that the client retries over TCP. */
  readonly maySetTruncated: boolean
  /** Sets the RA flag: queries for other domains are forwarded for this client. */
  readonly isRecursionAvailable: boolean
  /** A number in [0, 1) that selects the first record. */
  readonly random: number
}

/** The UDP payload size that we advertise. It avoids fragmentation on all networks. Source: DNS flag day 2020. */
const EDNS_PAYLOAD_BYTES = 1232

const FLAG = { QR: 0x8000, AA: 0x0400, TC: 0x0200, RA: 0x0080 } as const
/** The opcode and the RD and CD flags are copied from the query. */
const ECHOED_FLAGS = 0x7910

const EDNS_RECORD = [false, true].map((dnssecOk) => ednsRecord(dnssecOk, 0))
const EDNS_BAD_VERSION = ednsRecord(false, RCODE.BADVERS >> 4)

function ednsRecord(dnssecOk: boolean, extendedRcode: number): Buffer {
  const flags = dnssecOk ? 0x8000 : 0
  const record = { type: 'OPT', name: '.', udpPayloadSize: EDNS_PAYLOAD_BYTES, flags, extendedRcode } as const
  const fullRecord = { ...record, ednsVersion: 0, flag_do: dnssecOk, options: [] }
  return encode({ type: 'response', additionals: [fullRecord] }).subarray(HEADER_BYTES)
}

/** Builds an authoritative reply, with records or with a negative answer. */
export function writeReply(question: DnsQuestion, answer: DnsAnswer, options: ReplyOptions): Buffer {
  const { packet, questionEnd, edns } = question
  const { bytesMax, maySetTruncated, isRecursionAvailable, random } = options
  const { rcode, sets, authority } = answer
  const optRecord = edns === undefined ? undefined : EDNS_RECORD[edns.dnssecOk ? 1 : 0]
  const totalBytes = sets.reduce(
    (sum, { bytes }) => sum + bytes,
    questionEnd + (authority?.length ?? 0) + (optRecord?.length ?? 0),
  )
  const reply = Buffer.allocUnsafe(Math.min(totalBytes, bytesMax))
  const capacity = reply.length - (optRecord?.length ?? 0)
  packet.copy(reply, 0, 0, questionEnd)
  let at = questionEnd
  let answers = 0
  let isTruncated = false
  const additionalRecords: Buffer[] = []
  for (const set of sets) {
    // Always send the same subset, varying only its order: HAProxy removes every server that is missing from an answer.
    const count = set.countThatFit(capacity - at)
    at += set.copy(reply, at, set.pickFirstIndex(random, count), count)
    for (const extra of set.additionals.slice(0, count)) if (extra !== undefined) additionalRecords.push(extra)
    answers += count
    isTruncated = count < set.count
    if (isTruncated) break
  }
  let authorities = 0
  if (authority !== undefined && at + authority.length <= capacity) {
    at += authority.copy(reply, at)
    authorities = 1
  }
  let additionals = 0
  for (const extra of additionalRecords) {
    // Additional records only save the client a query. The answer is complete without them.
    if (isTruncated || at + extra.length > capacity) break
    at += extra.copy(reply, at)
    additionals += 1
  }
  if (optRecord !== undefined) {
    at += optRecord.copy(reply, at)
    additionals += 1
  }
  const flags = FLAG.AA | (isTruncated && maySetTruncated ? FLAG.TC : 0) | (isRecursionAvailable ? FLAG.RA : 0)
  writeHeader(reply, packet, flags | rcode, [1, answers, authorities, additionals])
  return reply.subarray(0, at)
}

/** Builds a reply that carries only a response code. Apart from the EDNS record, it is never longer than the query. */
export function writeErrorReply(
  { packet, questionEnd, edns }: Pick<DnsQuestion, 'packet' | 'questionEnd' | 'edns'>,
  rcode: number,
): Buffer {
  const optRecord = rcode === RCODE.BADVERS ? EDNS_BAD_VERSION : EDNS_RECORD[0]
  const optBytes = edns === undefined || optRecord === undefined ? Buffer.alloc(0) : optRecord
  const reply = Buffer.concat([packet.subarray(0, questionEnd), optBytes])
  writeHeader(reply, packet, rcode & 0xf, [questionEnd > HEADER_BYTES ? 1 : 0, 0, 0, optBytes.length > 0 ? 1 : 0])
  return reply
}

function writeHeader(reply: Buffer, packet: Buffer, flags: number, counts: readonly number[]): void {
  reply.writeUInt16BE(FLAG.QR | (packet.readUInt16BE(2) & ECHOED_FLAGS) | flags, 2)
  for (const [at, count] of counts.entries()) reply.writeUInt16BE(count, 4 + 2 * at)
}
