/**
 * Runs one seed: draws a fault plan, runs a cluster under those faults, then heals it and checks that it makes progress.
 *
 * Also builds the report of a failed run.
 */

import { LEVEL_BASE, LEVEL_MAX } from '../../src/store/commands/feature-level.ts'
import { SimBanker } from './bankers.ts'
import { SimClient } from './clients.ts'
import { asFailure, report } from './failure.ts'
import { Nemesis } from './faults.ts'
import { returnLate } from './late-return.ts'
import { SimLogins } from './logins.ts'
import { drawChanges, drawPlan, drawSmall, type Plan } from './plan.ts'
import { Prng } from './prng.ts'
import { mustServe, mustSettle } from './progress.ts'
import { SimReader } from './readers.ts'
import { refoundLeader } from './refounding.ts'
import { startRenewer } from './renewer.ts'
import { drawSettings, ELECTION_MS } from './settings.ts'
import { SimWatcher } from './watchers.ts'
import { World } from './world.ts'

/** A change that was begun may wait for its deadline, and then be found made after all. */
const CHANGE_MS_MAX = 60 * ELECTION_MS

/** Share of the runs that go on with one member alone. */
const REFOUNDED = 0.1
/** Share of the others in which a member comes back to a cluster at rest. */
const RETURNS_LATE = 0.1

/** What a run did, to see that runs do something. */
export interface RunCounts {
  readonly acknowledged: number
  readonly applied: number
  readonly snapshots: number
  readonly expired: number
  readonly transfers: number
  readonly delivered: number
  readonly simulatedMs: number
  /** Members that joined or left. */
  readonly changes: number
  /** Requests that a member admitted after their login had been revoked. */
  readonly revokedRequests: number
}

interface RunReport extends RunCounts {
  readonly faults: Nemesis['counts']
}

/** Whether a run's members stay, change, or change in a cluster of 1 to 3. `revoking`: they change, and logins are issued and revoked. */
export type Membership = 'fixed' | 'changing' | 'small' | 'revoking'

export const NOTHING: RunCounts = {
  acknowledged: 0,
  applied: 0,
  snapshots: 0,
  expired: 0,
  transfers: 0,
  delivered: 0,
  simulatedMs: 0,
  changes: 0,
  revokedRequests: 0,
}

/**
 * Runs one seed. Throws an Error whose message begins with the line that replays it.
 *
 * @param membership 'fixed' for those that were found before members could change.
 */
export async function runSeed(seed: number, membership: Membership): Promise<RunReport> {
  const random = new Prng(seed)
  const fixed = drawPlan(random)
  const settings = drawSettings(random, fixed.isHasty)
  const draw = { fixed: () => fixed, changing: drawChanges, small: drawSmall, revoking: drawChanges }[membership]
  const plan = draw(fixed, random)
  const world = await World.create({ seed, members: plan.members, settings, digestEvery: plan.digestEvery })
  const rejected = (error: unknown): void => world.fail(error)
  process.on('unhandledRejection', rejected)
  try {
    const revokes = membership === 'revoking'
    return await runPlan(world, plan, {
      isUpgraded: revokes || seed % 2 === 0,
      renews: !revokes && seed % 4 === 0,
      revokes,
    })
  } catch (error) {
    const failure = asFailure(error)
    const replay = `SIM_SEED=${seed} SIM_MEMBERS=${membership} npx vitest run tests/sim/seeds.test.ts`
    world.trace.unshift(`plan: ${JSON.stringify(plan)}`, `settings: ${JSON.stringify(settings)}`)
    throw new Error(report(replay, failure, world.nowMs, world.trace), { cause: failure })
  } finally {
    process.off('unhandledRejection', rejected)
  }
}

interface Workload {
  /** The cluster gets transactions and authors at some moment of the run. */
  readonly isUpgraded: boolean
  /** Then it gets shared renewals too. */
  readonly renews: boolean
  readonly revokes: boolean
}

/** As a member does before it serves. */
function raiseToBase(world: World, untilMs: number): void {
  const running = world.members.filter(({ isUp, replica }) => isUp && replica !== undefined)
  if (world.nowMs >= untilMs || running.some(({ replica }) => replica.store.level >= LEVEL_BASE)) return
  for (const member of running) world.ask(member, { kind: 'raiseLevel', to: LEVEL_BASE })
  world.timeline.in(200, () => raiseToBase(world, untilMs))
}

async function runPlan(world: World, plan: Plan, { isUpgraded, renews, revokes }: Workload): Promise<RunReport> {
  const clients = Array.from({ length: plan.clients }, (_, i) => new SimClient(world, `c${i + 1}`, plan.client))
  const bankers = isUpgraded ? [new SimBanker(world, plan.client), new SimBanker(world, plan.client)] : []
  const renewers = renews ? [startRenewer(world, plan.client)] : []
  const logins = revokes ? [new SimLogins(world, plan.client)] : []
  if (isUpgraded) {
    world.timeline.in(world.random.wait(plan.faultMs / 8), () => {
      world.agreedLevel = LEVEL_MAX
      raiseToBase(world, plan.faultMs)
    })
  }
  const watchers = Array.from({ length: plan.watchers }, (_, i) => new SimWatcher(world, `w${i + 1}`, plan.watcher))
  const readers = Array.from({ length: plan.readers }, () => new SimReader(world))
  const nemesis = new Nemesis(world, plan)
  await world.run(plan.faultMs)
  const well = nemesis.heal()
  // These wait for no answer. Where an append holds one entry, they can ask for more than any healthy cluster commits.
  for (const client of [...bankers, ...renewers, ...logins]) client.stop()
  await mustServe(world, well)
  for (const client of [...clients, ...readers]) client.stop()
  // Who was added joins, who was removed leaves, and who is told to stop has time to.
  const { operator } = nemesis
  if (operator !== undefined)
    await world.mustReach('the members did not settle', () => operator.isSettled, CHANGE_MS_MAX)
  await mustSettle(world, operator === undefined ? well : world.members, watchers)
  const applied = well[0]?.replica?.store.appliedIndex ?? 0
  if (world.random.chance(REFOUNDED)) await refoundLeader(world)
  else if (world.random.chance(RETURNS_LATE)) await returnLate(world)
  const { acknowledged, expiry, watches } = world.judge
  return {
    acknowledged: acknowledged.acknowledgedCount,
    applied,
    snapshots: world.snapshots.installedCount,
    expired: expiry.expiredCount,
    transfers: world.judge.transfers.madeCount,
    delivered: watches.deliveredCount,
    simulatedMs: world.nowMs,
    changes: world.changeCount,
    revokedRequests: world.judge.revocations.lateCount,
    faults: nemesis.counts,
  }
}
