/** Describes the effect of auth puts without revealing secrets, for the diff of an access file and for the audit log. Pure. */
import type { AccessChangeJson } from '../api.ts'
import type { AuthPut } from '../store/commands/command.ts'
import type { AuthRecords, Role, Token, User } from './records.ts'

/** @param records The state before the puts. */
export function differencesOf(records: AuthRecords, puts: readonly AuthPut[]): readonly AccessChangeJson[] {
  return puts.map(({ key, value }) => {
    if (key === 'enabled') {
      const name = value === 'true' ? 'enabled' : 'disabled'
      return { kind: 'authentication', name, action: 'changed', gains: [], losses: [] }
    }
    const name = key.slice(key.indexOf('/') + 1)
    const parsed: unknown = value === undefined ? undefined : JSON.parse(value)
    if (key.startsWith('roles/')) return compare('role', name, records.role(name), parsed as Role | undefined, rightsOf)
    if (key.startsWith('tokens/'))
      return compare('token', name, records.token(name), parsed as Token | undefined, tokenDetailsOf)
    const before = records.user(name)
    const after = parsed as User | undefined
    const difference = compare('user', name, before, after, ({ roles }) => (roles ?? []).map((role) => `role ${role}`))
    const hasNewPassword = after !== undefined && after.hash !== (before?.hash ?? '')
    return hasNewPassword ? { ...difference, gains: [...difference.gains, 'new password'] } : difference
  })
}

function compare<T>(
  kind: AccessChangeJson['kind'],
  name: string,
  before: T | undefined,
  after: T | undefined,
  partsOf: (record: T) => readonly string[],
): AccessChangeJson {
  const partsBefore = new Set(before && partsOf(before))
  const partsAfter = new Set(after && partsOf(after))
  const action = before === undefined ? 'added' : after === undefined ? 'removed' : 'changed'
  return {
    kind,
    name,
    action,
    gains: [...partsAfter].filter((part) => !partsBefore.has(part)),
    losses: [...partsBefore].filter((part) => !partsAfter.has(part)),
  }
}

function rightsOf({ permissions: { kv } }: Role): readonly string[] {
  return (['read', 'write'] as const).flatMap((verb) => (kv[verb] ?? []).map((pattern) => `${verb} ${pattern}`))
}

function tokenDetailsOf({ user, expiresMs }: Token): readonly string[] {
  return [`user ${user}`, ...(expiresMs === undefined ? [] : [`expiration ${new Date(expiresMs).toISOString()}`])]
}
