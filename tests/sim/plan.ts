/**
 * The fault plan, which sets how severe a run is.
 *
 * The probability of each fault is drawn first for every seed, so that runs differ in the kinds of faults and not only in their order. A
 * cluster is designed to survive every one of these faults. `faults.ts` injects them.
 */
import type { ClientOdds } from './clients.ts'
import type { NetworkOdds } from './network.ts'
import type { Sizes } from './operator.ts'
import type { Prng } from './prng.ts'
import type { SnapshotOdds } from './snapshot-carrier.ts'
import type { WatcherOdds } from './watchers.ts'
import { type DiskSpeed, FAST_DISK, type Moment } from './world.ts'

/** Mean time between faults of each kind, milliseconds; 0 for never. */
export interface FaultRates {
  readonly crashOne: number
  readonly crashLeader: number
  readonly crashAll: number
  readonly pause: number
  readonly cutOneWay: number
  readonly isolate: number
  readonly split: number
  readonly wallJump: number
  readonly slowDisk: number
  readonly hungDisk: number
  /** A disk that refuses writes ends its process. */
  readonly fullDisk: number
  /** A bit of a member's data changes while it is down: it has to stay down. Once in a run, and of one member. */
  readonly damage: number
  /** An orderly end. */
  readonly stop: number
  readonly handOver: number
  /** One member stands between two groups that cannot hear each other. */
  readonly bridge: number
  /** A member is added or removed. */
  readonly change: number
}

export type Fault = keyof FaultRates

/** Everything that a seed draws before its run begins. */
export interface Plan {
  readonly members: number
  /** The run is all about leaders that come and go: most bugs of a core need two elections in a row, and a member that forgets between. */
  readonly isHasty: boolean
  /** Between which sizes the cluster is kept where its members change. */
  readonly sizes: Sizes
  readonly faultMs: number
  readonly rates: FaultRates
  /** How long a fault lasts, on average. */
  readonly lastsMs: number
  readonly network: NetworkOdds
  /** How long disks take as a rule. Where it is long, most crashes come between a turn and its rows. */
  readonly disk: DiskSpeed
  readonly snapshots: SnapshotOdds
  readonly clients: number
  readonly client: ClientOdds
  readonly watchers: number
  readonly watcher: WatcherOdds
  readonly digestEvery: number
  /** How often a fault comes at the worst moment: right after something that others count on. */
  readonly moments: Readonly<Record<Moment, number>>
  /** How often changes of the members come in pairs. */
  readonly changesInPairs: number
  /** Clients that only read, and stay with a leader that may be none any more. */
  readonly readers: number
  /** Whoever starts again does so with other bounds than before. */
  readonly changesSettings: boolean
  /** In the end a minority stays down: progress needs a majority only. */
  readonly minorityStaysDown: boolean
}

const NO_FAULTS: FaultRates = {
  crashOne: 0,
  crashLeader: 0,
  crashAll: 0,
  pause: 0,
  cutOneWay: 0,
  isolate: 0,
  split: 0,
  wallJump: 0,
  slowDisk: 0,
  hungDisk: 0,
  fullDisk: 0,
  damage: 0,
  stop: 0,
  handOver: 0,
  bridge: 0,
  change: 0,
}

/** Draws a plan for a cluster whose members stay the same. */
export function drawPlan(random: Prng): Plan {
  const plan = drawAnything(random)
  if (!random.chance(0.4)) return plan
  return {
    ...plan,
    isHasty: true,
    rates: {
      ...plan.rates,
      crashLeader: 80,
      crashAll: random.pick([0, 200]),
      handOver: random.pick([0, 100]),
      bridge: random.pick([0, 200]),
    },
    lastsMs: random.pick([20, 60]),
    network: {
      ...plan.network,
      delayMsMin: 0.1,
      delayMsMax: random.pick([3, 10, 20]),
      drop: 0,
      reorders: random.chance(0.7),
      survives: 1,
      dies: 1,
    },
    moments: {
      ...plan.moments,
      voted: random.pick([0.3, 0.8]),
      elected: random.pick([0.1, 0.5]),
      committed: random.pick([0, 0.1, 0.4]),
    },
  }
}

