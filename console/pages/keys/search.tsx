/**
 * Searches the paths and values below a directory. The directory is listed once, and the listing is kept while the search is open.
 */

import { useSignal } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'
import type { KeyNode } from '../../api/keys.ts'
import { describeError } from '../../api/messages.ts'
import { Notice } from '../../parts/notice.tsx'
import { VirtualList } from '../../parts/virtual-list.tsx'
import { looksSecret, MASK } from '../../secrets.ts'
import { hrefOf } from '../../state.ts'
import { segmentsOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import { plural, readSubtree } from './subtree.ts'

/** The maximum number of matches shown. Beyond this, the user needs a narrower query. */
const MATCHES_MAX = 10_000
/** Characters of context around a match in a value. */
const CONTEXT_CHARS = 30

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
}

export function Search({ session, directory, query }: SearchProps) {
  const nodes = useSignal<readonly KeyNode[] | undefined>(undefined)
  const errorMessage = useSignal('')
  useEffect(() => {
    const abortController = new AbortController()
    nodes.value = undefined
    errorMessage.value = ''
    readSubtree(session.cluster, directory, abortController.signal).then(
      (subtree) => {
        nodes.value = subtree.nodes
      },
      (error: unknown) => {
        if (!abortController.signal.aborted) errorMessage.value = describeError(error)
      },
    )
    return () => abortController.abort()
  }, [directory])
  const all = nodes.value
  const matches = useMemo(() => (all === undefined ? [] : findMatches(all, query, directory)), [all, query])
  if (errorMessage.value !== '') return <Notice kind="bad">{errorMessage.value}</Notice>
  if (all === undefined) return <p class="quiet">Reading the keys below {directory}…</p>
  const start = directory === '/' ? 1 : directory.length + 1
  return (
    <>
      <p class="quiet" role="status">
        {matches.length === 0
          ? `No path or value below ${directory} matches.`
          : `${matches.length >= MATCHES_MAX ? 'The first ' : ''}${plural(matches.length, 'match', 'matches')} below ${directory}`}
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
                <a href={hrefOf('keys', segmentsOf(node.key))}>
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
