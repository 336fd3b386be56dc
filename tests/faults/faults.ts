/**
 * The named faults from which a run picks at random.
 *
 * Defines how each fault starts. `Cluster.heal` ends all of them.
 */
import { setTimeout as wait } from 'node:timers/promises'
import type { Prng } from '../sim/prng.ts'
import type { Cluster } from './cluster.ts'
import type { Member } from './member.ts'

export interface Fault {
  readonly kind: string
  /** Whether a majority is well and connected all the while, so that writes have to go on. */
  readonly leavesMajority: boolean
  begin(cluster: Cluster, prng: Prng): void | Promise<void>
}

const SLOW_MS_MAX = 120
const LOSS_MAX = 0.25
const CLOCK_SECONDS_MAX = 6 * 3600
/** A member that gets a tenth of a processor, for some seconds. */
const STARVED = { times: 25, stoppedMs: 180, runningMs: 20 }
const FLICKERS = 8
const FLICKER_MS_MAX = 600

export const FAULTS: readonly Fault[] = [
  { kind: 'kill -9 of one', leavesMajority: true, begin: ({ members }, prng) => prng.pick(members).kill() },
  { kind: 'kill -9 of the leader', leavesMajority: true, begin: async (cluster) => (await cluster.leader()).kill() },
  {
    kind: 'kill -9 of all',
    leavesMajority: false,
    begin: async ({ members }) => {
      await Promise.all(members.map((member) => member.kill()))
    },
  },
  { kind: 'SIGSTOP of one', leavesMajority: true, begin: ({ members }, prng) => prng.pick(members).freeze() },
  { kind: 'SIGSTOP of the leader', leavesMajority: true, begin: async (cluster) => (await cluster.leader()).freeze() },
  {
    kind: 'SIGSTOP of all but one',
    leavesMajority: false,
    begin: ({ members }, prng) => {
      const left = prng.pick(members)
      for (const member of members) if (member !== left) member.freeze()
    },
  },
  {
    kind: 'little processor time',
    leavesMajority: false,
    begin: async ({ members }) => {
      for (let n = 0; n < STARVED.times; n++) {
        for (const member of members) member.freeze()
        await wait(STARVED.stoppedMs)
        for (const member of members) member.thaw()
        await wait(STARVED.runningMs)
      }
    },
  },
  {
    kind: 'one isolated',
    leavesMajority: true,
    begin: (cluster, prng) => isolate(cluster, prng.pick(cluster.members)),
  },
  {
    kind: 'the leader isolated',
    leavesMajority: true,
    begin: async (cluster) => isolate(cluster, await cluster.leader()),
  },
  { kind: 'all isolated', leavesMajority: false, begin: ({ network }) => network.set(() => ({ isCut: true })) },
  {
    kind: 'halves',
    leavesMajority: true,
    begin: ({ members, network }, prng) => {
      const few = shuffled(members, prng).slice(0, Math.floor(members.length / 2))
      const isFew = members.map((member) => few.includes(member))
      network.set((from, to) => ({ isCut: isFew[from] !== isFew[to] }))
    },
  },
  {
    kind: 'a bridge',
    leavesMajority: true,
    begin: ({ members, network }, prng) => {
      const [bridge, ...rest] = shuffled(members, prng).map(({ number }) => number)
      const left = rest.slice(0, rest.length / 2)
      network.set((from, to) => {
        return { isCut: from !== bridge && to !== bridge && left.includes(from) !== left.includes(to) }
      })
    },
  },
  {
    kind: 'one is not heard',
    leavesMajority: true,
    begin: async (cluster, prng) => {
      const { number } = await oneOrLeader(cluster, prng)
      cluster.network.set((from) => ({ isCut: from === number }))
    },
  },
  {
    kind: 'one hears nobody',
    leavesMajority: true,
    begin: async (cluster, prng) => {
      const { number } = await oneOrLeader(cluster, prng)
      cluster.network.set((_, to) => ({ isCut: to === number }))
    },
  },
  {
    kind: 'wires that come and go',
    leavesMajority: false,
    begin: async ({ network }, prng) => {
      for (let n = 0; n < FLICKERS; n++) {
        network.set(() => ({ isCut: prng.chance(0.5) }))
        await wait(prng.between(0, FLICKER_MS_MAX))
      }
    },
  },
  {
    kind: 'delay',
    leavesMajority: true,
    begin: ({ network }, prng) => {
      const delayMs = prng.between(5, SLOW_MS_MAX)
      network.set(() => ({ delayMs }))
    },
  },
  {
    kind: 'loss',
    leavesMajority: false,
    begin: ({ network }, prng) => {
      const loss = prng.between(0.01, LOSS_MAX)
      network.set(() => ({ loss, delayMs: 2 }))
    },
  },
  {
    kind: 'a full disk',
    leavesMajority: true,
    begin: async (cluster, prng) => (await oneOrLeader(cluster, prng)).fillDisk(),
  },
  {
    kind: 'full disks',
    leavesMajority: false,
    begin: ({ members }) => {
      for (const member of members) member.fillDisk()
    },
  },
  {
    kind: 'the clock of one jumps',
    leavesMajority: true,
    begin: async (cluster, prng) => (await oneOrLeader(cluster, prng)).setClock(jump(prng)),
  },
  {
    kind: 'all clocks jump',
    leavesMajority: true,
    begin: ({ members }, prng) => {
      for (const member of members) member.setClock(jump(prng))
    },
  },
]

function isolate({ network }: Cluster, { number }: Member): void {
  network.set((from, to) => ({ isCut: from === number || to === number }))
}

/** Followers have more company than leaders, and less happens when one fails. */
function oneOrLeader(cluster: Cluster, prng: Prng): Member | Promise<Member> {
  return prng.chance(0.5) ? cluster.leader() : prng.pick(cluster.members)
}

/** Seconds, up to a minute or up to hours, ahead or back. */
function jump(prng: Prng): number {
  return Math.round(prng.between(-1, 1) * (prng.chance(0.5) ? 60 : CLOCK_SECONDS_MAX))
}

function shuffled<T>(list: readonly T[], prng: Prng): readonly T[] {
  return list
    .map((one) => ({ one, at: prng.float() }))
    .sort((a, b) => a.at - b.at)
    .map(({ one }) => one)
}
