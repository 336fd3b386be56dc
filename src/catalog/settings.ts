/**
 * Registration settings: the prefix, the layouts (schemes of keys) and the timing, with their defaults and limits. A TTL must span three
 * heartbeats.
 */
import { RegisterError } from './errors.ts'
import { parseLayouts } from './layouts/keys.ts'
import type { LayoutName } from './layouts/layout.ts'

export interface RegistrationOptions {
  /** Whole seconds for which a registration lasts after its last heartbeat. Default: 30. */
  readonly ttl?: number
  /** Seconds between heartbeats. The default and maximum is a third of the TTL. */
  readonly refresh?: number
  /** Seconds between comparisons with the store. 0 disables them. Default: 60. */
  readonly resync?: number
  /** Which keys are written. Default: `['registrator']`. */
  readonly layouts?: readonly LayoutName[]
  /** The directory of all services. Default: `/services`. */
  readonly prefix?: string
  /** The domain for the SkyDNS layouts. Default: `skydns.local`. */
  readonly domain?: string
}

/** The settings shared by all instances of an agent. */
export interface RegistrationSettings {
  readonly layouts: readonly LayoutName[]
  /** The normalized path of the services directory. */
  readonly prefix: string
  /** The SkyDNS domain. */
  readonly domain: string
  /** Time between heartbeats. Milliseconds. */
  readonly refreshMs: number
  /** Time between comparisons with the store. Milliseconds. */
  readonly resyncMs: number
}

export interface RegistrationSettingsWithTtl extends RegistrationSettings {
  /** Whole seconds. */
  readonly ttl: number
}

const TTL_S_DEFAULT = 30
const RESYNC_S_DEFAULT = 60
const TTL_S_MAX = 86_400
const HEARTBEATS_PER_TTL = 3
const PREFIX_DEFAULT = '/services'
const DOMAIN_DEFAULT = 'skydns.local'

/** @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function resolveRegistrationOptions(options: RegistrationOptions): RegistrationSettingsWithTtl {
  const { ttl = TTL_S_DEFAULT, refresh = ttl / HEARTBEATS_PER_TTL, resync = RESYNC_S_DEFAULT } = options
  if (!Number.isInteger(ttl) || ttl < 1 || ttl > TTL_S_MAX) {
    throw badSettingsError(`the TTL is ${ttl} seconds: expected a whole number from 1 to ${TTL_S_MAX}`)
  }
  if (!(refresh > 0)) throw badSettingsError(`the time between renewals is ${refresh} seconds: expected more than 0`)
  if (ttl < HEARTBEATS_PER_TTL * refresh) {
    throw badSettingsError(
      `a TTL of ${ttl} s is too short for renewals every ${refresh} s: expected at least ${HEARTBEATS_PER_TTL * refresh} s, because one lost renewal would remove a healthy instance`,
    )
  }
  if (!(resync >= 0)) throw badSettingsError(`the time between comparisons is ${resync} seconds: expected 0 or more`)
  const prefix = (options.prefix ?? PREFIX_DEFAULT).replace(/\/+$/, '') || '/'
  if (!prefix.startsWith('/') || /\/\/|\/\.\.?(\/|$)/.test(prefix))
    throw badSettingsError(`"${options.prefix}" is not a valid directory`)
  return {
    ttl,
    refreshMs: refresh * 1000,
    resyncMs: resync === 0 ? Number.POSITIVE_INFINITY : resync * 1000,
    layouts: parseLayouts((options.layouts ?? ['registrator']).join(',')),
    prefix,
    domain: options.domain ?? DOMAIN_DEFAULT,
  }
}

function badSettingsError(message: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', message)
}
