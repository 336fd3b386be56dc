/**
 * Merges several files or documents into one.
 *
 * A later document also wins where it spells a setting differently. `DB_HOST`, `db.host` and `db: {host}` are three keys, but one variable
 * for `muster env`. All of them get the later value, so it does not matter which one a program reads.
 */
import { collection, type DocumentNode, isCollection, overlay } from '../../document/node.ts'
import { compatibleType } from '../../document/scalars.ts'
import { LineError } from './errors.ts'
import { KEYS_MAX } from './limits.ts'

/** Longer paths are not compared, because a long name is repeated in every path below it. */
const PATH_CHARS_MAX = 1024
/** Each layer is compared with all keys of the earlier layers. */
const COMPARISONS_MAX = 20 * KEYS_MAX

type Warn = ((message: string) => void) | undefined

interface LeafSetting {
  readonly node: DocumentNode
  readonly path: string
  readonly depth: number
}

/** An empty file changes nothing, even if the other documents are lists. @throws LineError */
export function mergeDocuments(documents: readonly DocumentNode[], warn: Warn): DocumentNode {
  const [first = collection('', 'map', []), ...later] = documents.filter(
    ({ type, children }) => type === 'list' || children.length > 0,
  )
  let comparisons = 0
  return later.reduce((base, override) => {
    comparisons += sizeOf(base)
    if (comparisons > COMPARISONS_MAX)
      throw new LineError(
        undefined,
        `merging takes more than ${COMPARISONS_MAX} comparisons of keys; merge fewer documents`,
      )
    return overrideOtherSpellings(overlay(base, override), override, warn)
  }, first)
}

function sizeOf({ children }: DocumentNode): number {
  return children.reduce((count, child) => count + sizeOf(child), 1)
}

function overrideOtherSpellings(merged: DocumentNode, override: DocumentNode, warn: Warn): DocumentNode {
  const overrideNodes = new Set<DocumentNode>()
  const byVariable = new Map<string, LeafSetting>()
  mapSettings(override, (setting) => {
    overrideNodes.add(setting.node)
    byVariable.set(variableOf(setting), setting)
    return setting.node
  })
  return mapSettings(merged, (earlier) => {
    const { node, path, depth } = earlier
    const variable = variableOf(earlier)
    const later = byVariable.get(variable)
    if (later === undefined || overrideNodes.has(node) || later.node.text === node.text) return node
    // Names at the same depth, such as the hosts `a.b` and `a-b`, may well be different settings.
    const isVariable = [path, later.path].includes(variable)
    if (later.depth === depth && !isVariable) {
      warn?.(
        `"${path}" and the later "${later.path}" both give the variable ${variable}; to override, spell them alike`,
      )
      return node
    }
    warn?.(`the later "${later.path}" also overrides "${path}"`)
    const { type, text } = later.node
    return { ...node, text, type: type === 'text' ? compatibleType(node.type, text) : type }
  })
}

/** Spring's `hosts[0]` counts as `hosts.0`. */
function variableOf({ path }: LeafSetting): string {
  return path
    .replace(/\[(\d+)\]/g, '_$1')
    .replace(/[./-]/g, '_')
    .toUpperCase()
}

function mapSettings(
  node: DocumentNode,
  change: (setting: LeafSetting) => DocumentNode,
  path = '',
  depth = 0,
): DocumentNode {
  if (path.length > PATH_CHARS_MAX) return node
  if (!isCollection(node)) return change({ node, path, depth })
  const pathPrefix = depth === 0 ? '' : `${path}/`
  return {
    ...node,
    children: node.children.map((child) => mapSettings(child, change, pathPrefix + child.name, depth + 1)),
  }
}
