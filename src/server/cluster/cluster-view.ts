/**
 * The whole cluster as one of its members sees it: it asks all others how they are, for whoever may ask only this one.
 *
 * Owns: rounds of questions. There is one at a time however many want to know, and what it found is shared for a moment. Also: what is told of
 * a member that does not answer, and the way of a hand-over to the leader. Leaves to others: what a member tells of itself (`member-report.ts`).
 */
import type { ClusterPort, LeaderTransferOutcome } from '../../http/muster/cluster-report.ts'
import { type PeerClient, PeerClients } from '../../peer/client.ts'
import type { PeerIdentity, PeerTls } from '../../peer/options.ts'
import type { PeerReport, ReportPort } from '../../peer/report.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import type { MemberId } from '../../raft/types.ts'
import type { Replica } from '../../replica/replica.ts'

/** What a round found is told for so long, milliseconds. */
const FRESH_MS = 900
/** A member that has not answered by then does not answer, milliseconds. */
const ANSWER_MS_MAX = 1_000
/** The same for a hand-over, which takes an election. */
const HAND_OVER_MS_MAX = 4_000
/** Connections to members are closed when nobody has looked for so long, milliseconds. */
const IDLE_MS = 10_000

export interface ClusterViewParts {
  readonly replica: Pick<Replica, 'id' | 'roleView'> & {
    readonly store: { readonly members: Pick<Replica['store']['members'], 'list'> }
    readonly members: Pick<Replica['members'], 'membership' | 'remotes'>
  }
  readonly own: ReportPort
  readonly transport: Pick<PeerTransport, 'status'>
  readonly identity: PeerIdentity
  readonly tls: PeerTls | undefined
  /** Milliseconds; other ones for tests. */
  readonly answerMsMax?: number
}

interface Round {
  readonly sinceMs: number
  readonly found: Promise<object>
  /** The peer connections when it began. */
  readonly connections: string
  /** Monotonic milliseconds; undefined while it goes on. */
  endedMs?: number
}

export class ClusterView implements ClusterPort {
  readonly #parts: ClusterViewParts
  readonly #peers: PeerClients
  /** The last report of each other member. */
  readonly #last = new Map<MemberId, { readonly report: PeerReport; readonly atMs: number }>()
  /** The latest to have begun. */
  #round: Round | undefined
  /** What those who wait for the next one want. */
  #next: { sinceMs: number; readonly found: Promise<object> } | undefined
  #idle: NodeJS.Timeout | undefined

  constructor(parts: ClusterViewParts) {
    this.#parts = parts
    this.#peers = new PeerClients(parts)
  }

  getReport(sinceMs: number): Promise<object> {
    const round = this.#round
    const isFresh = round?.endedMs === undefined || performance.now() - round.endedMs < FRESH_MS
    // A member that has died since the round began must not be reported as running.
    if (round?.connections === this.#connections() && isFresh && round.sinceMs <= sinceMs) return round.found
    if (this.#next === undefined) {
      const begin = (): Promise<object> => this.#begin()
      const before: Promise<unknown> = round?.found ?? Promise.resolve()
      this.#next = { sinceMs, found: before.then(begin, begin) }
    }
    this.#next.sinceMs = Math.min(this.#next.sinceMs, sinceMs)
    return this.#next.found
  }

  async handOver(from: string | undefined): Promise<LeaderTransferOutcome> {
    const { replica, own } = this.#parts
    const { leader } = replica.roleView
    if (leader === undefined) return { ok: false, reason: 'noLeader' }
    if (from !== undefined && from !== leader) return { ok: false, reason: 'moved' }
    if (leader === replica.id) return successionOf((await own.handOver()) ?? null)
    const successor = await this.#clients().get(leader)?.handOver(HAND_OVER_MS_MAX)
    return successor === undefined ? { ok: false, reason: 'silent' } : successionOf(successor)
  }

  end(): void {
    clearTimeout(this.#idle)
    this.#peers.close()
  }

  #begin(): Promise<object> {
    const sinceMs = this.#next?.sinceMs ?? Number.POSITIVE_INFINITY
    this.#next = undefined
    const found = this.#ask(sinceMs)
    const round: Round = { sinceMs, found, connections: this.#connections() }
    this.#round = round
    const ended = (): void => {
      round.endedMs = performance.now()
    }
    found.then(ended, ended)
    return found
  }

  /** Changes whenever a connection to another member opens or closes. */
  #connections(): string {
    return this.#parts.transport
      .status()
      .map(({ connectedSinceMs }) => connectedSinceMs)
      .join()
  }

  async #ask(sinceMs: number): Promise<object> {
    const { replica, own, identity, answerMsMax = ANSWER_MS_MAX } = this.#parts
    const clients = this.#clients()
    for (const id of this.#last.keys()) if (!clients.has(id)) this.#last.delete(id)
    const asked = [...clients].map(async ([id, client]) => {
      const report = await client.report(sinceMs, answerMsMax)
      if (report !== undefined) this.#last.set(id, { report, atMs: Date.now() })
      return [id, report] as const
    })
    const answers = new Map(await Promise.all(asked))
    answers.set(replica.id, await own.report(sinceMs))
    return this.#tell(identity, answers)
  }

  #tell(
    { clusterId, heartbeatMs, electionMs }: PeerIdentity,
    answers: ReadonlyMap<MemberId, PeerReport | undefined>,
  ): object {
    const { replica, transport } = this.#parts
    const { learners } = replica.members.membership
    const { leader } = replica.roleView
    const leading = leader === undefined ? undefined : answers.get(leader)
    const view = leading ?? answers.get(replica.id)
    const failures = new Map(transport.status().map(({ id, lastFailure }) => [id, lastFailure?.message]))
    return {
      clusterId,
      asked: replica.id,
      wallMs: Date.now(),
      leader: leader ?? null,
      leaderSinceMs: view?.leaderSinceMs ?? null,
      // Who adds a member starts it with the same.
      heartbeatMs,
      electionMs,
      members: replica.store.members.list().map((member) => {
        const id = member.id as MemberId
        const answer = answers.get(id)
        const isHere = answer !== undefined
        const last = this.#last.get(id)
        const { figures, followers, ...state } = answer ?? last?.report ?? {}
        const matchIndex = leading?.followers.find((follower) => follower.id === id)?.matchIndex
        return {
          ...member,
          isLearner: learners.includes(id),
          answers: isHere ? 'now' : 'silent',
          /** When what follows was true. */
          heardMs: isHere ? Date.now() : (last?.atMs ?? null),
          ...(isHere ? {} : { problem: failures.get(id) ?? null }),
          behind: id === leader ? 0 : behindOf(leading, matchIndex, isHere),
          ...state,
          ...(isHere ? { figures } : {}),
        }
      }),
    }
  }

  /** Their connections close when they have not been used for a while. */
  #clients(): ReadonlyMap<MemberId, PeerClient> {
    clearTimeout(this.#idle)
    this.#idle = setTimeout(() => this.#peers.close(), IDLE_MS).unref()
    return this.#peers.of(this.#parts.replica.members.remotes())
  }
}

/** Entries that the leader has and a member lacks. Null: unknown. A leader counts from 0 for a member that it has not reached yet. */
function behindOf(leading: PeerReport | undefined, matchIndex: number | undefined, isHere: boolean): number | null {
  if (leading === undefined || matchIndex === undefined || (matchIndex === 0 && !isHere)) return null
  return leading.lastIndex - matchIndex
}

function successionOf(leader: string | null): LeaderTransferOutcome {
  return leader === null ? { ok: false, reason: 'nobody' } : { ok: true, leader }
}
