/**
 * Which key holds which node of a document.
 *
 * A name is its key, and slashes in it make directories. Only where that key is impossible or taken is the name escaped: `/` becomes `~1`, as
 * in a JSON pointer, and `~` is appended until the key is free.
 */
import { DEPTH_MAX, type DocumentNode, isCollection, joinKey } from '../../document/node.ts'
import { isKey } from '../../document/shape.ts'
import { KEYS_MAX, PATH_CHARS_MAX, refuseLongName, tooDeep, tooMany } from './bounds.ts'
import type { Entry } from './entries.ts'

/** @throws LineError */
export function place(top: DocumentNode, prefix: string): { document: DocumentNode; keys: ReadonlyMap<string, Entry> } {
  const keys = new Map<string, Entry>()
  /** Values and lists. The directory of a map can be shared. */
  const closed = new Set<string>()
  let chars = 0

  const claim = (directory: string, key: string, node: DocumentNode): boolean => {
    const parts = key.split('/', DEPTH_MAX + 1)
    if (parts.length > DEPTH_MAX) throw tooDeep(undefined)
    const way: string[] = []
    for (const part of parts) way.push(joinKey(way.at(-1) ?? directory, part))
    for (const { length } of way) chars += length
    if (chars > PATH_CHARS_MAX) throw tooMany(undefined, PATH_CHARS_MAX, 'characters in the paths of all keys')
    const path = way.at(-1) as string
    refuseLongName(path, undefined)
    if (!isKey(key) || way.some((one) => closed.has(one)) || (node.type !== 'map' && keys.has(path))) return false
    for (const one of way) keys.set(one, { value: one === path && !isCollection(node) ? node.text : undefined })
    if (keys.size > KEYS_MAX) throw tooMany(undefined, KEYS_MAX, 'keys')
    if (node.type !== 'map') closed.add(path)
    return true
  }

  const placeChildren = (node: DocumentNode, directory: string): DocumentNode => {
    const children = [...node.children]
    // Plain and short names choose first, so that a new name beside them does not move their keys.
    for (const [at, child] of [...children.entries()].sort((a, b) => oddness(a[1]) - oddness(b[1]))) {
      let key = child.name.replace(/^\/|\/$/g, '')
      for (let mark = ''; !claim(directory, key, child); mark += '~')
        key = child.name.toWellFormed().replaceAll('/', '~1') + mark
      children[at] = { ...(isCollection(child) ? placeChildren(child, joinKey(directory, key)) : child), key }
    }
    return { ...node, children }
  }

  return { document: placeChildren(top, prefix), keys }
}

function oddness({ name }: DocumentNode): number {
  return name.includes('/') || !isKey(name) ? name.length + 1 : 0
}
