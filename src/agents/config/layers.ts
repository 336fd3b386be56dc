/**
 * Several files or documents as one.
 *
 * Owns: that a later one also wins where it spells a setting differently. `DB_HOST`, `db.host` and `db: {host}` are three keys, but one
 * variable for `muster env`. All of them get the later value, so it does not matter which one a program reads.
 */
import { collection, type DocumentNode, isCollection, overlay } from '../../document/node.ts'
import { compatibleType } from '../../document/scalars.ts'
import { KEYS_MAX } from './bounds.ts'
import { LineError } from './errors.ts'

/** Longer paths are not compared: a long name is a part of every path below it. */
const PATH_CHARS_MAX = 1024
/** Each layer is compared with all keys of those before it. */
const COMPARISONS_MAX = 20 * KEYS_MAX

type Warn = ((sentence: string) => void) | undefined

interface Setting {
  readonly node: DocumentNode
  readonly path: string
  readonly depth: number
}

/** An empty file leaves the others as they are, a list too. @throws LineError */
export function merged(documents: readonly DocumentNode[], warn: Warn): DocumentNode {
  const [first = collection('', 'map', []), ...later] = documents.filter(
    ({ type, children }) => type === 'list' || children.length > 0,
  )
  let comparisons = 0
  return later.reduce((base, over) => {
    comparisons += sizeOf(base)
    if (comparisons > COMPARISONS_MAX)
      throw new LineError(
        undefined,
        `merging takes more than ${COMPARISONS_MAX} comparisons of keys; merge fewer documents`,
      )
    return withOtherSpellings(overlay(base, over), over, warn)
  }, first)
}

function sizeOf({ children }: DocumentNode): number {
  return children.reduce((count, child) => count + sizeOf(child), 1)
}

function withOtherSpellings(both: DocumentNode, over: DocumentNode, warn: Warn): DocumentNode {
  const own = new Set<DocumentNode>()
  const byVariable = new Map<string, Setting>()
  mapSettings(over, (setting) => {
    own.add(setting.node)
    byVariable.set(variableOf(setting), setting)
    return setting.node
  })
  return mapSettings(both, (earlier) => {
    const { node, path, depth } = earlier
    const variable = variableOf(earlier)
    const later = byVariable.get(variable)
    if (later === undefined || own.has(node) || later.node.text === node.text) return node
    // Names side by side, such as the hosts `a.b` and `a-b`, may well mean two things.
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
function variableOf({ path }: Setting): string {
  return path
    .replace(/\[(\d+)\]/g, '_$1')
    .replace(/[./-]/g, '_')
    .toUpperCase()
}

function mapSettings(
  node: DocumentNode,
  change: (setting: Setting) => DocumentNode,
  path = '',
  depth = 0,
): DocumentNode {
  if (path.length > PATH_CHARS_MAX) return node
  if (!isCollection(node)) return change({ node, path, depth })
  const head = depth === 0 ? '' : `${path}/`
  return { ...node, children: node.children.map((child) => mapSettings(child, change, head + child.name, depth + 1)) }
}
