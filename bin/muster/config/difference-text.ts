/** What became of a key, as lines for a terminal. Whatever differs is shown. Only what stays the same, or is new or gone as a whole, is cut short. */
import { diffChars, structuredPatch } from 'diff'
import type { KeyDifference } from '../../../src/agents/apply/plan.ts'
import { parentOf } from '../../../src/document/node.ts'
import { isShapeKey } from '../../../src/document/shape.ts'
import { printable } from '../../../src/platform/printable.ts'

const SIGNS = { added: '+', changed: '~', removed: '-' } as const
/** Of one value, and of one line of it. */
const LINES_MAX = 40
const LINE_CHARS_MAX = 200
/** On each side of a change in a long line. */
const CONTEXT_CHARS = 30
/** Texts that differ in more places, or take longer to compare, are shown whole. */
const EFFORT = { maxEditLength: 1000, timeout: 1000 } as const

/** The library takes a hundred bytes for a character. Of longer values only the part that differs is compared, and only if that fits. */
const COMPARED_CHARS_MAX = 1024 * 1024

/** Of one change. Its shape is mentioned only if nothing else changes. @param showsValues False for a log that must not hold secrets. */
export function differenceLines(differences: readonly KeyDifference[], showsValues: boolean): readonly string[] {
  const ofKeys = differences.filter(({ key }) => !isShapeKey(key))
  if (ofKeys.length === 0) return differences.map(({ key }) => `~ ${printable(parentOf(key))} (lists, order or types)`)
  return ofKeys.flatMap((difference) => {
    const [first = '', ...rest] = linesOfKey(difference, showsValues)
    return [difference.remark === undefined ? first : `${first} (${difference.remark})`, ...rest]
  })
}

function linesOfKey({ key, kind, before, after, remark }: KeyDifference, showsValues: boolean): readonly string[] {
  const head = `${SIGNS[kind]} ${printable(key)}`
  const values = [before, after].filter((value) => value !== undefined)
  if (values.length === 0) return [remark === undefined || remark.startsWith('TTL') ? `${head}/` : head]
  if (!showsValues) return [head]
  if (before === after) return [`${head}: the same value`]
  if (values.every((value) => !value.includes('\n') && value.length <= LINE_CHARS_MAX)) {
    return [`${head}: ${values.map(shown).join(' -> ')}`]
  }
  const lines =
    before === undefined || after === undefined
      ? beginningOf(after === undefined ? '-' : '+', values.join(''))
      : comparison(before, after)
  return [head, ...lines.map((line) => `    ${printable(line.toWellFormed())}`)]
}

function beginningOf(sign: string, value: string): readonly string[] {
  const lines = value.replace(/\n$/, '').split('\n')
  const rest = lines.length > LINES_MAX ? [`… and ${lines.length - LINES_MAX} more lines`] : []
  return [...lines.slice(0, LINES_MAX).map((line) => shortened(sign + line)), ...rest]
}

function comparison(before: string, after: string): readonly string[] {
  const fits = (text: string): boolean => text.length <= COMPARED_CHARS_MAX
  const parts = fits(before) && fits(after) ? ([before, after] as const) : differingParts(before, after)
  if (parts.every(fits)) return narrowed(linesOf(...parts))
  return [`the changes span more than ${COMPARED_CHARS_MAX} characters; compare the file with the output of muster get`]
}

/** From the first difference to the last, and a little around that. */
function differingParts(before: string, after: string): readonly [string, string] {
  const shorter = Math.min(before.length, after.length)
  let [head, tail] = [0, 0]
  while (head < shorter && before[head] === after[head]) head += 1
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1
  const part = (text: string): string =>
    text.slice(Math.max(0, head - LINE_CHARS_MAX), text.length - tail + LINE_CHARS_MAX)
  return [part(before), part(after)]
}

function linesOf(before: string, after: string): readonly string[] {
  const hunks = structuredPatch('', '', before, after, '', '', { context: 1, ...EFFORT })?.hunks
  if (hunks === undefined)
    return [...before.split('\n').map((line) => `-${line}`), ...after.split('\n').map((line) => `+${line}`)]
  const lines = hunks.flatMap((hunk, at) => (at === 0 ? hunk.lines : ['…', ...hunk.lines]))
  // The remark on a missing last line feed matters only where that has changed.
  const isEndSame = before === '' || after === '' || before.endsWith('\n') === after.endsWith('\n')
  return isEndSame ? lines.filter((line) => !line.startsWith('\\')) : lines
}

/** Where one long line takes the place of another, both lose what they have in common. */
function narrowed(all: readonly string[]): readonly string[] {
  const lines = all.map((line) => (line.startsWith(' ') ? shortened(line) : line))
  for (const [at, line] of all.entries()) {
    const next = all[at + 1] ?? ''
    const isPair = line[0] === '-' && next[0] === '+' && all[at - 1]?.[0] !== '-' && all[at + 2]?.[0] !== '+'
    const parts = isPair && line.length > LINE_CHARS_MAX ? diffChars(line.slice(1), next.slice(1), EFFORT) : undefined
    if (parts === undefined) continue
    const side = (other: 'added' | 'removed'): string =>
      parts.map((part) => (part[other] ? '' : part.added || part.removed ? part.value : ends(part.value))).join('')
    lines.splice(at, 2, `-${side('added')}`, `+${side('removed')}`)
  }
  return lines
}

function ends(text: string): string {
  return text.length <= 2 * CONTEXT_CHARS ? text : `${text.slice(0, CONTEXT_CHARS)}…${text.slice(-CONTEXT_CHARS)}`
}

/** In quotes where the ends would not be seen. */
function shown(value: string): string {
  return printable(value === '' || value !== value.trim() ? `"${value}"` : value)
}

function shortened(line: string): string {
  return line.length <= LINE_CHARS_MAX ? line : `${line.slice(0, LINE_CHARS_MAX)}…`
}
