/**
 * Records as bytes, made once and sent many times.
 *
 * Owns: their form on the wire, by the library; what is a name that DNS can carry; addresses as names. Pure. Leaves to others: which
 * records a name has (`zone.ts`), putting them into a reply (`reply.ts`).
 */
import { type Answer as AnyRecord, encode } from 'dns-packet'

/** Numbers of the types that are served. Source: RFC 1035, 3.2.2; 3596; 2782. */
export const TYPE = { a: 1, ns: 2, cname: 5, soa: 6, txt: 16, aaaa: 28, srv: 33, any: 255 } as const

/** A record as bytes. */
export interface DnsRecord {
  readonly bytes: Buffer
  /** Of another name that this one mentions: its address, for the additional section. */
  readonly extra?: Buffer | undefined
}

/** Bytes before the first record of a packet without questions. */
const HEAD_BYTES = 12
/** Stands for the name in the question, which is always at the same place. Source: RFC 1035, 4.1.4. */
const ASKED_NAME = Buffer.from([0xc0, HEAD_BYTES])
/** Labels, and names with their lengths and the root. Source: RFC 1035, 2.3.4. */
const LABEL_BYTES_MAX = 63
const NAME_BYTES_MAX = 255
/** A string of a TXT record has its length in one byte. */
const STRING_BYTES_MAX = 255

/** A record of the name that is asked for (`name: '.'`), or of another. */
export function recordBytes(record: AnyRecord): Buffer {
  const bytes = encode({ type: 'response', answers: [record] }).subarray(HEAD_BYTES)
  return record.name === '.' ? Buffer.concat([ASKED_NAME, bytes.subarray(1)]) : bytes
}

/** Strings of a TXT record, long ones cut into several. */
export function txtStrings(texts: readonly string[]): Buffer[] {
  return texts.flatMap((text) => {
    const bytes = Buffer.from(text)
    const count = Math.max(1, Math.ceil(bytes.length / STRING_BYTES_MAX))
    return Array.from({ length: count }, (_, at) => bytes.subarray(at * STRING_BYTES_MAX, (at + 1) * STRING_BYTES_MAX))
  })
}

/** Whether a name can stand in a record: printable, with labels of 1 to 63 bytes. */
export function isDnsName(name: string): boolean {
  return (
    name.length <= NAME_BYTES_MAX - 2 &&
    /^[\x21-\x7e]+$/.test(name) &&
    name.split('.').every((label) => label.length > 0 && label.length <= LABEL_BYTES_MAX)
  )
}

/** The label that stands for an address, as Consul writes it: `0a000005` is 10.0.0.5. */
export function labelOfAddress(address: string): string {
  const type = address.includes(':') ? 'AAAA' : 'A'
  const bytes = recordBytes({ type, name: '.', data: address })
  return bytes.subarray(type === 'A' ? -4 : -16).toString('hex')
}

/** The address for which such a label stands; undefined: it is none. */
export function addressOfLabel(label: string): string | undefined {
  if (/^[0-9a-f]{8}$/.test(label)) return [...Buffer.from(label, 'hex')].join('.')
  if (/^[0-9a-f]{32}$/.test(label)) return (label.match(/.{4}/g) ?? []).join(':')
  return undefined
}
