/**
 * Encodes DNS records in wire format, so that they can be cached and sent many times. Also validates names, and converts between IP
 * addresses and labels.
 */
import { type Answer as AnyRecord, encode } from 'dns-packet'

/** The codes of the supported record types. Source: RFC 1035, 3.2.2; 3596; 2782. */
export const RECORD_TYPE = { a: 1, ns: 2, cname: 5, soa: 6, txt: 16, aaaa: 28, srv: 33, any: 255 } as const

/** An encoded record. */
export interface DnsRecord {
  readonly bytes: Buffer
  /** The address record of the name that this record refers to, for the additional section. */
  readonly additional?: Buffer | undefined
}

/** Bytes before the first record of a packet without questions. */
const HEADER_BYTES = 12
/** A compression pointer to the question's name, which is always at the same offset. Source: RFC 1035, 4.1.4. */
const QNAME_POINTER = Buffer.from([0xc0, HEADER_BYTES])
/** Size limits for a label, and for a name including its length bytes and the root label. Source: RFC 1035, 2.3.4. */
const LABEL_BYTES_MAX = 63
const NAME_BYTES_MAX = 255
/** A string of a TXT record has its length in one byte. */
const STRING_BYTES_MAX = 255

/** Encodes a record. The name `'.'` is a placeholder for the queried name. */
export function encodeRecord(record: AnyRecord): Buffer {
  const bytes = encode({ type: 'response', answers: [record] }).subarray(HEADER_BYTES)
  return record.name === '.' ? Buffer.concat([QNAME_POINTER, bytes.subarray(1)]) : bytes
}

/** Encodes the strings of a TXT record, splitting any that are too long. */
export function txtStrings(texts: readonly string[]): Buffer[] {
  return texts.flatMap((text) => {
    const bytes = Buffer.from(text)
    const count = Math.max(1, Math.ceil(bytes.length / STRING_BYTES_MAX))
    return Array.from({ length: count }, (_, at) => bytes.subarray(at * STRING_BYTES_MAX, (at + 1) * STRING_BYTES_MAX))
  })
}

/** Whether a name is valid in a record: printable, with labels of 1 to 63 bytes. */
export function isDnsName(name: string): boolean {
  return (
    name.length <= NAME_BYTES_MAX - 2 &&
    /^[\x21-\x7e]+$/.test(name) &&
    name.split('.').every((label) => label.length > 0 && label.length <= LABEL_BYTES_MAX)
  )
}

/** Encodes an IP address as a label, as Consul does: `0a000005` is 10.0.0.5. */
export function labelOfAddress(address: string): string {
  const type = address.includes(':') ? 'AAAA' : 'A'
  const bytes = encodeRecord({ type, name: '.', data: address })
  return bytes.subarray(type === 'A' ? -4 : -16).toString('hex')
}

/** Decodes a label made by `labelOfAddress`. Returns undefined for any other label. */
export function addressOfLabel(label: string): string | undefined {
  if (/^[0-9a-f]{8}$/.test(label)) return [...Buffer.from(label, 'hex')].join('.')
  if (/^[0-9a-f]{32}$/.test(label)) return (label.match(/.{4}/g) ?? []).join(':')
  return undefined
}
