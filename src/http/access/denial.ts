/** Builds the headers that explain why a request was denied. The bodies stay the same as in etcd, which has one error for all causes. */
import { BUILT_IN_ROLES } from '../../api.ts'
import type { KeyAccessRequest } from '../../auth/access.ts'
import type { Access, Caller } from './caller.ts'

/** Longer reasons are truncated, because proxies allow only a few kilobytes for all headers. */
const DENIAL_CHARS_MAX = 250

/** Signals that nothing was done, and that another member may accept the request. */
export const UNCONFIRMED_HEADERS = ['X-Muster-Login', 'unconfirmed'] as const

const REQUIREMENT_TEXTS: Readonly<Record<Access, string>> = {
  reader: 'read permission',
  writer: 'write permission',
  user: 'a login',
  backup: `the role ${BUILT_IN_ROLES.backup}`,
  monitor: `the role ${BUILT_IN_ROLES.monitor}`,
  root: 'the role root',
}

/**
 * `X-Muster-Login` is for agents, which keep their cached data after a wrong password but drop it after losing a permission.
 * `X-Muster-Denial` is for people. A client that sends neither a token nor `X-Muster-Login: explain` may be an etcd client, and gets
 * neither header.
 *
 * @param required Must name only keys from the request itself, so that the caller learns of no other key.
 */
export function denialHeaders(caller: Caller, required?: KeyAccessRequest | Access): string[] {
  const { identity, wantsDenialReason, token, tokenError } = caller
  if (identity === 'guest' || !(wantsDenialReason || token || tokenError)) return []
  const loginHeader = wantsDenialReason ? ['X-Muster-Login', identity === 'wrong' ? 'refused' : 'accepted'] : []
  const cause = causeOf(caller, required)?.slice(0, DENIAL_CHARS_MAX).toWellFormed()
  return cause === undefined
    ? loginHeader
    : [...loginHeader, 'X-Muster-Denial', cause.replace(/[^ -$&-~]+/g, encodeURIComponent)]
}

function causeOf({ user, tokenError }: Caller, required: KeyAccessRequest | Access | undefined): string | undefined {
  if (user === undefined) return tokenError ?? 'the user or the password is wrong'
  if (typeof required !== 'object') return required && `the user ${user.user} needs ${REQUIREMENT_TEXTS[required]}`
  const { key, write, recursive } = required
  return `the user ${user.user} needs ${REQUIREMENT_TEXTS[write ? 'writer' : 'reader']} on ${key || '/'}${recursive ? ' and all below it' : ''}`
}
