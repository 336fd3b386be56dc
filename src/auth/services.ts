/** Keeps the roles of services apart. They cover whole directories, so `shop` would include `shop/admin`. Pure. */
import { type Refused, refuse } from './decision.ts'
import type { Patterns } from './patterns.ts'

export interface RoleAfterChange {
  readonly role: string
  readonly write: Patterns
  readonly isNew: boolean
}

/** Services that overlap already stay as they are, or no other change of access could be made. */
export function refuseNestedServices(roles: readonly RoleAfterChange[]): Refused | undefined {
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

/** The role `service:a.b` stands for the service `a.b` or `a/b`. Its directory tells which. */
function namesOf({ role, write }: RoleAfterChange): readonly string[] {
  return (write ?? [])
    .map((pattern) => pattern.replace(/^\/services\//, ''))
    .filter((name) => `service:${name.replaceAll('/', '.')}` === role)
}
