/**
 * Minimal members with only a key tree and a peer port, which compare their data with each other.
 *
 * Controls which member leads and what each applies, and can make a peer port respond incorrectly. Contains no assertions.
 */
import { onTestFinished } from 'vitest'
import type { ComparisonHandlers } from '../../src/peer/comparison.ts'
import type { RaftStatus } from '../../src/raft/raft.ts'
import { type MemberId, memberId } from '../../src/raft/types.ts'
import { Alarms } from '../../src/replica/health/alarms.ts'
import { ConsistencyCheck } from '../../src/server/health/consistency-check.ts'
import type { Command } from '../../src/store/commands/command.ts'
import { realClock, TestMember } from './peer-members.ts'
import { StoreRig, WALL_MS } from './store-rig.ts'

const PACE = { pollIntervalMs: 10, intervalMs: 20, afterJoinIntervalMs: 10, timeoutMs: 1000 }

export interface ComparedOptions {
  /** Answers in place of the member. Null: it is of a release that knows nothing of comparisons. */
  readonly port?: ComparisonHandlers | null
}

export class ComparedTree {
  readonly id: MemberId
  readonly peer: TestMember
  readonly rig = new StoreRig()
  readonly alarms: Alarms
  readonly comparisons: ConsistencyCheck
  leads = false
  others: readonly ComparedTree[] = []

  constructor(id: string, { port }: ComparedOptions = {}) {
    this.id = memberId(id)
    const own: ComparisonHandlers = {
      digestAt: (index, signal) => this.comparisons.digestAt(index, signal),
      onComparisonResult: (verdict) => this.comparisons.onComparisonResult(verdict),
    }
    this.peer = new TestMember({ id, ...(port === null ? {} : { comparisons: port ?? own }) })
    this.alarms = new Alarms(this.peer.log)
    this.rig.clockMs = WALL_MS
    const { store } = this.rig
    const view = (): object => ({ role: this.leads ? 'leader' : 'follower' })
    const voters = (): MemberId[] => [this.id, ...this.others.map((other) => other.id)]
    const progress = (): object[] =>
      this.others.map((other) => ({ id: other.id, state: 'replicate', recentActive: true }))
    this.comparisons = new ConsistencyCheck({
      replica: {
        id: this.id,
        store,
        alarms: this.alarms,
        get roleView() {
          return view() as never
        },
        status: () => ({ lastIndex: store.appliedIndex, progress: progress() }) as unknown as RaftStatus,
        members: {
          get membership() {
            return { voters: voters(), learners: [] }
          },
          remotes: () => new Map(this.others.map((other) => [other.id, [other.peer.url]])),
        },
      },
      ...{ transport: this.peer.transport, identity: this.peer.identity, tls: undefined },
      ...{ clock: realClock, log: this.peer.log, schedule: PACE },
    })
  }

  /** What comparisons led by this member came to, the latest last: members with equal data together. */
  get verdicts(): readonly string[] {
    return this.peer.log
      .matching('debug', 'compared the data')
      .map(({ fields }) => (fields.groups as string[][]).map((group) => group.join('')).join(' '))
  }

  get alarm(): string | undefined {
    return this.alarms.list()[0]?.text
  }
}

/** Starts members named by their ids; the first one leads. All know each other's names: m and the id. */
export async function comparedTrees(
  options: Readonly<Record<string, ComparedOptions>>,
): Promise<readonly ComparedTree[]> {
  const trees = Object.entries(options).map(([id, its]) => new ComparedTree(id, its))
  onTestFinished(async () => {
    for (const { comparisons } of trees) comparisons.stop()
    await Promise.all(trees.map(({ peer }) => peer.close()))
  })
  for (const tree of trees) {
    await tree.peer.listen()
    tree.others = trees.filter((other) => other !== tree)
  }
  for (const { id } of trees) {
    applyAll(trees, { kind: 'putMember', id, peerUrls: ['http://p'], name: `m${id}`, clientUrls: undefined })
  }
  for (const tree of trees) tree.comparisons.start()
  const [first] = trees
  if (first !== undefined) first.leads = true
  return trees
}

export function applyAll(trees: readonly ComparedTree[], command: Command | undefined): void {
  for (const { rig } of trees) rig.apply(command)
}
