/**
 * Finds out whether a test or the simulator detects a bug, and how many seeds the simulator needs.
 *
 * Runs the processes, and confirms that the bug caused the failure: the same seed or test must pass without the bug. `bugs.ts` lists the
 * bugs, and `seeds.ts` runs the seeds.
 */
import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Bug } from './bug.ts'
import { Copy } from './copy.ts'
import type { SeedLine } from './seeds.ts'

/** What became of a hunt. */
export interface Found {
  readonly bug: Bug
  /** Who saw it; undefined: nobody. */
  readonly by: string | undefined
  /** The simulator only: after how many seeds, counted from 1 on. When nobody saw it, how many were run. */
  readonly seeds: number | undefined
  /** What the simulator said of the run that failed. */
  readonly report?: string | undefined
}

/**
 * A run that says nothing for so long has no end. A test may compute for 10 s without a word, and the machine may be crowded.
 * So do not lower the priority of a hunt: beside busy processes, it would get too little CPU for this limit and for the tests' timeouts.
 */
const SILENCE_MS_MAX = 120_000
const HEAP_MB_MAX = 1024
/** Of what a process said that ended too early. */
const REPORT_CHARS_MAX = 4000

interface Ended {
  readonly status: number | null
  readonly output: string
  readonly wasSilent: boolean
}

/** Runs a program of this Node.js in the copy until it ends, or says nothing for too long. */
function run(copy: Copy, args: readonly string[]): Promise<Ended> {
  // The table says which test sees a bug, which must not depend on the caller's seed.
  const env = { ...process.env, TEST_SEED: '1', TEST_SIZE: 'full' }
  // In a process group of its own, because a worker of vitest that hangs would outlive its parent.
  const child = spawn(process.execPath, args, {
    cwd: copy.folder,
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const kill = (): void => killGroup(child.pid)
  process.on('exit', kill)
  let output = ''
  let wasSilent = false
  const silence = setTimeout(() => {
    wasSilent = true
    kill()
  }, SILENCE_MS_MAX)
  const hear = (data: Buffer): void => {
    output += data
    silence.refresh()
  }
  child.stdout.on('data', hear)
  child.stderr.on('data', hear)
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('close', (status) => {
      process.off('exit', kill)
      clearTimeout(silence)
      resolve({ status, output, wasSilent })
    })
  })
}

