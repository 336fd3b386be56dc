/**
 * Assigns a store key to each node of a document.
 *
 * A node's name is its key, and slashes in the name create directories. The name is escaped only if that key is invalid or taken: `/`
 * becomes `~1`, as in a JSON pointer, and `~` is appended until the key is free.
 */
import { DEPTH_MAX, type DocumentNode, isCollection, joinKey } from '../../document/node.ts'
import { isValidRelativeKey } from '../../document/shape.ts'
import type { KeyEntry } from './entries.ts'
import { checkNameLength, KEYS_MAX, PATH_CHARS_MAX, tooDeepError, tooManyError } from './limits.ts'

/** @throws LineError */
export function assignKeys(
  top: DocumentNode,
  prefix: string,
): { document: DocumentNode; keys: ReadonlyMap<string, KeyEntry> } {
  const keys = new Map<string, KeyEntry>()
  /** The paths of values and lists, below which nothing else may be placed. The directory of a map can be shared. */
  const closedPaths = new Set<string>()
  let chars = 0

  const claim = (directory: string, key: string, node: DocumentNode): boolean => {
    const parts = key.split('/', DEPTH_MAX + 1)
    if (parts.length > DEPTH_MAX) throw tooDeepError(undefined)
    const ancestry: string[] = []
    for (const part of parts) ancestry.push(joinKey(ancestry.at(-1) ?? directory, part))
    for (const { length } of ancestry) chars += length
    if (chars > PATH_CHARS_MAX) throw tooManyError(undefined, PATH_CHARS_MAX, 'characters in the paths of all keys')
    const path = ancestry.at(-1) as string
    checkNameLength(path, undefined)
    if (
      !isValidRelativeKey(key) ||
      ancestry.some((one) => closedPaths.has(one)) ||
      (node.type !== 'map' && keys.has(path))
    )
      return false
    for (const one of ancestry) keys.set(one, { value: one === path && !isCollection(node) ? node.text : undefined })
    if (keys.size > KEYS_MAX) throw tooManyError(undefined, KEYS_MAX, 'keys')
    if (node.type !== 'map') closedPaths.add(path)
    return true
  }

  const assignChildren = (node: DocumentNode, directory: string): DocumentNode => {
    const children = [...node.children]
    // Plain and short names get their keys first, so that adding a sibling does not move them.
    for (const [at, child] of [...children.entries()].sort((a, b) => claimOrder(a[1]) - claimOrder(b[1]))) {
      let key = child.name.replace(/^\/|\/$/g, '')
      for (let suffix = ''; !claim(directory, key, child); suffix += '~')
        key = child.name.toWellFormed().replaceAll('/', '~1') + suffix
      children[at] = { ...(isCollection(child) ? assignChildren(child, joinKey(directory, key)) : child), key }
    }
    return { ...node, children }
  }

  return { document: assignChildren(top, prefix), keys }
}

function claimOrder({ name }: DocumentNode): number {
  return name.includes('/') || !isValidRelativeKey(name) ? name.length + 1 : 0
}
