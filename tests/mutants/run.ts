/**
 * `npm run mutants`: injects bugs one at a time, and reports which checker or test detects each.
 *
 * Parses the options, selects the bugs, distributes them across cores and prints the report. `bugs.ts` lists the bugs, `hunt.ts` runs the
 * detection, and `table.ts` writes the table.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import type { Bug } from './bug.ts'
import { BUGS } from './bugs.ts'
import { Copy, groupsOf, ROOT } from './copy.ts'
import { checkTypes, type Found, huntAlone, huntByTest, huntTogether } from './hunt.ts'
import { PAGE, readTable, type Sight, writeTable } from './table.ts'

const USAGE = `npm run mutants -- [options]

Puts bugs into a copy of the sources, one at a time, and says who sees each.

  --only TEXT   only bugs whose name contains it; may be repeated
  --hidden      only bugs that the simulator should see and does not, if the table is right
  --seeds N     how many seeds the simulator may take for each (2000)
  --workers N   how many to look for at the same time (one for each core)
  --report      print what the simulator says of each failed run
  --write       write the table in ${PAGE}`

/** Most bugs show in so many seeds. The others are looked for together. */
const ALONE_SEEDS = 10

const { values: options } = parseArgs({
  options: {
    only: { type: 'string', multiple: true },
    hidden: { type: 'boolean', default: false },
    seeds: { type: 'string', default: '2000' },
    workers: { type: 'string', default: String(availableParallelism()) },
    report: { type: 'boolean', default: false },
    write: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
})

function chosen(sights: ReadonlyMap<string, Sight>): readonly Bug[] {
  const { only, hidden } = options
  const isHidden = ({ name, test }: Bug): boolean => {
    const sight = sights.get(name)
    return test === undefined && (sight?.by === undefined || sight.seeds === undefined)
  }
  const isNamed = ({ name }: Bug): boolean => only?.some((text) => name.includes(text)) ?? true
  return BUGS.filter((bug) => isNamed(bug) && (!hidden || isHidden(bug)))
}

function tell({ bug, by, seeds, report }: Found): void {
  const after = seeds === undefined ? '' : ` after ${seeds} seeds`
  console.log(`${by === undefined ? 'UNSEEN' : 'seen'}: ${bug.name}: ${by ?? 'nobody'}${after}`)
  if (options.report && report !== undefined) console.log(report)
}

/** Does the jobs, as many at a time as there are workers, each in a copy of its own. */
async function share<Item>(items: readonly Item[], job: (copy: Copy, item: Item) => Promise<void>): Promise<void> {
  const queue = [...items]
  const work = async (): Promise<void> => {
    const copy = new Copy()
    for (let item = queue.shift(); item !== undefined; item = queue.shift()) await job(copy, item)
    copy.remove()
  }
  await Promise.all(Array.from({ length: Math.min(Number(options.workers), items.length) }, work))
}

async function main(): Promise<void> {
  const sights = readTable(readFileSync(join(ROOT, PAGE), 'utf8'))
  const bugs = chosen(sights)
  if (bugs.length === 0) throw new Error('no bug has such a name: they stand in tests/mutants/')
  const seedsMax = Number(options.seeds)
  const results: Found[] = []
  const note = (found: Found): void => {
    results.push(found)
    tell(found)
    sights.set(found.bug.name, found)
    if (options.write) writeFileSync(join(ROOT, PAGE), writeTable(readFileSync(join(ROOT, PAGE), 'utf8'), BUGS, sights))
  }
  await checkTypes(bugs)
  const hidden: Bug[] = []
  const unseen: Found[] = []
  await share(bugs, async (copy, bug) => {
    const found = await huntFirst(copy, bug, seedsMax)
    if (found.by !== undefined || bug.test !== undefined) note(found)
    else if (seedsMax > ALONE_SEEDS) hidden.push(bug)
    else unseen.push(found)
  })
  await share(groupsOf(hidden), (copy, group) => {
    const hear = (found: Found): void => void (found.by === undefined ? unseen.push(found) : note(found))
    return huntTogether(copy, group, ALONE_SEEDS + 1, seedsMax, hear)
  })
  await share(unseen, async (copy, found) => note(await askTest(copy, found)))
  summarize(results)
}

/** The quick part of a hunt: a test, the seed that its row names, or the first few seeds. */
async function huntFirst(copy: Copy, bug: Bug, seedsMax: number): Promise<Found> {
  if (bug.test !== undefined) return huntByTest(copy, bug, bug.test)
  if (bug.regression !== undefined) {
    const { seed } = bug.regression
    const found = await huntAlone(copy, bug, seed, seed)
    if (found.by !== undefined) return found
    console.error(
      `STALE: seed ${seed} no longer shows "${bug.name}". Look for a new seed with --only, and put it into the bug's row`,
    )
    process.exitCode = 1
  }
  return huntAlone(copy, bug, 1, Math.min(ALONE_SEEDS, seedsMax))
}

/** The simulator did not see it. A test may. */
async function askTest(copy: Copy, found: Found): Promise<Found> {
  const { bug, seeds } = found
  if (bug.seenToo === undefined) return found
  const { by } = await huntByTest(copy, bug, bug.seenToo)
  return by === undefined ? found : { bug, by: `${by}, not the simulator in ${seeds} seeds`, seeds: undefined }
}

function summarize(results: readonly Found[]): void {
  const seen = results.filter(({ by }) => by !== undefined)
  const bySeeds = seen.filter(({ seeds }) => seeds !== undefined).length
  const unseen = results.length - seen.length
  console.log(
    `${results.length} bugs: ${bySeeds} seen by the simulator, ${seen.length - bySeeds} by tests, ${unseen} by nobody`,
  )
  if (unseen > 0) process.exitCode = 1
}

if (options.help) {
  console.log(USAGE)
} else {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => process.exit(130))
  // A test that is killed cannot delete its temporary files. Tests use this folder only if its path is short.
  const temporary = mkdtempSync(join(tmpdir(), 'mutants-'))
  process.env['TMPDIR'] = temporary
  process.on('exit', () => rmSync(temporary, { recursive: true, force: true, maxRetries: 3 }))
  await main()
}
