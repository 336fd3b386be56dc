/** What became of a key, as lines for a terminal. Values of several lines are compared line by line. */
import { structuredPatch } from 'diff'
import type { Difference } from '../../../src/agents/config/plan.ts'
import { printable } from '../../../src/platform/printable.ts'

const SIGNS = { added: '+', changed: '~', removed: '-' } as const
/** Of one value, and of one line of it. */
const LINES_MAX = 40
const LINE_CHARS_MAX = 200
/** Texts that differ in more lines are shown whole. */
const EDITS_MAX = 1000

/** @param showsValues False for a log that must not hold secrets. */
export function differenceLines({ key, kind, before, after }: Difference, showsValues = true): readonly string[] {
  const head = `${SIGNS[kind]} ${printable(key)}`
  const values = [before, after].filter((value) => value !== undefined)
  if (values.length === 0) return [`${head}/`]
  if (!showsValues) return [head]
  if (before === after) return [`${head}: the same value`]
  if (values.every((value) => !value.includes('\n') && value.length <= LINE_CHARS_MAX)) {
    return [`${head}: ${values.map(shown).join(' -> ')}`]
  }
  const lines = linesOf(before ?? '', after ?? '')
  const rest = lines.length > LINES_MAX ? [`… and ${lines.length - LINES_MAX} more lines`] : []
  return [head, ...[...lines.slice(0, LINES_MAX).map(shortened), ...rest].map((line) => `    ${line}`)]
}

function linesOf(before: string, after: string): readonly string[] {
  const hunks = structuredPatch('', '', before, after, '', '', { context: 1, maxEditLength: EDITS_MAX })?.hunks
  if (hunks === undefined)
    return [...before.split('\n').map((line) => `-${line}`), ...after.split('\n').map((line) => `+${line}`)]
  const lines = hunks.flatMap((hunk, at) => (at === 0 ? hunk.lines : ['…', ...hunk.lines]))
  // The remark on a missing last line feed matters only where that has changed.
  const isEndSame = before === '' || after === '' || before.endsWith('\n') === after.endsWith('\n')
  return isEndSame ? lines.filter((line) => !line.startsWith('\\')) : lines
}

/** In quotes where the ends would not be seen. */
function shown(value: string): string {
  return printable(value === '' || value !== value.trim() ? `"${value}"` : value)
}

function shortened(line: string): string {
  return printable(line.length <= LINE_CHARS_MAX ? line : `${line.slice(0, LINE_CHARS_MAX).toWellFormed()}…`)
}
