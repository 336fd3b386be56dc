/**
 * Checks whether an import would let unauthenticated clients (the role guest) read keys that the source protects. It does no I/O.
 *
 * It compares the guest's read permissions rather than the current keys, because an import that follows its source also copies later keys.
 */
import { selfAndAncestors } from '../../document/node.ts'
import { TransferError } from './errors.ts'
import type { PathMap } from './tree.ts'

/** The key patterns that a client without a login or a certificate may read. Undefined if they are unknown. */
export type GuestReadPatterns = readonly string[] | undefined

export const ALL_KEYS = ['*'] as const

export interface GuestAccess {
  /** Whether authentication is enabled. */
  readonly auth: boolean
  readonly guestRead: GuestReadPatterns
}

/** @param guestRole The JSON of the guest role, as the API and the stores have it. Undefined if there is no such role. */
export function guestAccessOf(auth: boolean, guestRole: string | undefined): GuestAccess {
  if (!auth) return { auth, guestRead: ALL_KEYS }
  const role: { permissions?: { kv?: { read?: readonly string[] | null } } } = JSON.parse(guestRole ?? '{}')
  return { auth, guestRead: role.permissions?.kv?.read ?? [] }
}

/** A placeholder for the rest of any key. Only a pattern with a star covers it. */
const ANY_SUFFIX = '\0'

/** Unknown permissions are assumed to be the worst case. @throws TransferError */
export function assertNoExposure(source: GuestReadPatterns, target: GuestReadPatterns, paths: PathMap): void {
  const exposed = readableAt(target ?? ALL_KEYS, paths.to).find((path) => {
    const from = paths.toSource(path) ?? paths.from
    return !source?.some((pattern) => covers(pattern, from))
  })
  if (exposed === undefined) return
  const keys = exposed.replace(ANY_SUFFIX, '*')
  const problem =
    target === undefined
      ? `the source protects these keys, and only root can check that the target protects ${keys}. Log in to the target as root`
      : `the source protects these keys, but anybody may read ${keys} at the target. Enable authentication there, and take that permission from the role guest`
  throw new TransferError('MUSTER_TRANSFER_UNPROTECTED', `${problem}, or give --allow-public`)
}

/** Returns one representative path for each part of the subtree that the patterns make readable. */
function readableAt(patterns: readonly string[], top: string): readonly string[] {
  const inside = top === '/' ? top : `${top}/`
  // As in etcd, a guest who may read a directory may also list it recursively.
  const ancestors = selfAndAncestors(top).flatMap((path) => [path, `${path}/`])
  if (patterns.some((pattern) => ancestors.some((path) => covers(pattern, path)))) return [inside + ANY_SUFFIX]
  return patterns.filter((pattern) => pattern.startsWith(inside)).map((pattern) => pattern.replace(/\*$/, ANY_SUFFIX))
}

function covers(pattern: string, path: string): boolean {
  return pattern.endsWith('*') ? path.startsWith(pattern.slice(0, -1)) : pattern === path
}
