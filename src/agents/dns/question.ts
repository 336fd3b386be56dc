/**
 * Reading what somebody sent.
 *
 * Owns: what is a question, what is answered by an error and what by silence. Pure. Answers are never answered: two servers would go
 * on for ever. Leaves to others: the names (`zone.ts`).
 */
import { type DecodedPacket, decode } from 'dns-packet'

/** Codes of answers. Source: RFC 1035, 4.1.1; RFC 6891, 9. */
export const RCODE = {
  done: 0,
  badFormat: 1,
  failed: 2,
  noName: 3,
  notImplemented: 4,
  refused: 5,
  badVersion: 16,
} as const

export interface Question {
  /** The packet as it came. */
  readonly packet: Buffer
  /** Where the question ends in it: behind its name, type and class. */
  readonly end: number
  /** In lower case, without the last dot; empty: the root. */
  readonly name: string
  readonly type: number
  /** What a client says of itself by EDNS; undefined: it does not know it. */
  readonly edns: Edns | undefined
}

export interface Edns {
  /** Bytes of an answer that it takes over UDP. */
  readonly bytesMax: number
  /** It wants signatures, and wants to have that repeated. */
  readonly wantsSignatures: boolean
}

/** What is no question that can be answered, with the code that says so. */
export interface Refusal extends Pick<Question, 'packet' | 'end' | 'edns'> {
  readonly rcode: number
}

export const HEAD_BYTES = 12
const CLASS_IN = 1
const OPCODE_MASK = 0x7800
const RESPONSE_BIT = 0x8000

/** Undefined: nothing is said to this. */
export function readQuestion(packet: Buffer): Question | Refusal | undefined {
  if (packet.length < HEAD_BYTES) return undefined
  const flags = packet.readUInt16BE(2)
  if ((flags & RESPONSE_BIT) !== 0) return undefined
  const refuse = (rcode: number, end = HEAD_BYTES, edns?: Edns): Refusal => ({ packet, end, edns, rcode })
  if ((flags & OPCODE_MASK) !== 0) return refuse(RCODE.notImplemented)
  // One question, no answers, and beside it an EDNS record or a signature.
  if (packet.readUInt32BE(4) !== 0x10000 || packet.readUInt16BE(8) !== 0 || packet.readUInt16BE(10) > 2)
    return refuse(RCODE.badFormat)
  const end = endOfQuestion(packet)
  let read: DecodedPacket
  try {
    if (end === undefined) return refuse(RCODE.badFormat)
    read = decode(packet)
  } catch {
    return refuse(RCODE.badFormat)
  }
  const [{ name = '.' } = {}] = read.questions ?? []
  const options = (read.additionals ?? []).filter((record) => record.type === 'OPT')
  const [option] = options
  const edns = option === undefined ? undefined : { bytesMax: option.udpPayloadSize, wantsSignatures: option.flag_do }
  if (options.length > 1) return refuse(RCODE.badFormat, end)
  if (option !== undefined && option.ednsVersion !== 0) return refuse(RCODE.badVersion, end, edns)
  if (packet.readUInt16BE(end - 2) !== CLASS_IN) return refuse(RCODE.refused, end, edns)
  const type = packet.readUInt16BE(end - 4)
  return { packet, end, name: name === '.' ? '' : name.toLowerCase(), type, edns }
}

/** Undefined: there is no whole question with a name of its own, which is what a reply repeats. */
function endOfQuestion(packet: Buffer): number | undefined {
  let at = HEAD_BYTES
  for (let length = packet[at]; length !== 0; length = packet[at]) {
    if (length === undefined || length > 63) return undefined
    at += length + 1
  }
  return at + 5 <= packet.length ? at + 5 : undefined
}
