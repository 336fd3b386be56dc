/**
 * `npm run bench`: measures muster and, if available, etcd in the same run, and prints the results side by side.
 *
 * Exits with status 1 if a benchmark has errors or no results. See README.md for the method.
 */
import { writeFileSync } from 'node:fs'
import process from 'node:process'
import { resolveContender } from './contenders.ts'
import { JOBS, ROWS } from './jobs.ts'
import { describeMachine } from './machine.ts'
import { type BenchOptions, HELP, parseOptions } from './options.ts'
import { formatWorkload, Runner } from './runner.ts'
import { renderTable, type TableLine, tableLinesOf } from './table.ts'
import { Workspace } from './workspace.ts'

const options = parseCommandLine()
const contenders = options.contenders.map(resolveContender)
const workspace = new Workspace()
const machine = describeMachine(contenders)
const runner = new Runner(workspace, contenders, options, (line) => process.stderr.write(`${line}\n`))
await runner.run(JOBS)

const rows = ROWS.filter((row) => options.selectedRows.has(row.name))
const lines = rows.flatMap((row) => tableLinesOf(row, runner.samplesOf(row.name)))
/** If a server is compared with itself, the second column needs a different label. */
const labels = contenders.map(({ label }, at) => (contenders[0]?.label === label && at > 0 ? `${label} again` : label))
const metadata = { ...machine, effort: formatWorkload(options) }
for (const [name, text] of Object.entries(metadata)) process.stdout.write(`${name}: ${text}\n`)
process.stdout.write(`\n${renderTable(labels, lines)}\n`)
if (options.jsonFile !== undefined) writeFileSync(options.jsonFile, `${JSON.stringify(buildReport(), null, 2)}\n`)
const problems = findProblems()
for (const problem of problems) process.stdout.write(`\n! ${problem}`)
if (problems.length > 0) process.stdout.write('\n')
process.exit(problems.length > 0 ? 1 : 0)

function parseCommandLine(): BenchOptions {
  const names = ROWS.map((row) => row.name)
  try {
    const parsed = parseOptions(process.argv.slice(2), names)
    if (typeof parsed === 'object') return parsed
    process.stdout.write(parsed === 'help' ? HELP : `${names.join('\n')}\n`)
    process.exit(0)
  } catch (error) {
    process.stderr.write(`bench: ${error instanceof Error ? error.message : String(error)}\n`)
    process.exit(2)
  }
}

/** Lists the errors of all samples, and the metrics that have no value. */
function findProblems(): readonly string[] {
  const sampleErrors = rows.flatMap((row) => {
    return runner.samplesOf(row.name).flatMap((samples, at) => {
      const texts = samples.flatMap((sample) => sample?.errors ?? ['nothing was measured'])
      return [...new Set(texts)].map((text) => `${row.name}, ${labels[at]}: ${text}`)
    })
  })
  const isSkipped = (row: string, at: number): boolean => runner.samplesOf(row)[at]?.[0]?.isSkipped === true
  const linesWithoutValue = lines.filter(({ row, values }: TableLine) =>
    values.some((value, at) => !Number.isFinite(value) && !isSkipped(row, at)),
  )
  return [...sampleErrors, ...linesWithoutValue.map((line) => `${line.row}: no number for "${line.metric.label}"`)]
}

function buildReport(): object {
  return {
    ...metadata,
    rows: rows.map((row) => ({
      name: row.name,
      title: row.title,
      samples: Object.fromEntries(labels.map((label, at) => [label, runner.samplesOf(row.name)[at]])),
    })),
    table: lines.map(({ row, metric, values, ratio }) => ({ row, measure: metric.id, values, ratio })),
  }
}
