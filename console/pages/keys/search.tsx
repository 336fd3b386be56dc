/**
 * Searches the paths and values below a directory. Typing filters the last listing at once, and the directory is then listed again.
 */

import { useSignal } from '@preact/signals'
import { useMemo } from 'preact/hooks'
import { pause } from '../../../src/platform/backoff.ts'
import type { ClusterTarget } from '../../api/http.ts'
import type { KeyNode } from '../../api/keys.ts'
import { codeOf, describeError, isPermissionDenied, V2ErrorCode } from '../../api/messages.ts'
import { useAbortable } from '../../parts/hooks.ts'
import { Notice } from '../../parts/notice.tsx'
import { VirtualList } from '../../parts/virtual-list.tsx'
import { readablePaths } from '../../permissions.ts'
import { looksSecret, MASK } from '../../secrets.ts'
import { hrefOf } from '../../state.ts'
import { isBelow, segmentsOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import { findKey } from './single-changes.ts'
import { plural, readSubtree } from './subtree.ts'

/** The maximum number of matches shown. Beyond this, the user needs a narrower query. */
const MATCHES_MAX = 10_000
/** Characters of context around a match in a value. */
const CONTEXT_CHARS = 30
/** The delay between the last key press and the next listing. */
const TYPING_PAUSE_MS = 500

interface Listing {
  readonly nodes: readonly KeyNode[]
  /** Where the nodes are from, in words. */
  readonly place: string
}

interface SearchMatch {
  readonly node: KeyNode
  /** The offset of the match in the path relative to the directory. Negative if only the value matches. */
  readonly pathOffset: number
  readonly valueOffset: number
}

export interface SearchProps {
  readonly session: KeysSession
  readonly directory: string
  readonly query: string
  readonly onOpen: (key: string) => void
}

export function Search({ session, directory, query, onOpen }: SearchProps) {
  const listing = useSignal<Listing | undefined>(undefined)
  const errorMessage = useSignal('')
  useAbortable(
    (signal) => {
      pause(listing.value === undefined ? 0 : TYPING_PAUSE_MS, signal)
        .then(async () => {
          listing.value = await readPermitted(session.cluster, directory, signal)
          errorMessage.value = ''
        })
        .catch((error: unknown) => {
          if (!signal.aborted) errorMessage.value = describeError(error)
        })
    },
    [query, session.gapCount.value],
  )
  const matches = useMemo(() => findMatches(listing.value?.nodes ?? [], query, directory), [listing.value, query])
  if (errorMessage.value !== '') return <Notice kind="bad">{errorMessage.value}</Notice>
  if (listing.value === undefined) return <p class="quiet">Reading the keys below {directory}…</p>
  const { place } = listing.value
  const start = directory === '/' ? 1 : directory.length + 1
  return (
    <>
      <p class="quiet" role="status">
        {matches.length === 0
          ? `No path or value ${place} matches.`
          : `${matches.length >= MATCHES_MAX ? 'The first ' : ''}${plural(matches.length, 'match', 'matches')} ${place}`}
      </p>
      {matches.length > 0 && (
        <VirtualList
          count={matches.length}
          rowHeight={46}
          label="Found"
          renderRow={(row) => {
            const match = matches[row]
            if (match === undefined) return null
            const { node, pathOffset, valueOffset } = match
            return (
              <li key={node.key} class="found">
                <a href={hrefOf('keys', segmentsOf(node.key))} onClick={() => onOpen(node.key)}>
                  <bdi>
                    <Highlighted text={node.key.slice(start)} at={pathOffset} length={query.length} />
                  </bdi>
                </a>
                <span class="quiet">
                  {node.dir === true ? (
                    'Directory'
                  ) : looksSecret(node.key, node.value) ? (
                    MASK
                  ) : (
                    <Excerpt value={node.value ?? ''} at={valueOffset} length={query.length} />
                  )}
                </span>
              </li>
            )
          }}
        />
      )}
    </>
  )
}

/** Lists a directory. If the user may not, it lists the paths below it that the user may read. */
async function readPermitted(cluster: ClusterTarget, directory: string, signal: AbortSignal): Promise<Listing> {
  const read = async (path: string) => (await readSubtree(cluster, path, signal)).nodes
  try {
    return { nodes: await read(directory), place: `below ${directory}` }
  } catch (error) {
    const paths = readablePaths.value.filter((path) => isBelow(directory, path))
    if (!isPermissionDenied(error) || paths.length === 0) throw error
    const readPath = (path: string) =>
      read(path).catch(async (reason: unknown) => {
        if (codeOf(reason) === V2ErrorCode.notFound) return []
        if (!isPermissionDenied(reason)) throw reason
        // A permission may cover a single key.
        const node = await findKey(cluster, path)
        return node === undefined ? [] : [node, ...(node.nodes ?? [])]
      })
    const nodes = (await Promise.all(paths.map(readPath))).flat()
    return { nodes, place: `in what you may read below ${directory}` }
  }
}

function findMatches(nodes: readonly KeyNode[], query: string, directory: string): readonly SearchMatch[] {
  const pattern = new RegExp(query.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'), 'iu')
  const start = directory === '/' ? 1 : directory.length + 1
  const matches: SearchMatch[] = []
  for (const node of nodes) {
    const pathOffset = node.key.slice(start).search(pattern)
    const valueOffset = node.value?.search(pattern) ?? -1
    if (pathOffset >= 0 || valueOffset >= 0) matches.push({ node, pathOffset, valueOffset })
    if (matches.length === MATCHES_MAX) break
  }
  return matches
}

interface MatchRange {
  readonly at: number
  readonly length: number
}

/** Shows the part of a value around the match, or its beginning if the value does not match. */
function Excerpt({ value, at, length }: MatchRange & { readonly value: string }) {
  const from = Math.max(0, at - CONTEXT_CHARS)
  return (
    <>
      {from > 0 && '…'}
      <Highlighted
        text={value.slice(from, from + 4 * CONTEXT_CHARS + length)}
        at={at < 0 ? at : at - from}
        length={length}
      />
    </>
  )
}

function Highlighted({ text, at, length }: MatchRange & { readonly text: string }) {
  if (at < 0) return <>{text}</>
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, at + length)}</mark>
      {text.slice(at + length)}
    </>
  )
}
