/**
 * What a user may do with a path, and why.
 *
 * Owns: naming the role and the pattern that decide. The rules are the member's (`src/auth/access.ts`), which answers yes or no; a test
 * holds the two against each other. Pure.
 */

/** As the API shows it. Null: never given. */
export type Patterns = readonly string[] | null

export interface Role {
  readonly role: string
  readonly permissions: { readonly kv: { readonly read: Patterns; readonly write: Patterns } }
}

export const ROOT = 'root'
/** The role of requests without a login. */
export const GUEST = 'guest'

export interface Question {
  /** As it stands in the address: with a slash in front, and one behind where it was asked for so. */
  readonly key: string
  readonly write: boolean
  /** With all that is below. */
  readonly recursive: boolean
}

/** The first role that allows it, and its pattern. */
export interface Reason {
  readonly role: string
  readonly pattern: string
}

/** Why a user may. Undefined: it may not. @param roles those of the user that exist. */
export function reasonOfUser(roles: readonly Role[], question: Question): Reason | undefined {
  for (const { role, permissions } of roles) {
    if (role === ROOT) return { role, pattern: '*' }
    const patterns = (question.write ? permissions.kv.write : permissions.kv.read) ?? []
    const pattern = patterns.find((each) => covers(each, question))
    if (pattern !== undefined) return { role, pattern }
  }
  return undefined
}

/** Why a request without a login may. `recursive` asks no more of it than any other. @param guest Undefined: there is no such role. */
export function reasonOfGuest(guest: Role | undefined, question: Question): Reason | undefined {
  return guest === undefined ? undefined : reasonOfUser([guest], { ...question, recursive: false })
}

/** One that ends in `*` covers what begins with the rest of it; any other covers that key alone, and never what is below. */
function covers(pattern: string, { key, recursive }: Question): boolean {
  if (pattern.endsWith('*')) return key.startsWith(pattern.slice(0, -1))
  return !recursive && pattern !== '' && pattern === key
}
