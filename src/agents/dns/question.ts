/**
 * Parses an incoming DNS packet into a question, a rejection with an error code, or nothing if the packet must be ignored.
 *
 * Responses are always ignored, because two servers could otherwise reply to each other forever.
 */
import { type DecodedPacket, decode } from 'dns-packet'

/** Response codes. Source: RFC 1035, 4.1.1; RFC 6891, 9. */
export const RCODE = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const

export interface DnsQuestion {
  /** The packet as received. */
  readonly packet: Buffer
  /** The offset in the packet at which the question section ends, after its name, type and class. */
  readonly questionEnd: number
  /** In lower case, without the trailing dot. Empty for the root. */
  readonly name: string
  readonly type: number
  /** The client's EDNS options, or undefined if it does not use EDNS. */
  readonly edns: Edns | undefined
}

export interface Edns {
  /** The largest UDP response that the client accepts. */
  readonly bytesMax: number
  /** The DO bit: the client accepts DNSSEC records. The response must echo it. */
  readonly dnssecOk: boolean
}

/** A query that cannot be answered, with the response code to send. */
export interface RejectedQuery extends Pick<DnsQuestion, 'packet' | 'questionEnd' | 'edns'> {
  readonly rcode: number
}

export const HEADER_BYTES = 12
const CLASS_IN = 1
const OPCODE_MASK = 0x7800
const RESPONSE_BIT = 0x8000

/** Returns undefined if the packet must not get a response. */
export function parseQuestion(packet: Buffer): DnsQuestion | RejectedQuery | undefined {
  if (packet.length < HEADER_BYTES) return undefined
  const flags = packet.readUInt16BE(2)
  if ((flags & RESPONSE_BIT) !== 0) return undefined
  const reject = (rcode: number, questionEnd = HEADER_BYTES, edns?: Edns): RejectedQuery => ({
    packet,
    questionEnd,
    edns,
    rcode,
  })
  if ((flags & OPCODE_MASK) !== 0) return reject(RCODE.NOTIMP)
  // Expect one question, no answer or authority records, and at most two additional records (EDNS and a signature).
  if (packet.readUInt32BE(4) !== 0x10000 || packet.readUInt16BE(8) !== 0 || packet.readUInt16BE(10) > 2)
    return reject(RCODE.FORMERR)
  const questionEnd = endOfQuestion(packet)
  let decoded: DecodedPacket
  try {
    if (questionEnd === undefined) return reject(RCODE.FORMERR)
    decoded = decode(packet)
  } catch {
    return reject(RCODE.FORMERR)
  }
  const [{ name = '.' } = {}] = decoded.questions ?? []
  const options = (decoded.additionals ?? []).filter((record) => record.type === 'OPT')
  const [option] = options
  const edns = option === undefined ? undefined : { bytesMax: option.udpPayloadSize, dnssecOk: option.flag_do }
  if (options.length > 1) return reject(RCODE.FORMERR, questionEnd)
  if (option !== undefined && option.ednsVersion !== 0) return reject(RCODE.BADVERS, questionEnd, edns)
  if (packet.readUInt16BE(questionEnd - 2) !== CLASS_IN) return reject(RCODE.REFUSED, questionEnd, edns)
  const type = packet.readUInt16BE(questionEnd - 4)
  return { packet, questionEnd, name: name === '.' ? '' : name.toLowerCase(), type, edns }
}

/** Returns undefined unless the packet has a complete question with an uncompressed name, which the reply can echo. */
function endOfQuestion(packet: Buffer): number | undefined {
  let at = HEADER_BYTES
  for (let length = packet[at]; length !== 0; length = packet[at]) {
    if (length === undefined || length > 63) return undefined
    at += length + 1
  }
  return at + 5 <= packet.length ? at + 5 : undefined
}
