/**
 * Types for layouts. A layout defines the keys under which an instance is registered, in write order. Nothing in this folder does I/O.
 */
import type { ServiceInstance } from '../record.ts'

/** Names for `--layout`. */
export type LayoutName = 'registrator' | 'json' | 'skydns2' | 'skydns2-plain' | 'backends' | 'vulcand' | 'traefik1'

/**
 * The owner and lifetime of a key:
 * - `instance`: belongs to this instance, has its TTL, and is removed with it.
 * - `serviceWide`: all instances of the service write and renew the same value. It expires after the last one is gone.
 * - `permanent`: has no TTL, and is only created if missing. It is never changed or removed, since an administrator may have edited it.
 * - `directory`: belongs to this instance, has its TTL, and is removed recursively.
 * - `inDirectory`: a value without a TTL in such a directory. It is removed with the directory.
 */
export type KeyKind = 'instance' | 'serviceWide' | 'permanent' | 'directory' | 'inDirectory'

export interface LayoutKey {
  readonly path: string
  /** Empty for a directory. */
  readonly value: string
  readonly kind: KeyKind
  /** The value distinguishes this instance from a later registration with the same id, as far as the layout allows. */
  readonly identifiesOwner?: boolean
}

/** The settings that layouts use to build keys. */
export interface LayoutSettings {
  /** The normalized services directory, such as `/services`. Used by the layouts `registrator` and `json`. */
  readonly prefix: string
  /** The SkyDNS domain, such as `skydns.local`. Used by the SkyDNS layouts. */
  readonly domain: string
  /** The port inside the container, or else the instance's port. Used by the layout `backends`. */
  readonly exposedPort: number
}

/**
 * Returns the keys of an instance in write order. They are removed in reverse order. An instance that is not routable gets no key that a
 * reader would use as an address.
 */
export type Layout = (instance: ServiceInstance, settings: LayoutSettings) => readonly LayoutKey[]
