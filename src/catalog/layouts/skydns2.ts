/**
 * The layouts `skydns2` and `skydns2-plain`. SkyDNS reads the record from `/skydns/<reversed domain>/<service>/<id>`.
 *
 * `skydns2` converts names and ids to valid DNS labels. `skydns2-plain` keeps them as written, like the original Registrator.
 */
import { createHash } from 'node:crypto'
import { isRoutable, renderRecord } from '../record.ts'
import type { Layout } from './layout.ts'

/** Source: RFC 1035, 2.3.4. */
const LABEL_CHARS_MAX = 63
const HASH_CHARS = 8

export const skydns2Layout: Layout = (instance, { domain }) => {
  if (!isRoutable(instance)) return []
  const { name, id } = instance
  const path = `${skydns2Directory(domain, name)}/${toDnsLabel(id)}`
  return [{ path, value: renderRecord(instance), kind: 'instance', identifiesOwner: true }]
}

export const skydns2PlainLayout: Layout = (instance, { domain }) => {
  if (!isRoutable(instance)) return []
  const path = `${skydns2PlainDirectory(domain, instance.name)}/${instance.id}`
  return [{ path, value: renderRecord(instance), kind: 'instance', identifiesOwner: true }]
}

/** The directory of a service's records in the layout `skydns2`. */
export function skydns2Directory(domain: string, service: string): string {
  return ['/skydns', ...reversedLabelsOf(domain.toLowerCase()).map(toDnsLabel), toDnsLabel(service)].join('/')
}

/** The directory of a service's records in the layout `skydns2-plain`. */
export function skydns2PlainDirectory(domain: string, service: string): string {
  return ['/skydns', ...reversedLabelsOf(domain), service].join('/')
}

/** The labels of a domain in reverse order. */
function reversedLabelsOf(domain: string): readonly string[] {
  return domain
    .split('.')
    .filter((part) => part !== '')
    .reverse()
}

/** Converts any text to a DNS label. A long text is truncated, and a hash of it is appended to keep it unique. */
export function toDnsLabel(text: string): string {
  const clean = text
    .toLowerCase()
    .replace(/[^a-z0-9-]/g, '-')
    .replace(/^-+|-+$/g, '')
  if (clean !== '' && clean.length <= LABEL_CHARS_MAX) return clean
  const hash = createHash('sha256').update(text).digest('hex').slice(0, HASH_CHARS)
  return `${clean.slice(0, LABEL_CHARS_MAX - HASH_CHARS - 1)}-${hash}`.replace(/^-/, '')
}