function drawAnything(random: Prng): Plan {
  const rates = { ...NO_FAULTS }
  for (const fault of Object.keys(rates) as Fault[]) {
    // Drawn by those below.
    if (fault === 'change') continue
    if (random.chance(0.35)) rates[fault] = random.pick([200, 600, 1500])
  }
  return {
    members: random.pick([3, 3, 3, 3, 4, 5, 5]),
    isHasty: false,
    sizes: { min: 3, max: 6 },
    faultMs: random.pick([1500, 2500, 4000]),
    rates,
    lastsMs: random.pick([20, 100, 300, 600]),
    network: drawNetwork(random),
    disk: random.pick([FAST_DISK, FAST_DISK, { msMin: 1, msMax: 15 }, { msMin: 10, msMax: 60 }]),
    snapshots: {
      damage: random.chance(0.2) ? 0.3 : 0,
      cutShort: random.chance(0.2) ? 0.3 : 0,
      stalls: random.pick([0, 0, 0.4]),
      repeats: random.pick([0, 0.9]),
      pieceMsMax: random.pick([1, 10, 60]),
    },
    clients: random.whole(2, 8),
    client: {
      thinkMs: random.pick([0.5, 5, 5, 40]),
      moves: random.pick([0, 0.1, 0.5]),
      reads: random.pick([0.1, 0.3, 0.6]),
      paddingMax: random.pick([0, 0, 200, 2000]),
      ttlMsMax: random.pick([60, 300, 1500]),
    },
    watchers: random.whole(0, 5),
    watcher: {
      moves: random.pick([0, 0.1, 0.4]),
      overflows: random.pick([0, 0.05]),
      slowMsMax: random.pick([0, 0, 50]),
    },
    digestEvery: random.pick([1, 4, 16]),
    moments: {
      voted: random.pick([0, 0, 0.3, 0.8]),
      acknowledged: random.pick([0, 0, 0.002, 0.02]),
      elected: random.pick([0, 0, 0.3, 0.7]),
      committed: random.pick([0, 0, 0.01, 0.05]),
      answered: random.pick([0, 0, 0.01, 0.05]),
      changed: random.pick([0, 0.2, 0.6]),
    },
    changesInPairs: random.pick([0, 0.5]),
    readers: random.pick([0, 1, 2]),
    changesSettings: random.chance(0.3),
    minorityStaysDown: random.chance(0.3),
  }
}

/** Draws whether the members of a plan's cluster change. */
export function drawChanges(plan: Plan, random: Prng): Plan {
  return { ...plan, rates: { ...plan.rates, change: random.chance(0.5) ? random.pick([100, 300, 800]) : 0 } }
}

/** The same for a cluster so small that one vote decides: 1 to 3 members, which always change. */
export function drawSmall(plan: Plan, random: Prng): Plan {
  const change = random.pick([100, 100, 300])
  const members = random.pick([1, 2, 2, 3])
  return { ...plan, members, sizes: { min: 1, max: 3 }, rates: { ...plan.rates, change } }
}

function drawNetwork(random: Prng): NetworkOdds {
  const delayMsMax = random.pick([0.8, 5, 40])
  return {
    delayMsMin: random.pick([0.05, delayMsMax / 2]),
    delayMsMax,
    drop: random.pick([0, 0, 0.01, 0.05, 0.2]),
    duplicate: random.pick([0, 0, 0.02, 0.2]),
    late: random.pick([0, 0, 0.01]),
    reorders: random.chance(0.4),
    tells: random.pick([0, 0.5, 1]),
    survives: random.pick([0, 0.5, 1]),
    dies: random.pick([0, 0.5, 1]),
  }
}
