/**
 * One round of a run: creates new keys, starts clients, injects one or two faults, heals the cluster and checks the results.
 *
 * Defines the order of these steps and the time limits for progress.
 */
import { setImmediate, setTimeout as wait } from 'node:timers/promises'
import type { Prng } from '../sim/prng.ts'
import { eventually } from '../support/eventually.ts'
import { ask } from './ask.ts'
import type { Cluster } from './cluster.ts'
import { FAULTS, type Fault } from './faults.ts'
import { HoppingWatcher } from './hopping-watcher.ts'
import { judgeKeys, judgeWatchers } from './judgement.ts'
import type { Ledger } from './ledger.ts'
import { untilGone } from './lifetimes.ts'
import { PlainReads } from './plain-reads.ts'
import type { Round } from './report.ts'
import { Workload, WRITERS } from './workload.ts'

/**
 * Writes go on within this time: at every member after the healing, at some member while a fault leaves a majority. Some seconds are enough
 * where nothing else computes; on a busy machine starting a member alone takes half a minute.
 */
const PROGRESS_MS_MAX = 180_000
/** Operations before a fault, and after its healing. */
const BUSY = 50
const GONE_MS_MAX = 120_000
/** A fault that lasts longer, and leaves a majority, is healed only when clients were able to write in spite of it. */
const PATIENCE_MS = 2_000
/** How long faults last at most; how likely each is. */
const HOLDS = [0, 0, 3_000, 3_000, 10_000, 20_000]

/** Those whose names hold this word; all without it. To look closer at one. */
const CHOSEN = FAULTS.filter(({ kind }) => kind.includes(process.env['FAULTS_ONLY'] ?? ''))

/** Plays it, and returns what it was made of and the load, whose keys stay. What was wrong is in the ledger. */
export async function playRound(
  cluster: Cluster,
  directory: string,
  prng: Prng,
  ledger: Ledger,
): Promise<{ readonly round: Round; readonly load: Workload }> {
  const { members, urls } = cluster
  const watchers = [0, 1].map(() => new HoppingWatcher(urls, directory, ledger.answeredIndex + 1, prng.fork()))
  const load = new Workload(urls, directory, prng.fork(), ledger)
  const reads = new PlainReads(members, [...load.histories.keys()], prng.fork(), ledger)
  const passing = [1, 4].map((ttl) => untilGone(`/passing${directory}-${ttl}`, ttl, urls, prng.fork(), ledger))
  await untilBusy(load)

  const faults = Array.from({ length: prng.chance(0.3) ? 2 : 1 }, () => prng.pick(CHOSEN))
  const holds = faults.map(() => prng.between(0, prng.pick(HOLDS)))
  console.log(
    `${directory}: ${faults.map(({ kind }, at) => `${kind} for ${holds[at]?.toFixed(0)} ms`).join(', then ')}`,
  )
  ledger.takeLongestPauseMs()
  for (const [at, fault] of faults.entries()) {
    await fault.begin(cluster, prng)
    await wait(holds[at])
  }
  if (leavesMajority(faults) && (holds[0] ?? 0) > PATIENCE_MS) await untilWritten(ledger)
  const pauseMs = ledger.takeLongestPauseMs()
  cluster.heal(ledger)
  const healedMs = performance.now()
  await untilAllWrite(cluster)
  const allWriteMs = performance.now() - healedMs
  const pauseAfterMs = ledger.takeLongestPauseMs()
  await untilBusy(load)

  await load.stop()
  await reads.stop()
  await judgeKeys(load, urls, ledger)
  await judgeWatchers(watchers, directory, urls, ledger)
  await eventually('keys that nobody refreshes to go', () => isSettled(passing), GONE_MS_MAX)
  await cluster.untilEqual()
  const events = watchers.reduce((sum, watcher) => sum + watcher.events.length, 0)
  const kinds = faults.map(({ kind }) => kind)
  const round = { kinds, ...load.counts, plainReads: reads.count, events, pauseMs, pauseAfterMs, allWriteMs }
  return { round, load }
}

/** Waits until every member has taken a write. */
export async function untilAllWrite({ urls }: Cluster, msMax = PROGRESS_MS_MAX): Promise<void> {
  const left = new Set(urls)
  await eventually(
    'every member to take a write',
    async () => {
      await Promise.all(
        [...left].map(async (url) => {
          const { fate } = await ask('PUT', url, '/progress', {}, { value: 'made' })
          if (fate.is === 'answered' && fate.body.errorCode === undefined) left.delete(url)
        }),
      )
      return left.size === 0
    },
    msMax,
  )
}

/** Two faults at once may leave none. */
function leavesMajority(faults: readonly Fault[]): boolean {
  return faults.length === 1 && faults.every((fault) => fault.leavesMajority)
}

/** Waits until a write was answered that began after this was called: each writer has one under way at most. */
async function untilWritten(ledger: Ledger): Promise<void> {
  const from = ledger.writes
  await eventually('a write while a majority is well', () => ledger.writes > from + WRITERS, PROGRESS_MS_MAX)
}

async function untilBusy({ counts }: Workload): Promise<void> {
  const from = counts.operations
  await eventually('clients to be busy', () => counts.operations > from + BUSY, PROGRESS_MS_MAX)
}

/** Whether all are done by now. */
async function isSettled(promises: readonly Promise<void>[]): Promise<boolean> {
  const notYet = setImmediate(false)
  return Promise.race([Promise.all(promises).then(() => true), notYet])
}
