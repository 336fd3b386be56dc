/**
 * `node bench/breakdown.ts [ROW…]`: where the time of the whole machine goes under each row of requests and watchers, as a Markdown table.
 *
 * V8's profiler (`profile.ts`) sees one thread. This sees all members, their other threads, the kernel and wrk. It needs Linux, `perf`, and
 * the right to sample every core.
 */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Cluster } from './cluster.ts'
import { contender, isInstalled } from './contenders.ts'
import { FULL_EFFORT } from './options.ts'
import { requestJobs } from './rows/requests.ts'
import { watchJob } from './rows/watch.ts'
import { Workspace } from './workspace.ts'

/** Sampling begins when the keys are written and the warm-up is over, and ends before the load does. */
const EFFORT = { ...FULL_EFFORT, warmUpSeconds: 2, seconds: 7 }
const SAMPLING_FROM_MS = 4500
const SAMPLING_SECONDS = 4
const REPORT_BYTES_MAX = 64 * 1024 * 1024

/** The first that matches a sample's thread and binary gets it. */
const PARTS: readonly (readonly [title: string, pattern: RegExp])[] = [
  ['main threads: kernel', /MainThread.*kernel/],
  ['main threads: JavaScript', /MainThread.*(JIT|perf-\d+\.map)/],
  ['main threads: V8 and Node.js', /MainThread/],
  ['collector and compiler threads', /V8Worker/],
  ['LevelDB and syncs', /libuv-worker|kworker/],
  ['clients', /^\s*(wrk|watchers)/],
  ['idle', /swapper/],
  ['other', /./],
]

const wanted = process.argv.slice(2)
const jobs = [...requestJobs, watchJob]
const names = jobs.map(({ rows }) => rows[0]?.name ?? '')
if (!isInstalled('perf') || !isInstalled('wrk') || wanted.some((name) => !names.includes(name))) {
  process.stderr.write(`node bench/breakdown.ts [ROW…] needs perf and wrk on the PATH. Rows: ${names.join(', ')}\n`)
  process.exit(2)
}
const workspace = new Workspace()
const file = join(workspace.folder('perf'), 'samples')
const cluster = await Cluster.start(contender('muster'), workspace)
printRow(['row', ...PARTS.map(([title]) => title)])
printRow(['---', ...PARTS.map(() => '---:')])
for (const [at, job] of jobs.entries()) {
  const name = names[at] ?? ''
  if (wanted.length > 0 && !wanted.includes(name)) continue
  await Promise.all([job.run({ cluster, workspace, effort: EFFORT, wanted: new Set([name]) }), record()])
  const samples = (await perf('script', '-i', file, '-F', 'comm,ip,dso')).trimEnd().split('\n')
  const byPart = Map.groupBy(samples, (sample) => PARTS.find(([, pattern]) => pattern.test(sample)))
  printRow([name, ...PARTS.map((part) => ((100 * (byPart.get(part)?.length ?? 0)) / samples.length).toFixed(0))])
}
await cluster.stop()
process.exit(0)

async function record(): Promise<void> {
  await sleep(SAMPLING_FROM_MS)
  await perf('record', '-a', '-N', '-e', 'cpu-clock', '-F', '999', '-o', file, 'sleep', `${SAMPLING_SECONDS}`)
}

async function perf(...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)('perf', args, { maxBuffer: REPORT_BYTES_MAX })).stdout
}

function printRow(cells: readonly string[]): void {
  process.stdout.write(`| ${cells.join(' | ')} |\n`)
}
