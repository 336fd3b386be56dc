/**
 * The layouts `registrator` and `json`, and how an instance is read back from either.
 *
 * `<prefix>/<service>/<id>` holds the JSON record (`json`), or `ip:port`, which every etcd v2 tool reads (`registrator`). With
 * `registrator` the record is at `<prefix>/<service>/_meta/<id>`, hidden from older readers. It is written before the address and removed
 * after it, so an address always has a record. An instance with a record but no address gets no traffic.
 */

import { formatAddress, parseAddress } from '../names.ts'
import {
  isRoutable,
  makeInstance,
  parseRecord,
  REASON_CHARS_MAX,
  renderRecord,
  type ServiceInstance,
} from '../record.ts'
import type { Layout } from './layout.ts'

/** The name of the hidden subdirectory that holds a service's records. */
export const META_NAME = '_meta'

/** The key `_meta/<id>~unconfirmed` marks an instance whose expiry a member is delaying. Its value is the end of that delay. */
export const UNCONFIRMED_SUFFIX = '~unconfirmed'
/** The longest name, id and address together for an instance without a record. Anything longer is not a registration, and fits no record. */
const RECORDLESS_CHARS_MAX = 8 * 1024

/** The directory of a service. @param prefix The normalized path of the services directory. */
export function serviceDirectory(prefix: string, service: string): string {
  return `${prefix === '/' ? '' : prefix}/${service}`
}

/** Hidden directory of a service's records. */
export function metaDirectory(prefix: string, service: string): string {
  return `${serviceDirectory(prefix, service)}/${META_NAME}`
}

export const registratorLayout: Layout = (instance, { prefix }) => {
  const { name, id } = instance
  const path = `${metaDirectory(prefix, name)}/${id}`
  const meta = { path, value: renderRecord(instance), kind: 'instance', identifiesOwner: true } as const
  if (!isRoutable(instance)) return [meta]
  return [meta, { path: `${serviceDirectory(prefix, name)}/${id}`, value: formatAddress(instance), kind: 'instance' }]
}

export const jsonLayout: Layout = (instance, { prefix }) => {
  if (!isRoutable(instance)) return []
  const { name, id } = instance
  const path = `${serviceDirectory(prefix, name)}/${id}`
  return [{ path, value: renderRecord(instance), kind: 'instance', identifiesOwner: true }]
}

/**
 * Builds an instance from its keys in either layout. Returns undefined if they describe no instance.
 *
 * A record without an address counts only if it is `critical` or `draining`. Otherwise the address was just removed or is not written yet.
 * If the address and the record differ, the address wins, because clients are routed to it.
 *
 * @param value The value of `<service>/<id>`, an address or a record. Undefined if the key does not exist.
 * @param meta The value of `<service>/_meta/<id>`. Undefined with the original Registrator and the layout `json`.
 */
export function readInstance(
  service: string,
  id: string,
  value: string | undefined,
  meta: string | undefined,
): ServiceInstance | undefined {
  const record = meta === undefined ? undefined : parseRecord(service, id, meta)
  if (value === undefined) return record === undefined || isRoutable(record) ? undefined : record
  const address = parseAddress(value)
  if (address === undefined) return parseRecord(service, id, value)
  if (record !== undefined) return { ...record, ...address }
  if (service.length + id.length + value.length > RECORDLESS_CHARS_MAX) return undefined
  return makeInstance({ name: service, id, ...address, ttl: 0 })
}

/** Flags an instance as unconfirmed. @param mark The value of its `~unconfirmed` key, if it has one. */
export function withUnconfirmedMark(
  instance: ServiceInstance | undefined,
  mark: string | undefined,
): ServiceInstance | undefined {
  if (instance === undefined || mark === undefined || !isRoutable(instance)) return instance
  const reason = `unconfirmed: it stopped renewing, and stays listed until ${mark}`.slice(0, REASON_CHARS_MAX)
  return { ...instance, unconfirmed: true, reason: reason.toWellFormed() }
}
