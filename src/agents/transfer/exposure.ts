/**
 * Whether a copy would show keys to guests that the source hides from them. Pure.
 *
 * It compares the read permissions of guests, and not the present keys: an import that follows its source also copies later ones.
 */
import { selfAndAncestors } from '../../document/node.ts'
import { TransferError } from './errors.ts'
import type { PathMap } from './tree.ts'

/** What a client without a login or a certificate may read, as the patterns of a role. Undefined: it is not known. */
export type GuestRead = readonly string[] | undefined

export const ALL_KEYS = ['*'] as const

/** Stands for the rest of any key. Only a pattern with a star covers it. */
const ANY = '\0'

/** What is not known counts against the copy. @throws TransferError */
export function refuseExposure(source: GuestRead, target: GuestRead, paths: PathMap): void {
  const exposed = readableAt(target ?? ALL_KEYS, paths.to).find((path) => {
    const from = paths.toSource(path) ?? paths.from
    return !source?.some((pattern) => covers(pattern, from))
  })
  if (exposed === undefined) return
  const keys = exposed.replace(ANY, '*')
  const problem =
    target === undefined
      ? `the source protects these keys, and only root can check that the target protects ${keys}. Log in to the target as root`
      : `the source protects these keys, but anybody may read ${keys} at the target. Enable authentication there, and take that permission from the role guest`
  throw new TransferError('MUSTER_TRANSFER_UNPROTECTED', `${problem}, or give --allow-public`)
}

/** One path for each part of the subtree that the patterns open. */
function readableAt(patterns: readonly string[], top: string): readonly string[] {
  const inside = top === '/' ? top : `${top}/`
  // As in etcd, a guest who may read a directory may also list it recursively.
  const ways = selfAndAncestors(top).flatMap((path) => [path, `${path}/`])
  if (patterns.some((pattern) => ways.some((path) => covers(pattern, path)))) return [inside + ANY]
  return patterns.filter((pattern) => pattern.startsWith(inside)).map((pattern) => pattern.replace(/\*$/, ANY))
}

function covers(pattern: string, path: string): boolean {
  return pattern.endsWith('*') ? path.startsWith(pattern.slice(0, -1)) : pattern === path
}
