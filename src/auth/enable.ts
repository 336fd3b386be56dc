/**
 * Decides requests to enable and disable authentication, with etcd's rules and messages. Pure.
 */
import type { AuthPut } from '../store/commands/command.ts'
import { GUEST, ROOT } from './access.ts'
import { type AuthDecision, acceptChange, refuse } from './decision.ts'
import { type AuthRecords, GUEST_ROLE, putRole, putToken, putUser } from './records.ts'
import { tokenIdOf } from './token-text.ts'

/** PUT `/v2/auth/enable`. Requires the user root. Creates a guest role with full access if there is no guest role. */
export function decideEnable(records: AuthRecords): AuthDecision {
  if (records.enabled) return refuse(409, 'auth: already enabled')
  if (records.user(ROOT) === undefined) return refuse(409, 'auth: No root user available, please create one')
  const guest = records.role(GUEST) === undefined ? [putRole(GUEST_ROLE)] : []
  return acceptChange(200, [...guest, { key: 'enabled', value: 'true' }], undefined)
}

/** DELETE `/v2/auth/enable`. */
export function decideDisable(records: AuthRecords, isLoginEnforced = false): AuthDecision {
  if (isLoginEnforced)
    return refuse(403, 'auth: this member runs with --enforce-login: start the members without it first')
  if (!records.enabled) return refuse(409, 'auth: already disabled')
  return acceptChange(200, [{ key: 'enabled', value: 'false' }], undefined)
}

/** Whether guests may read or write every key, as they may after a plain `auth enable`. */
export function isOpenToGuests(records: AuthRecords): boolean {
  const rules = records.compiledPermissions(GUEST)
  return !records.enabled || (rules !== undefined && (rules.read.coversSubtree('/') || rules.write.coversSubtree('/')))
}

/**
 * Computes the writes that secure a cluster with the administrator's token that `muster init` generated: root gets that token, guests lose
 * their access, and authentication is enabled. Passwords are kept, as are narrower rights that guests were given while authentication was
 * enabled.
 *
 * The token is not added if root got another token after `sinceMs`, because it may have been revoked.
 */
export function putsToSecureCluster(
  records: AuthRecords,
  { hash, sinceMs }: { readonly hash: string; readonly sinceMs: number },
  nowMs: number,
): readonly AuthPut[] {
  const puts: AuthPut[] = []
  if (records.user(ROOT) === undefined) puts.push(putUser({ user: ROOT, hash: '', roles: [ROOT] }))
  const isOutdated = records.tokens().some(({ user, createdMs }) => user === ROOT && createdMs > sinceMs)
  if (!isOutdated && records.token(tokenIdOf(hash)) === undefined)
    puts.push(putToken({ id: tokenIdOf(hash), user: ROOT, hash, createdMs: nowMs, note: 'initial token' }))
  if (isOpenToGuests(records)) {
    puts.push(putRole({ role: GUEST, permissions: { kv: { read: [], write: [] } } }), { key: 'enabled', value: 'true' })
  }
  return puts
}
