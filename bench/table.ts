/**
 * Renders the results table: one line per metric, with the contenders (the servers being compared) side by side, and their ratio.
 *
 * Values are medians over the rounds. The ratio is the median of the per-round ratios, because only measurements from the same round are
 * comparable.
 */
import type { BenchMetric, BenchRow, BenchSample } from './row.ts'
import { median } from './statistics.ts'

/** Samples of one contender, in the order of the rounds. A round without a sample is undefined. */
export type RoundSamples = readonly (BenchSample | undefined)[]

/** One line of the table. */
export interface TableLine {
  readonly row: string
  readonly title: string
  readonly metric: BenchMetric
  /** The medians, in the order of the contenders. NaN if a contender has no value. */
  readonly values: readonly number[]
  /** The first contender's value divided by the second's. NaN if there is only one contender, or no usable divisor. */
  readonly ratio: number
}

/** Builds the table lines of one benchmark. `samples` has one element per contender. */
export function tableLinesOf(row: BenchRow, samples: readonly RoundSamples[]): readonly TableLine[] {
  return row.metrics.map((metric) => {
    const numbers = samples.map((one) => one.map((sample) => sample?.values[metric.id] ?? Number.NaN))
    const values = numbers.map((one) => median(one.filter((value) => !Number.isNaN(value))))
    const [ours = [], theirs = []] = numbers
    const ratio = median(
      ours.map((value, at) => value / (theirs[at] ?? Number.NaN)).filter((one) => Number.isFinite(one)),
    )
    return { row: row.name, title: row.title, metric, values, ratio }
  })
}

/** The table in Markdown, aligned so that it reads well in a terminal too. */
export function renderTable(labels: readonly string[], lines: readonly TableLine[]): string {
  const header = ['row', 'work', 'measure', ...labels, ...(labels.length > 1 ? ['ratio'] : [])]
  const body = lines.map((line, at) => {
    const isFirst = lines[at - 1]?.row !== line.row
    return [
      isFirst ? line.row : '',
      isFirst ? line.title : '',
      line.metric.label,
      ...line.values.map((value) => formatNumber(value, line.metric.digits)),
      ...(labels.length > 1 ? [formatNumber(line.ratio, 2)] : []),
    ]
  })
  const isNumber = (column: number) => column >= 3
  const widths = header.map((text, column) =>
    Math.max(3, text.length, ...body.map((cells) => cells[column]?.length ?? 0)),
  )
  const formatLine = (cells: readonly string[]) => {
    const padded = cells.map((cell, column) => {
      return isNumber(column) ? cell.padStart(widths[column] ?? 0) : cell.padEnd(widths[column] ?? 0)
    })
    return `| ${padded.join(' | ')} |`
  }
  const separatorRow = widths.map((width, column) => '-'.repeat(width - 1) + (isNumber(column) ? ':' : '-'))
  return [formatLine(header), `| ${separatorRow.join(' | ')} |`, ...body.map(formatLine)].join('\n')
}

function formatNumber(value: number, digits: number): string {
  if (Number.isNaN(value)) return '-'
  return value.toLocaleString('en-US', { minimumFractionDigits: digits, maximumFractionDigits: digits })
}
