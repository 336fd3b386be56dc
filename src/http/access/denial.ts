/** The headers that tell a refused caller why. The bodies stay etcd's, which has one error for all causes. */
import { BUILT_IN_ROLES } from '../../api.ts'
import type { KeyAccessRequest } from '../../auth/access.ts'
import type { Access, Caller } from './caller.ts'

/** Proxies allow a few kilobytes for all headers. The rest is cut off. */
const DENIAL_CHARS_MAX = 250

/** Nothing was done, and another member may let the request in. */
export const UNCONFIRMED_PAIRS = ['X-Muster-Login', 'unconfirmed'] as const

const NEEDS: Readonly<Record<Access, string>> = {
  reader: 'read permission',
  writer: 'write permission',
  user: 'a login',
  backup: `the role ${BUILT_IN_ROLES.backup}`,
  monitor: `the role ${BUILT_IN_ROLES.monitor}`,
  root: 'the role root',
}

/**
 * `X-Muster-Login` is for agents: they keep what they know after a wrong password, but not after a lost right. `X-Muster-Denial` is for
 * people. A client that brings no token and does not ask may be one of etcd, and gets neither.
 *
 * @param wanted Only what the request itself has named: the caller must learn of no other key.
 */
export function denialPairs(caller: Caller, wanted?: KeyAccessRequest | Access): string[] {
  const { identity, asksWhy, token, tokenFault } = caller
  if (identity === 'guest' || !(asksWhy || token || tokenFault)) return []
  const verdict = asksWhy ? ['X-Muster-Login', identity === 'wrong' ? 'refused' : 'accepted'] : []
  const cause = causeOf(caller, wanted)?.slice(0, DENIAL_CHARS_MAX).toWellFormed()
  return cause === undefined
    ? verdict
    : [...verdict, 'X-Muster-Denial', cause.replace(/[^ -$&-~]+/g, encodeURIComponent)]
}

function causeOf({ user, tokenFault }: Caller, wanted: KeyAccessRequest | Access | undefined): string | undefined {
  if (user === undefined) return tokenFault ?? 'the user or the password is wrong'
  if (typeof wanted !== 'object') return wanted && `the user ${user.user} needs ${NEEDS[wanted]}`
  const { key, write, recursive } = wanted
  return `the user ${user.user} needs ${NEEDS[write ? 'writer' : 'reader']} on ${key || '/'}${recursive ? ' and all below it' : ''}`
}
