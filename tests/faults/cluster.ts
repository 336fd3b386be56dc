/**
 * The members under test and the network between them.
 *
 * Starts the cluster, heals faults, finds the leader and compares digests. Faults and client workloads are in other files.
 */
import { request } from 'undici'
import { eventually } from '../support/eventually.ts'
import type { Ledger } from './ledger.ts'
import { Member } from './member.ts'
import { Network } from './network.ts'

const STATUS_MS_MAX = 1_000
/** Starting costs seconds of computing on a machine that has other work. */
const EQUAL_MS_MAX = 120_000

export class Cluster {
  readonly members: readonly Member[]
  readonly network: Network

  private constructor(members: readonly Member[], network: Network) {
    this.members = members
    this.network = network
  }

  static async start(size: number, options: readonly string[]): Promise<Cluster> {
    const network = await Network.lay(size)
    const members = Array.from({ length: size }, (_, number) => new Member(number, size, options))
    members[0]?.proveClock()
    for (const member of members) member.start()
    return new Cluster(members, network)
  }

  get urls(): readonly string[] {
    return this.members.map(({ url }) => url)
  }

  /** Ends everything that goes wrong, but for wall clocks: they may stay as they are. */
  heal(ledger: Ledger): void {
    this.network.heal()
    for (const member of this.members) {
      if (!member.isRunning && !member.hasEndedRightly) ledger.problem(`${member.name} ended by itself`)
      member.revive()
    }
  }

  /** Who says that it leads; the first member when nobody does. */
  async leader(): Promise<Member> {
    const states = await Promise.all(this.members.map((member) => statusOf(member, '/v2/stats/self').catch(() => ({}))))
    const at = states.findIndex((self) => 'state' in self && self.state === 'StateLeader')
    return this.members[Math.max(at, 0)] as Member
  }

  /** Waits until all members have the same tree and no alarm. Clients may go on writing slowly: one equal moment is enough. */
  async untilEqual(): Promise<void> {
    await eventually(
      'equal digests and no alarm on all members',
      async () => {
        const digests = await Promise.all(
          this.members.map((member) => statusOf(member, '/muster/v1/status?digest=true')),
        )
        const trees = digests.map((status) => `${status['storeIndex']} ${status['digest']}`)
        // Healing leaves clocks as they are, and members are right to warn of them.
        const clocksDiffer = this.members.some(({ isClockWrong }) => isClockWrong)
        const alarms = digests
          .flatMap((status) => status['alarms'] as readonly { readonly code: string }[])
          .filter(({ code }) => !(clocksDiffer && code === 'MUSTER_CLOCK_DIFFERS'))
        if (new Set(trees).size > 1 || alarms.length > 0) throw new Error(JSON.stringify([trees, alarms]))
        return true
      },
      EQUAL_MS_MAX,
    )
  }
}

async function statusOf(member: Member, path: string): Promise<Readonly<Record<string, unknown>>> {
  const { body } = await request(member.url + path, { signal: AbortSignal.timeout(STATUS_MS_MAX) })
  return (await body.json()) as Readonly<Record<string, unknown>>
}
