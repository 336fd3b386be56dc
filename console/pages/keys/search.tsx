/**
 * Searching below a directory, by path and by value.
 *
 * Owns: the listing that is searched, which is held as long as the search is open; how many finds are shown.
 */

import { useSignal } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'
import type { Node } from '../../api/keys.ts'
import { messageOf } from '../../api/messages.ts'
import { Notice } from '../../parts/notice.tsx'
import { Rows } from '../../parts/rows.tsx'
import { looksSecret, MASK } from '../../secrets.ts'
import { hrefOf } from '../../state.ts'
import { namesOf } from './paths.ts'
import type { KeysSession } from './session.ts'
import { plural, readSubtree } from './subtree.ts'

/** Finds that are listed. Who has more needs other words. */
const FOUND_MAX = 10_000
/** Characters of a value around what was found. */
const AROUND = 30

interface Find {
  readonly node: Node
  /** Where in the path below the directory; negative: not there, but in the value. */
  readonly inName: number
  readonly inValue: number
}

export interface SearchProps {
  readonly session: KeysSession
  readonly directory: string
  readonly words: string
}

export function Search({ session, directory, words }: SearchProps) {
  const nodes = useSignal<readonly Node[] | undefined>(undefined)
  const problem = useSignal('')
  useEffect(() => {
    const end = new AbortController()
    nodes.value = undefined
    problem.value = ''
    readSubtree(session.cluster, directory, end.signal).then(
      (subtree) => {
        nodes.value = subtree.nodes
      },
      (error: unknown) => {
        if (!end.signal.aborted) problem.value = messageOf(error)
      },
    )
    return () => end.abort()
  }, [directory])
  const all = nodes.value
  const found = useMemo(() => (all === undefined ? [] : findIn(all, words, directory)), [all, words])
  if (problem.value !== '') return <Notice kind="bad">{problem.value}</Notice>
  if (all === undefined) return <p class="quiet">Reading the keys below {directory}…</p>
  const start = directory === '/' ? 1 : directory.length + 1
  return (
    <>
      <p class="quiet" role="status">
        {found.length === 0
          ? `No path or value below ${directory} matches.`
          : `${found.length >= FOUND_MAX ? 'The first ' : ''}${plural(found.length, 'match', 'matches')} below ${directory}`}
      </p>
      {found.length > 0 && (
        <Rows
          count={found.length}
          height={46}
          label="Found"
          row={(row) => {
            const find = found[row]
            if (find === undefined) return null
            const { node, inName, inValue } = find
            return (
              <li key={node.key} class="found">
                <a href={hrefOf('keys', namesOf(node.key))}>
                  <bdi>
                    <Marked text={node.key.slice(start)} at={inName} length={words.length} />
                  </bdi>
                </a>
                <span class="quiet">
                  {node.dir === true ? (
                    'Directory'
                  ) : looksSecret(node.key, node.value) ? (
                    MASK
                  ) : (
                    <Excerpt value={node.value ?? ''} at={inValue} length={words.length} />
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

function findIn(nodes: readonly Node[], words: string, directory: string): readonly Find[] {
  const pattern = new RegExp(words.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'), 'iu')
  const start = directory === '/' ? 1 : directory.length + 1
  const found: Find[] = []
  for (const node of nodes) {
    const inName = node.key.slice(start).search(pattern)
    const inValue = node.value?.search(pattern) ?? -1
    if (inName >= 0 || inValue >= 0) found.push({ node, inName, inValue })
    if (found.length === FOUND_MAX) break
  }
  return found
}

interface Place {
  readonly at: number
  readonly length: number
}

/** What is around the find in a value, or its beginning. */
function Excerpt({ value, at, length }: Place & { readonly value: string }) {
  const from = Math.max(0, at - AROUND)
  return (
    <>
      {from > 0 && '…'}
      <Marked text={value.slice(from, from + 4 * AROUND + length)} at={at < 0 ? at : at - from} length={length} />
    </>
  )
}

function Marked({ text, at, length }: Place & { readonly text: string }) {
  if (at < 0) return <>{text}</>
  return (
    <>
      {text.slice(0, at)}
      <mark>{text.slice(at, at + length)}</mark>
      {text.slice(at + length)}
    </>
  )
}
