/**
 * Shows the diff of two values, by line or by word. Removed text is struck out, added text is highlighted, and long unchanged parts are
 * elided.
 */

import { useSignal } from '@preact/signals'
import { useAbortable } from '../../parts/hooks.ts'

/** Characters shown around a change. */
const CONTEXT_CHARS = 40
/** Values with more characters are not compared. */
const COMPARED_CHARS_MAX = 100_000
/** The maximum number of segments shown for one diff. */
const SEGMENTS_MAX = 60
/** Values that differ in more words or lines than this are shown in full instead of as a diff. */
const EDITS_MAX = 1000

type DiffSegment = readonly ['same' | 'removed' | 'added' | 'elided', string]

const ARROW: DiffSegment = ['elided', ' → ']

export function ValueDiff({ before, after }: { readonly before: string; readonly after: string }) {
  const segments = useSignal<readonly DiffSegment[]>([])
  const isLong = before.length > COMPARED_CHARS_MAX || after.length > COMPARED_CHARS_MAX
  const compare = async (signal: AbortSignal): Promise<void> => {
    const found = isLong ? [] : await computeSegments(before, after)
    if (!signal.aborted) segments.value = found
  }
  useAbortable((signal) => compare(signal).catch(console.error), [before, after])
  if (before === after) return <p class="quiet">The value stayed the same.</p>
  if (isLong) {
    return (
      <p class="quiet">
        {before.length.toLocaleString('en')} characters became {after.length.toLocaleString('en')}; too many to compare
        here.
      </p>
    )
  }
  return (
    <pre class="difference">
      {segments.value.slice(0, SEGMENTS_MAX).map(([kind, text], at) => {
        const key = `${at}${kind}`
        if (kind === 'removed') return <del key={key}>{text}</del>
        if (kind === 'added') return <ins key={key}>{text}</ins>
        return (
          <span key={key} class={kind === 'elided' ? 'quiet' : undefined}>
            {text}
          </span>
        )
      })}
      {segments.value.length > SEGMENTS_MAX && <span class="quiet"> … and more</span>}
    </pre>
  )
}

async function computeSegments(before: string, after: string): Promise<readonly DiffSegment[]> {
  if (before === '') return [['added', after]]
  if (after === '') return [['removed', before]]
  const { diffLines, diffWordsWithSpace } = await import('diff')
  const options = { maxEditLength: EDITS_MAX }
  const isMultiline = before.trimEnd().includes('\n') || after.trimEnd().includes('\n')
  const parts = isMultiline ? diffLines(before, after, options) : diffWordsWithSpace(before, after, options)
  if (parts === undefined) return [['removed', before], ARROW, ['added', after]]
  return parts.flatMap(({ added, removed, value }, at): readonly DiffSegment[] => {
    if (removed) return [['removed', value]]
    // Separate removed from added text. Otherwise 50 followed by 80 would read as one number.
    if (added)
      return parts[at - 1]?.removed === true && !parts[at - 1]?.value.endsWith('\n')
        ? [isMultiline ? ['same', '\n'] : ARROW, ['added', value]]
        : [['added', value]]
    const head = at === 0 ? 0 : CONTEXT_CHARS
    const tail = at === parts.length - 1 ? 0 : CONTEXT_CHARS
    if (value.length <= head + tail + 1) return [['same', value]]
    return [
      ['same', value.slice(0, head)],
      ['elided', ' … '],
      ['same', value.slice(value.length - tail)],
    ]
  })
}
