/** Refuses nested service roles. A service's role covers its whole directory, so `shop` would include `shop/admin`. Pure. */
import { type AuthRejection, refuse } from './decision.ts'
import type { KeyPatterns } from './patterns.ts'

export interface RoleAfterChange {
  readonly role: string
  /** The patterns of the keys that the role may write. */
  readonly write: KeyPatterns
  /** Whether the change creates the role. */
  readonly isNew: boolean
}

/** Existing overlaps are tolerated, because they would otherwise block every other access change. */
export function refuseNestedServices(roles: readonly RoleAfterChange[]): AuthRejection | undefined {
  const isNewByName = new Map(roles.flatMap((role) => namesOf(role).map((name) => [name, role.isNew] as const)))
  for (const [inner, isNew] of isNewByName) {
    for (const { index } of inner.matchAll(/\//g)) {
      const outer = inner.slice(0, index)
      if (!isNewByName.has(outer) || !(isNew || isNewByName.get(outer))) continue
      return refuse(
        409,
        `the service "${outer}" could read the settings of "${inner}" and register as it: choose names of which neither is below the other`,
      )
    }
  }
  return undefined
}

/** The role `service:a.b` belongs to the service `a.b` or `a/b`. The role's write patterns show which. */
function namesOf({ role, write }: RoleAfterChange): readonly string[] {
  return (write ?? [])
    .map((pattern) => pattern.replace(/^\/services\//, ''))
    .filter((name) => `service:${name.replaceAll('/', '.')}` === role)
}
