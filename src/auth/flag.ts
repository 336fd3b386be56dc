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
export function decideDisable(records: AuthRecords, isEnforced = false): Decision {
  if (isEnforced) return refuse(403, 'auth: this member runs with --enforce-login: start the members without it first')
  if (!records.enabled) return refuse(409, 'auth: already disabled')
  return change(200, [{ key: 'enabled', value: 'false' }], undefined)
}

/** Whether guests may read or write every key, as they may after a plain `auth enable`. */
export function isOpenToGuests(records: AuthRecords): boolean {
  const rules = records.rules(GUEST)
  return !records.enabled || (rules !== undefined && (rules.read.coversBelow('/') || rules.write.coversBelow('/')))
}

/**
 * What makes a cluster secure for the administrator of a folder: root has their token, guests have nothing, and the flag is on.
 * Passwords stay, and so do narrower rights that guests were given while authentication was enabled.
 *
 * @param token If root got another one after `sinceMs`, this one may have been revoked, and does not come back.
 */
export function decideSecuring(
  records: AuthRecords,
  { hash, sinceMs }: { readonly hash: string; readonly sinceMs: number },
  nowMs: number,
): readonly AuthPut[] {
  const puts: AuthPut[] = []
  if (records.user(ROOT) === undefined) puts.push(putUser({ user: ROOT, hash: '', roles: [ROOT] }))
  const isOutdated = records.tokens().some(({ user, createdMs }) => user === ROOT && createdMs > sinceMs)
  if (!isOutdated && records.token(idOf(hash)) === undefined)
    puts.push(putToken({ id: idOf(hash), user: ROOT, hash, createdMs: nowMs, note: 'initial token' }))
  if (isOpenToGuests(records)) {
    puts.push(putRole({ role: GUEST, permissions: { kv: { read: [], write: [] } } }), { key: 'enabled', value: 'true' })
  }
  return puts
}
