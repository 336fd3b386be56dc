/**
 * `node bench/breakdown.ts [ROW…]`: prints a Markdown table of where the whole machine spends its CPU time during each request and watch
 * benchmark.
 *
 * V8's profiler (`profile.ts`) covers one thread. This script covers all members, their other threads, the kernel and wrk. It needs Linux,
 * `perf`, and permission to sample every core.
 */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { BenchCluster } from './cluster.ts'
import { isInstalled, resolveContender } from './contenders.ts'
import { FULL_WORKLOAD } from './options.ts'
import { requestJobs } from './rows/requests.ts'
import { watchJob } from './rows/watch.ts'
import { Workspace } from './workspace.ts'

/** Sampling begins when the keys are written and the warm-up is over, and ends before the load does. */
const WORKLOAD = { ...FULL_WORKLOAD, warmUpSeconds: 2, seconds: 7 }
const SAMPLING_FROM_MS = 4500
const SAMPLING_SECONDS = 4
const REPORT_BYTES_MAX = 64 * 1024 * 1024

/** A sample belongs to the first category whose pattern matches its thread and binary. */
const CATEGORIES: readonly (readonly [title: string, pattern: RegExp])[] = [
  ['main threads: kernel', /MainThread.*kernel/],
  ['main threads: JavaScript', /MainThread.*(JIT|perf-\d+\.map)/],
  ['main threads: V8 and Node.js', /MainThread/],
  ['collector and compiler threads', /V8Worker/],
  ['LevelDB and syncs', /libuv-worker|kworker/],
  ['clients', /^\s*(wrk|watchers)/],
  ['idle', /swapper/],
  ['other', /./],
]

const selectedRows = process.argv.slice(2)
const jobs = [...requestJobs, watchJob]
const names = jobs.map(({ rows }) => rows[0]?.name ?? '')
if (!isInstalled('perf') || !isInstalled('wrk') || selectedRows.some((name) => !names.includes(name))) {
  process.stderr.write(`node bench/breakdown.ts [ROW…] needs perf and wrk on the PATH. Rows: ${names.join(', ')}\n`)
  process.exit(2)
}
const workspace = new Workspace()
const file = join(workspace.createFolder('perf'), 'samples')
const cluster = await BenchCluster.start(resolveContender('muster'), workspace)
printRow(['row', ...CATEGORIES.map(([title]) => title)])
printRow(['---', ...CATEGORIES.map(() => '---:')])
for (const [at, job] of jobs.entries()) {
  const name = names[at] ?? ''
  if (selectedRows.length > 0 && !selectedRows.includes(name)) continue
  await Promise.all([
    job.run({ cluster, workspace, workload: WORKLOAD, selectedRows: new Set([name]) }),
    recordSamples(),
  ])
  const samples = (await perf('script', '-i', file, '-F', 'comm,ip,dso')).trimEnd().split('\n')
  const byCategory = Map.groupBy(samples, (sample) => CATEGORIES.find(([, pattern]) => pattern.test(sample)))
  printRow([
    name,
    ...CATEGORIES.map((category) => ((100 * (byCategory.get(category)?.length ?? 0)) / samples.length).toFixed(0)),
  ])
}
await cluster.stop()
process.exit(0)

async function recordSamples(): Promise<void> {
  await sleep(SAMPLING_FROM_MS)
  await perf('record', '-a', '-N', '-e', 'cpu-clock', '-F', '999', '-o', file, 'sleep', `${SAMPLING_SECONDS}`)
}

async function perf(...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)('perf', args, { maxBuffer: REPORT_BYTES_MAX })).stdout
}

function printRow(cells: readonly string[]): void {
  process.stdout.write(`| ${cells.join(' | ')} |\n`)
}
