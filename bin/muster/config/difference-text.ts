/**
 * Formats changes to keys as lines for a terminal. Every difference is shown. Only unchanged text, and values that were added or removed as
 * a whole, are truncated.
 */
import { diffChars, structuredPatch } from 'diff'
import type { KeyDifference } from '../../../src/agents/apply/plan.ts'
import { parentOf } from '../../../src/document/node.ts'
import { isShapeKey } from '../../../src/document/shape.ts'
import { printable } from '../../../src/platform/printable.ts'

const SIGNS = { added: '+', changed: '~', removed: '-' } as const
/** Limits for the lines shown of one value, and for the length of one line. */
const LINES_MAX = 40
const LINE_CHARS_MAX = 200
/** The characters of context on each side of a change in a long line. */
const CONTEXT_CHARS = 30
/** Texts that need more edits or more time to compare are shown in full. */
const DIFF_LIMITS = { maxEditLength: 1000, timeout: 1000 } as const

/**
 * The diff library uses about 100 bytes of memory per character. For longer values only the differing part is compared, and only if that
 * part fits.
 */
const COMPARED_CHARS_MAX = 1024 * 1024

/**
 * Formats the differences of one change. Shape keys, which store a document's lists, order and types, are mentioned only if nothing else
 * changes.
 * @param showsValues False for a log that must not contain secrets.
 */
export function differenceLines(differences: readonly KeyDifference[], showsValues: boolean): readonly string[] {
  const keyDifferences = differences.filter(({ key }) => !isShapeKey(key))
  if (keyDifferences.length === 0)
    return differences.map(({ key }) => `~ ${printable(parentOf(key))} (lists, order or types)`)
  return keyDifferences.flatMap((difference) => {
    const [first = '', ...rest] = linesOfKey(difference, showsValues)
    return [difference.remark === undefined ? first : `${first} (${difference.remark})`, ...rest]
  })
}

function linesOfKey({ key, kind, before, after, remark }: KeyDifference, showsValues: boolean): readonly string[] {
  const heading = `${SIGNS[kind]} ${printable(key)}`
  const values = [before, after].filter((value) => value !== undefined)
  if (values.length === 0) return [remark === undefined || remark.startsWith('TTL') ? `${heading}/` : heading]
  if (!showsValues) return [heading]
  if (before === after) return [`${heading}: the same value`]
  if (values.every((value) => !value.includes('\n') && value.length <= LINE_CHARS_MAX)) {
    return [`${heading}: ${values.map(formatValue).join(' -> ')}`]
  }
  const lines =
    before === undefined || after === undefined
      ? previewLines(after === undefined ? '-' : '+', values.join(''))
      : diffValues(before, after)
  return [heading, ...lines.map((line) => `    ${printable(line.toWellFormed())}`)]
}

function previewLines(sign: string, value: string): readonly string[] {
  const lines = value.replace(/\n$/, '').split('\n')
  const rest = lines.length > LINES_MAX ? [`… and ${lines.length - LINES_MAX} more lines`] : []
  return [...lines.slice(0, LINES_MAX).map((line) => truncateLine(sign + line)), ...rest]
}

function diffValues(before: string, after: string): readonly string[] {
  const fits = (text: string): boolean => text.length <= COMPARED_CHARS_MAX
  const parts = fits(before) && fits(after) ? ([before, after] as const) : differingParts(before, after)
  if (parts.every(fits)) return elideUnchanged(diffLines(...parts))
  return [`the changes span more than ${COMPARED_CHARS_MAX} characters; compare the file with the output of muster get`]
}

/** Returns the part of each text from the first difference to the last, with some context. */
function differingParts(before: string, after: string): readonly [string, string] {
  const shorter = Math.min(before.length, after.length)
  let prefixLength = 0
  let suffixLength = 0
  while (prefixLength < shorter && before[prefixLength] === after[prefixLength]) prefixLength += 1
  while (prefixLength + suffixLength < shorter && before.at(-1 - suffixLength) === after.at(-1 - suffixLength))
    suffixLength += 1
  const part = (text: string): string =>
    text.slice(Math.max(0, prefixLength - LINE_CHARS_MAX), text.length - suffixLength + LINE_CHARS_MAX)
  return [part(before), part(after)]
}

function diffLines(before: string, after: string): readonly string[] {
  const hunks = structuredPatch('', '', before, after, '', '', { context: 1, ...DIFF_LIMITS })?.hunks
  if (hunks === undefined)
    return [...before.split('\n').map((line) => `-${line}`), ...after.split('\n').map((line) => `+${line}`)]
  const lines = hunks.flatMap((hunk, at) => (at === 0 ? hunk.lines : ['…', ...hunk.lines]))
  // Keep the "No newline at end of file" marker only if the final line feed has changed.
  const hasSameFinalNewline = before === '' || after === '' || before.endsWith('\n') === after.endsWith('\n')
  return hasSameFinalNewline ? lines.filter((line) => !line.startsWith('\\')) : lines
}

/** Shortens unchanged lines. Where one long line replaces another, their common parts are elided. */
function elideUnchanged(all: readonly string[]): readonly string[] {
  const lines = all.map((line) => (line.startsWith(' ') ? truncateLine(line) : line))
  for (const [at, line] of all.entries()) {
    const next = all[at + 1] ?? ''
    const isPair = line[0] === '-' && next[0] === '+' && all[at - 1]?.[0] !== '-' && all[at + 2]?.[0] !== '+'
    const parts =
      isPair && line.length > LINE_CHARS_MAX ? diffChars(line.slice(1), next.slice(1), DIFF_LIMITS) : undefined
    if (parts === undefined) continue
    const joinWithout = (omittedKind: 'added' | 'removed'): string =>
      parts
        .map((part) => (part[omittedKind] ? '' : part.added || part.removed ? part.value : elideMiddle(part.value)))
        .join('')
    lines.splice(at, 2, `-${joinWithout('added')}`, `+${joinWithout('removed')}`)
  }
  return lines
}

function elideMiddle(text: string): string {
  return text.length <= 2 * CONTEXT_CHARS ? text : `${text.slice(0, CONTEXT_CHARS)}…${text.slice(-CONTEXT_CHARS)}`
}

/** Quotes a value that is empty or has leading or trailing whitespace. */
function formatValue(value: string): string {
  return printable(value === '' || value !== value.trim() ? `"${value}"` : value)
}

function truncateLine(line: string): string {
  return line.length <= LINE_CHARS_MAX ? line : `${line.slice(0, LINE_CHARS_MAX)}…`
}
