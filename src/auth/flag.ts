/**
 * Turning auth on and off. Pure.
 *
 * Owns: when etcd allows either, and its messages. Leaves to others: replication.
 */
import type { AuthPut } from '../store/commands/command.ts'
import { change, type Decision, refuse } from './decision.ts'
import { type AuthRecords, GUEST, GUEST_ROLE, putRole, putToken, putUser, ROOT } from './records.ts'
import { idOf } from './token-text.ts'

/** PUT `/v2/auth/enable`: needs the user root; makes the role guest, which may everything, if there is none. */
export function decideEnable(records: AuthRecords): Decision {
  if (records.enabled) return refuse(409, 'auth: already enabled')
  if (records.user(ROOT) === undefined) return refuse(409, 'auth: No root user available, please create one')
  const guest = records.role(GUEST) === undefined ? [putRole(GUEST_ROLE)] : []
  return change(200, [...guest, { key: 'enabled', value: 'true' }], undefined)
}

/** DELETE `/v2/auth/enable`. */
export function decideDisable(records: AuthRecords): Decision {
  if (!records.enabled) return refuse(409, 'auth: already disabled')
  return change(200, [{ key: 'enabled', value: 'false' }], undefined)
}

/** What a new cluster begins with: root with one token and no password, guests with nothing, and the flag. @param hash Of that token. */
export function decideFirstLogin(hash: string, nowMs: number): readonly AuthPut[] {
  return [
    putUser({ user: ROOT, hash: '', roles: [ROOT] }),
    putToken({ id: idOf(hash), user: ROOT, hash, createdMs: nowMs, note: 'initial token' }),
    putRole({ role: GUEST, permissions: { kv: { read: [], write: [] } } }),
    { key: 'enabled', value: 'true' },
  ]
}
