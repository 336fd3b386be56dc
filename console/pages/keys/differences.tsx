/** What changed between two values, by line or by word: what went is struck out, what came is marked, and long stretches of the same are left out. */
import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'

/** Characters shown around a change. */
const AROUND = 40
/** Values with more characters are not compared. */
const COMPARED_MAX = 100_000
/** Pieces of one difference that are shown. */
const PIECES_MAX = 60
/** Values that differ in more words or lines are shown whole. */
const EDITS_MAX = 1000

type Piece = readonly ['same' | 'gone' | 'new' | 'left-out', string]

const BECAME: Piece = ['left-out', ' → ']

export function Difference({ before, now }: { readonly before: string; readonly now: string }) {
  const pieces = useSignal<readonly Piece[]>([])
  const isLong = before.length > COMPARED_MAX || now.length > COMPARED_MAX
  useEffect(() => {
    if (isLong) return
    let isWanted = true
    piecesOf(before, now).then((found) => {
      if (isWanted) pieces.value = found
    }, console.error)
    return () => {
      isWanted = false
    }
  }, [before, now])
  if (before === now) return <p class="quiet">The value stayed the same.</p>
  if (isLong) {
    return (
      <p class="quiet">
        {before.length.toLocaleString('en')} characters became {now.length.toLocaleString('en')}; too many to compare
        here.
      </p>
    )
  }
  return (
    <pre class="difference">
      {pieces.value.slice(0, PIECES_MAX).map(([kind, text], at) => {
        const key = `${at}${kind}`
        if (kind === 'removed') return <del key={key}>{text}</del>
        if (kind === 'new') return <ins key={key}>{text}</ins>
        return (
          <span key={key} class={kind === 'left-out' ? 'quiet' : undefined}>
            {text}
          </span>
        )
      })}
      {pieces.value.length > PIECES_MAX && <span class="quiet"> … and more</span>}
    </pre>
  )
}

async function piecesOf(before: string, now: string): Promise<readonly Piece[]> {
  if (before === '') return [['new', now]]
  if (now === '') return [['removed', before]]
  const { diffLines, diffWordsWithSpace } = await import('diff')
  const options = { maxEditLength: EDITS_MAX }
  const isText = before.trimEnd().includes('\n') || now.trimEnd().includes('\n')
  const parts = isText ? diffLines(before, now, options) : diffWordsWithSpace(before, now, options)
  if (parts === undefined) return [['removed', before], BECAME, ['new', now]]
  return parts.flatMap(({ added, removed, value }, at): readonly Piece[] => {
    if (removed) return [['removed', value]]
    // Side by side, 50 and 80 would read as one number.
    if (added)
      return parts[at - 1]?.removed === true && !parts[at - 1]?.value.endsWith('\n')
        ? [isText ? ['same', '\n'] : BECAME, ['new', value]]
        : [['new', value]]
    const head = at === 0 ? 0 : AROUND
    const tail = at === parts.length - 1 ? 0 : AROUND
    if (value.length <= head + tail + 1) return [['same', value]]
    return [
      ['same', value.slice(0, head)],
      ['left-out', ' … '],
      ['same', value.slice(value.length - tail)],
    ]
  })
}
