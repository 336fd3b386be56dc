/**
 * Finds the role and the pattern that allow a user to access a path.
 *
 * The rules mirror the member's (`src/auth/access.ts`), which returns only yes or no. A test checks that the two agree.
 */

/** A role's patterns as the API returns them. Null if none were ever granted. */
export type ApiPatternList = readonly string[] | null

export interface ApiRole {
  readonly role: string
  readonly permissions: { readonly kv: { readonly read: ApiPatternList; readonly write: ApiPatternList } }
}

export const ROOT = 'root'
/** The role of requests without a login. */
export const GUEST = 'guest'

export interface AccessQuery {
  /** The key as it appears in the URL, with a leading slash, and a trailing slash if the request has one. */
  readonly key: string
  readonly write: boolean
  /** Whether the request includes everything below the key. */
  readonly recursive: boolean
}

/** The first role that allows a request, and its matching pattern. */
export interface MatchingGrant {
  readonly role: string
  readonly pattern: string
}

/** Returns the grant that allows a user's request, or undefined if it is denied. @param roles The user's roles that exist. */
export function findUserGrant(roles: readonly ApiRole[], query: AccessQuery): MatchingGrant | undefined {
  for (const { role, permissions } of roles) {
    if (role === ROOT) return { role, pattern: '*' }
    const patterns = (query.write ? permissions.kv.write : permissions.kv.read) ?? []
    const pattern = patterns.find((each) => covers(each, query))
    if (pattern !== undefined) return { role, pattern }
  }
  return undefined
}

/**
 * Returns the grant that allows a guest's request. For guests, a recursive request needs no extra permission. @param guest The guest role,
 * or undefined if it does not exist.
 */
export function findGuestGrant(guest: ApiRole | undefined, query: AccessQuery): MatchingGrant | undefined {
  return guest === undefined ? undefined : findUserGrant([guest], { ...query, recursive: false })
}

/** A pattern that ends in `*` matches by prefix. Any other pattern matches only that key, and never a recursive request. */
function covers(pattern: string, { key, recursive }: AccessQuery): boolean {
  if (pattern.endsWith('*')) return key.startsWith(pattern.slice(0, -1))
  return !recursive && pattern !== '' && pattern === key
}
