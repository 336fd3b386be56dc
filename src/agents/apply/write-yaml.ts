/**
 * Writes a document as YAML in parts, because the library needs kilobytes of memory for each key that it writes or reads.
 *
 * A part is a document of its own: some consecutive leaves, with the maps and lists above them. It begins with the last leaf of the part
 * before. So its text continues the file after that leaf, and reading it back also checks the seam.
 */
import { childrenByName, type DocumentNode } from '../../document/node.ts'
import { yamlOf } from '../../document/yaml.ts'
import { LineError } from './errors.ts'
import { DocumentBudget } from './limits.ts'
import { checkYamlLimits } from './yaml.ts'

const PART_LEAVES_MAX = 100

/** The positions of the children that lead from the top to a scalar or an empty collection. */
type LeafPath = readonly number[]
type RoundTripCheck = (text: string, part: DocumentNode) => boolean

/** Prefers block scalars, which are easier to read. Returns undefined if the file would not be read back as this document. */
export function writeYaml(top: DocumentNode, roundTrips: RoundTripCheck): readonly string[] | undefined {
  if (!hasUniqueNames(top)) return undefined
  // `muster apply` limits the whole file, and not each part.
  if (exceedsLimit(() => new DocumentBudget().countTree(top))) return undefined
  for (const useBlockScalars of [true, false]) {
    const texts = writeParts(top, useBlockScalars, roundTrips)
    if (texts !== undefined && !exceedsLimit(() => checkYamlLimits(texts))) return texts
  }
  return undefined
}

function writeParts(top: DocumentNode, useBlockScalars: boolean, roundTrips: RoundTripCheck): string[] | undefined {
  const texts: string[] = []
  let overlap = ''
  for (const leaves of partsOf(top)) {
    const part = subtreeOf(top, leaves)
    const text = yamlOf(part, useBlockScalars)
    if (!text.startsWith(overlap) || !roundTrips(text, part)) return undefined
    texts.push(text.slice(overlap.length))
    overlap = yamlOf(subtreeOf(top, leaves.slice(-1)), useBlockScalars)
  }
  return texts
}

function* partsOf(top: DocumentNode): Generator<readonly LeafPath[], void, void> {
  let leaves: LeafPath[] = []
  for (const leaf of leavesOf(top, [])) {
    if (leaves.length === PART_LEAVES_MAX) {
      yield leaves
      leaves = leaves.slice(-1)
    }
    leaves.push(leaf)
  }
  yield leaves
}

function* leavesOf({ children }: DocumentNode, path: LeafPath): Generator<LeafPath, void, void> {
  if (children.length === 0) yield path
  for (const [at, child] of children.entries()) yield* leavesOf(child, [...path, at])
}

/** A copy of `node` with only these leaves. */
function subtreeOf(node: DocumentNode, leaves: readonly LeafPath[], depth = 0): DocumentNode {
  if (node.children.length === 0) return node
  const byChild = Map.groupBy(leaves, (path) => path[depth] as number)
  const children = [...byChild].map(([at, below]) => subtreeOf(node.children[at] as DocumentNode, below, depth + 1))
  return { ...node, children }
}

/** Any client can write a shape that has a name twice. No part would show that if the two are far apart. */
function hasUniqueNames(node: DocumentNode): boolean {
  const { type, children } = node
  return (type !== 'map' || childrenByName(node).size === children.length) && children.every(hasUniqueNames)
}

function exceedsLimit(check: () => void): boolean {
  try {
    check()
    return false
  } catch (error) {
    if (error instanceof LineError) return true
    throw error
  }
}