function killGroup(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** Fails when the compiler sees one of the bugs: what does not compile proves nothing about tests. */
export async function checkTypes(bugs: readonly Bug[]): Promise<void> {
  const copy = new Copy()
  for (const [number, bug] of bugs.entries()) copy.plantBeside(bug, number)
  const config = {
    extends: './tsconfig.json',
    // What a bug no longer uses is no error here.
    compilerOptions: { noUnusedLocals: false, noUnusedParameters: false },
    include: ['src/raft', 'src/replica', 'src/store', 'src/disk', 'src/server'],
  }
  writeFileSync(join(copy.folder, 'bugs.json'), JSON.stringify(config))
  const { status, output } = await run(copy, [join('node_modules', 'typescript', 'bin', 'tsc'), '-p', 'bugs.json'])
  copy.remove()
  const named = output.replaceAll(/\.bug-(\d+)\.ts/g, (_, number: string) => `.ts with "${bugs[Number(number)]?.name}"`)
  if (status !== 0) throw new Error(`the compiler sees bugs that tests are to see:\n${named}`)
}

/** Runs seeds in the copy as it stands. Returns the line of the one that failed, if one did. */
async function runSeeds(copy: Copy, from: number, to: number): Promise<SeedLine | undefined> {
  for (let next = from; next <= to;) {
    const [line, cause] = await trySeeds(copy, next, to)
    if (cause === undefined) return line.by === undefined ? undefined : line
    // For ever busy, out of memory, or ended by an error that nobody could catch. On a crowded machine that may be chance, so it has to come twice.
    const [again, sameCause] = await trySeeds(copy, line.seed, line.seed)
    if (again.by !== undefined) return again
    if (sameCause !== undefined) return { ...line, by: `*${sameCause}*` }
    next = line.seed + 1
  }
  return undefined
}

/** @returns the line of the last seed, and why the process did not come to the end of it, if so. */
async function trySeeds(copy: Copy, from: number, to: number): Promise<readonly [SeedLine, string | undefined]> {
  const heap = `--max-old-space-size=${HEAP_MB_MAX}`
  const program = join('tests', 'mutants', 'seeds.ts')
  const { status, output, wasSilent } = await run(copy, [heap, program, String(from), String(to), ...copy.runs])
  const lines = output.split('\n').flatMap((line) => (line.startsWith('{"seed"') ? [JSON.parse(line) as SeedLine] : []))
  const last = lines.at(-1)
  if (last?.by !== undefined || last?.seed === to) return [last, undefined]
  if (!wasSilent && status === 1 && last === undefined) throw new Error(`the simulator does not load:\n${output}`)
  const line = { seed: (last?.seed ?? from - 1) + 1, report: output.slice(-REPORT_CHARS_MAX) }
  return [line, wasSilent ? 'no end' : 'end of the process']
}

/** Has the simulator look for `bug` alone in the seeds from `from` to `to`. */
export async function huntAlone(copy: Copy, bug: Bug, from: number, to: number): Promise<Found> {
  for (let next = from; next <= to;) {
    copy.plant([bug])
    const line = await runSeeds(copy, next, to)
    if (line === undefined) break
    if (await isWell(copy, line.seed)) return { bug, by: line.by, seeds: line.seed, report: line.report }
    next = line.seed + 1
  }
  return { bug, by: undefined, seeds: to }
}

/**
 * Has the simulator look for several bugs at once, which can be planted together: what hides for hundreds of seeds would otherwise cost
 * them once for each. When a seed fails, halves are planted until each bug is known that shows in it alone.
 */
export async function huntTogether(
  copy: Copy,
  bugs: readonly Bug[],
  from: number,
  to: number,
  tell: (found: Found) => void,
): Promise<void> {
  let left = bugs
  let next = from
  while (left.length > 0) {
    copy.plant(left)
    const line = next > to ? undefined : await runSeeds(copy, next, to)
    if (line === undefined) {
      for (const bug of left) tell({ bug, by: undefined, seeds: to })
      return
    }
    const { seed } = line
    next = seed + 1
    if (!(await isWell(copy, seed))) continue
    const seen = await culprits(copy, left, seed)
    for (const found of seen) tell(found)
    left = left.filter((bug) => !seen.some((found) => found.bug === bug))
    if (seen.length > 0) continue
    // Only together do they fail, and would do so again and again.
    for (const half of halvesOf(left)) await huntTogether(copy, half, next, to, tell)
    return
  }
}

/** Those of `bugs`, which fail together in `seed`, that show in it alone. */
async function culprits(copy: Copy, bugs: readonly Bug[], seed: number): Promise<readonly Found[]> {
  const seen: Found[] = []
  for (const half of halvesOf(bugs)) {
    copy.plant(half)
    const line = await runSeeds(copy, seed, seed)
    const [bug] = half
    if (line === undefined || bug === undefined) continue
    if (half.length > 1) seen.push(...(await culprits(copy, half, seed)))
    else seen.push({ bug, by: line.by, seeds: seed, report: line.report })
  }
  return seen
}

/** One bug is a half of its own. */
function halvesOf(bugs: readonly Bug[]): readonly (readonly Bug[])[] {
  const middle = Math.ceil(bugs.length / 2)
  return [bugs.slice(0, middle), bugs.slice(middle)].filter((half) => half.length > 0)
}

/** Whether seeds go well without a bug, as far as is known. */
const wellness = new Map<string, boolean>()

/** Whether a seed goes well without a bug. One that does not proves nothing, and has to be mended before anything else. */
async function isWell(copy: Copy, seed: number): Promise<boolean> {
  const key = `${seed} ${copy.runs}`
  const known = wellness.get(key)
  if (known !== undefined) return known
  copy.heal()
  const line = await runSeeds(copy, seed, seed)
  if (line !== undefined) fails(`seed ${seed}`, line.report ?? line.by ?? '')
  wellness.set(key, line === undefined)
  return line === undefined
}

function fails(what: string, report: string): void {
  console.error(`${what} fails without a bug too: mend that first\n${report}`)
  process.exitCode = 1
}

/** Tests that are known to pass in the healthy copy. */
const passing = new Set<string>()

/** Runs a test in the copy as it stands. As with seeds, a run that is killed may be chance, so that has to come twice. */
async function runTest(copy: Copy, test: string): Promise<Ended> {
  const vitest = [join('node_modules', 'vitest', 'vitest.mjs'), 'run', '--no-cache', '--bail=1', test]
  const first = await run(copy, vitest)
  return first.status === null ? run(copy, vitest) : first
}

/** Has the test look that the bug names. */
export async function huntByTest(copy: Copy, bug: Bug, test: string): Promise<Found> {
  if (!passing.has(test)) {
    copy.heal()
    const { status, output, wasSilent } = await runTest(copy, test)
    if (status !== 0) {
      fails(test, wasSilent ? `${output}\nIt was killed after ${SILENCE_MS_MAX / 1000} s without output.` : output)
      return { bug, by: undefined, seeds: undefined }
    }
    passing.add(test)
  }
  copy.plant([bug])
  const { status, wasSilent } = await runTest(copy, test)
  if (status === 0) return { bug, by: undefined, seeds: undefined }
  return { bug, by: `\`${test}\`${wasSilent ? ', which does not end' : ''}`, seeds: undefined }
}
