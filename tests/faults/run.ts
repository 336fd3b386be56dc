/**
 * One run: starts a cluster and clients, then injects one fault after another for FAULTS_SECONDS. Exits with status 0 if every guarantee
 * held.
 *
 * Handles setup and teardown. `faults.long.test.ts` starts it as the first process in private namespaces.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { Prng } from '../sim/prng.ts'
import { Cluster } from './cluster.ts'
import { judgeKeys } from './judgement.ts'
import { Ledger } from './ledger.ts'
import { Refreshers } from './lifetimes.ts'
import { Report } from './report.ts'
import { playRound, untilAllWrite } from './round.ts'
import { Transfers } from './transfers.ts'
import type { Workload } from './workload.ts'

const SECONDS = Number(process.env['FAULTS_SECONDS'])
const SEED = Number(process.env['TEST_SEED'])
/** A folder for everything that the members said. */
const KEEP = process.env['FAULTS_KEEP']
const FIVE_MEMBERS_CHANCE = 0.2
/** With few, whoever was away for a moment needs a snapshot; 10,000 is the default. */
const SNAPSHOT_COUNTS = [50, 10_000]
/** The first start compiles everything, and nobody judges it. */
const START_MS_MAX = 400_000
const LINES_SHOWN = 40

/** How long this process had to wait for a processor: members had to, too, and their leaders lose office after a second. */
const lateness = monitorEventLoopDelay()
lateness.enable()
const prng = new Prng(SEED)
const ledger = new Ledger()
const report = new Report()
const loads: Workload[] = []
const size = prng.chance(FIVE_MEMBERS_CHANCE) ? 5 : 3
const snapshotCount = prng.pick(SNAPSHOT_COUNTS)
console.log(`${size} members that keep ${snapshotCount} entries for those that fall behind`)
const cluster = await Cluster.start(size, ['--snapshot-count', String(snapshotCount)])
try {
  await untilAllWrite(cluster, START_MS_MAX)
  const refreshers = new Refreshers(cluster.urls, prng.fork(), ledger)
  const transfers = new Transfers(cluster.urls, prng.fork(), ledger)
  const endMs = performance.now() + SECONDS * 1000
  while (performance.now() < endMs && ledger.problems.length === 0) {
    const { round, load } = await playRound(cluster, `/r${loads.length + 1}`, prng, ledger)
    report.add(round)
    loads.push(load)
  }
  await refreshers.stop()
  await transfers.stop()
  for (const load of loads) await judgeKeys(load, cluster.urls, ledger)
  await cluster.untilEqual()
  console.log(report.text())
  console.log(`${refreshers.refreshes} refreshes, ${refreshers.lapses} keys lapsed without any`)
  console.log(`${transfers.made} transfers by transactions`)
  console.log(`the machine let this process wait for up to ${(lateness.max / 1e9).toFixed(1)} s`)
} catch (error) {
  ledger.problem(error instanceof Error ? `${error.stack}\n${error.cause ?? ''}` : String(error))
}
for (const { name, said } of cluster.members) {
  if (KEEP !== undefined) writeFileSync(join(KEEP, `${SEED}-${name}.log`), said)
  if (ledger.problems.length === 0) continue
  console.log(`--- the last that ${name} said:\n${said.split('\n').slice(-LINES_SHOWN).join('\n')}`)
}
// Everything else in these namespaces ends with this process.
process.exit(ledger.problems.length === 0 ? 0 : 1)
