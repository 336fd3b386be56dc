/**
 * Members compare their data by themselves.
 *
 * Owns: when the leader compares, at which index, whom it asks, and the alarm that follows. Leaves to others: digests
 * (`tree-digests.ts`), what follows from them (`consistency-verdict.ts`), the wire (`peer/comparison.ts`).
 *
 * Data can be compared at one index of the log only, and writes never rest. So the leader names an index that is about to come, and
 * each member takes references to its tree in the moment in which it has applied that one.
 */

import { setTimeout as wait } from 'node:timers/promises'
import { PeerClient } from '../../peer/client.ts'
import type { ComparisonPort, ComparisonResult, DigestAtIndex, DigestUnavailable } from '../../peer/comparison.ts'
import type { PeerIdentity, PeerTls } from '../../peer/options.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import { every } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { MemberId } from '../../raft/types.ts'
import type { ReplicaMembers } from '../../replica/membership/members.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import { doubted, judge, sentenceOf, succeeding } from './consistency-verdict.ts'
import { type OwnDigest, TreeDigests } from './tree-digests.ts'

/** When members compare, and how long they wait for each other. Milliseconds. */
export interface ComparisonPace {
  /** How often the leader looks whether it is time. */
  readonly lookMs: number
  /** Between two comparisons, at least. */
  readonly restMs: number
  /** The same when a member has come, or come back, and has caught up. */
  readonly newcomerRestMs: number
  /** A follower may be so far behind the leader, and so much slower than it. */
  readonly timeoutMs: number
}

export const COMPARISON_PACE: ComparisonPace = {
  lookMs: 5_000,
  restMs: 180_000,
  newcomerRestMs: 10_000,
  timeoutMs: 30_000,
}

/** A comparison that took a second of this thread is followed by a rest of 200 s: half a percent. After a newcomer 5 percent. */
const REST_PER_WORK = 200
const NEWCOMER_REST_PER_WORK = 20

/** How far ahead the first index is that is named, in time. It doubles with each try. */
const LEAD_MS = 500
const TRIES = 5
/** For measuring how fast the log grows. */
const SAMPLE_MS = 100

export interface ConsistencyCheckParts {
  readonly replica: Pick<Replica, 'id' | 'store' | 'alarms' | 'roleView' | 'status'> & {
    readonly members: Pick<ReplicaMembers, 'membership' | 'remotes'>
  }
  readonly transport: Pick<PeerTransport, 'status'>
  readonly identity: PeerIdentity
  readonly tls: PeerTls | undefined
  readonly clock: Clock
  readonly log: Log
  readonly pace: ComparisonPace
}

interface Answers {
  readonly index: number
  readonly own: OwnDigest
  readonly others: ReadonlyMap<MemberId, DigestAtIndex>
}

export class ConsistencyCheck implements ComparisonPort {
  readonly #parts: ConsistencyCheckParts
  readonly #digests: TreeDigests
  readonly #ended = new AbortController()
  /** When each member was compared last, or would have been if it could. */
  readonly #comparedMs = new Map<MemberId, number>()
  #isComparing = false
  /** When the last comparison ended, and what it cost this thread. */
  #lastMs: number
  #costMs = 0
  #verdict: ComparisonResult | undefined

  constructor(parts: ConsistencyCheckParts) {
    this.#parts = parts
    this.#digests = new TreeDigests(parts.replica.store)
    this.#lastMs = parts.clock.monotonicMs()
  }

  /** From now on it is compared when this member leads. */
  begin(): void {
    every(this.#parts.pace.lookMs, this.#ended.signal, () => this.#look())
  }

  /** Ends what is under way. */
  end(): void {
    this.#ended.abort()
    this.#digests.end()
  }

  // Asked by the leader

  async digestAt(index: number, signal: AbortSignal): Promise<DigestAtIndex | DigestUnavailable> {
    const own = await this.#digests.at(index, this.#parts.pace.timeoutMs, signal)
    if (typeof own === 'string') return own
    const { digest, landmarks } = own
    return { index, digest, spacing: landmarks.spacing, sums: landmarks.sums }
  }

  onComparisonResult(verdict: ComparisonResult): void {
    const { replica, clock } = this.#parts
    this.#lastMs = clock.monotonicMs()
    for (const id of verdict.groups.flat()) this.#comparedMs.set(id, this.#lastMs)
    // A verdict on others says nothing of this member.
    if (!verdict.groups.flat().includes(replica.id)) return
    this.#verdict = verdict
    this.#tellOperator(doubted(verdict, this.#voters).includes(replica.id))
  }

  // On the leader

  async #look(): Promise<void> {
    if (this.#isComparing || !this.#isDue()) return
    this.#isComparing = true
    const { clock, log } = this.#parts
    const workedMs = this.#digests.workedMs
    try {
      await this.#compare()
    } catch (error) {
      if (!this.#ended.signal.aborted) log.debug({ err: error }, 'members could not be compared this time')
    }
    this.#costMs = this.#digests.workedMs - workedMs
    this.#lastMs = clock.monotonicMs()
    this.#isComparing = false
  }

  #isDue(): boolean {
    const { replica, transport, clock, pace } = this.#parts
    if (replica.roleView.role !== 'leader') return false
    const present = this.#present()
    const isNewcomer = transport.status().some(({ id, connectedSinceMs }) => {
      return present.includes(id) && (connectedSinceMs ?? 0) > (this.#comparedMs.get(id) ?? 0)
    })
    const restMs = isNewcomer
      ? Math.max(pace.newcomerRestMs, this.#costMs * NEWCOMER_REST_PER_WORK)
      : Math.max(pace.restMs, this.#costMs * REST_PER_WORK)
    return clock.monotonicMs() - this.#lastMs >= restMs
  }

  /** Those who follow the log closely. Others could not answer, and there is no hurry. */
  #present(): readonly MemberId[] {
    const { progress } = this.#parts.replica.status()
    return progress.filter(({ state, recentActive }) => state === 'replicate' && recentActive).map(({ id }) => id)
  }

  async #compare(): Promise<void> {
    const { replica, clock, log } = this.#parts
    const present = this.#present()
    const remotes = replica.members.remotes()
    const peers = present.map((id) => new PeerClient(id, remotes.get(id) ?? [], this.#parts))
    try {
      const answers = await this.#ask(peers)
      for (const id of present) this.#comparedMs.set(id, clock.monotonicMs())
      if (answers === undefined) return
      const { index, own, others } = answers
      const digests = new Map([[replica.id, own.digest]])
      for (const [id, { digest }] of others) digests.set(id, digest)
      const verdict = judge(index, digests)
      log.debug({ index, groups: verdict.groups }, 'compared the data of members')
      const counting = succeeding(
        this.#verdict,
        verdict,
        this.#voters,
        (id) => replica.store.members.get(id) !== undefined,
      )
      if (counting === verdict) this.#logPartings(answers)
      this.#verdict = counting
      this.#tellOperator(true)
      await Promise.all(peers.map((peer) => peer.sendComparisonResult(counting)))
    } finally {
      for (const peer of peers) peer.close()
    }
  }

  /** Undefined: no index was met by this member and all others that answer. */
  async #ask(members: readonly PeerClient[]): Promise<Answers | undefined> {
    for (let attempt = 0; attempt < TRIES; attempt += 1) {
      const leadMs = LEAD_MS * 2 ** attempt
      const answers = await this.#askAt(await this.#comingIndex(leadMs), leadMs, members)
      if (answers !== undefined) return answers
    }
    return undefined
  }

  /** The last index of the log in so many milliseconds, if clients go on as they do. */
  async #comingIndex(leadMs: number): Promise<number> {
    const { replica, clock } = this.#parts
    const before = replica.status().lastIndex
    const startMs = clock.monotonicMs()
    await wait(SAMPLE_MS, undefined, { signal: this.#ended.signal })
    const { lastIndex } = replica.status()
    const perMs = (lastIndex - before) / (clock.monotonicMs() - startMs)
    return lastIndex + Math.ceil(perMs * leadMs)
  }

  /** Undefined: somebody had passed the index already, or the log did not come to it. Nobody goes on hashing then. */
  async #askAt(index: number, leadMs: number, members: readonly PeerClient[]): Promise<Answers | undefined> {
    const { clock, log, pace } = this.#parts
    const over = new AbortController()
    const signal = AbortSignal.any([over.signal, this.#ended.signal])
    let isMissed = false
    const others = new Map<MemberId, DigestAtIndex>()
    const asked = members.map(async (member) => {
      try {
        const answer = await member.digestAt(index, signal)
        if (typeof answer !== 'string') others.set(member.id, answer)
        else if (answer === 'passed') {
          isMissed = true
          over.abort()
        }
      } catch (error) {
        if (!signal.aborted) log.debug({ err: error, member: member.id }, 'a member gave no digest of its data')
      }
    })
    let timeout: NodeJS.Timeout | undefined
    try {
      const startMs = clock.monotonicMs()
      const own = await this.#digests.at(index, 4 * leadMs, signal)
      if (typeof own === 'string') return undefined
      const tookMs = clock.monotonicMs() - startMs
      timeout = setTimeout(() => over.abort(), pace.timeoutMs + tookMs).unref()
      await Promise.all(asked)
      return isMissed ? undefined : { index, own, others }
    } catch (error) {
      if (isMissed) return undefined
      throw error
    } finally {
      clearTimeout(timeout)
      over.abort()
    }
  }

  // The verdict

  get #voters(): readonly MemberId[] {
    return this.#parts.replica.members.membership.voters
  }

  /** @param concerned This member leads, or its own data are in doubt. */
  #tellOperator(concerned: boolean): void {
    const { alarms, store } = this.#parts.replica
    const verdict = this.#verdict
    if (!concerned || verdict === undefined || verdict.groups.length === 1) {
      alarms.clear('MUSTER_DATA_DIFFERS')
      return
    }
    const nameOf = (id: MemberId): string => store.members.get(id)?.name || id
    alarms.raise('MUSTER_DATA_DIFFERS', sentenceOf(verdict, this.#voters, nameOf))
  }

  /** Keys are for the log alone: alarms are shown to clients that may not see every key. */
  #logPartings({ index, own, others }: Answers): void {
    for (const [id, other] of others) {
      if (other.digest === own.digest) continue
      const { after, upTo } = own.landmarks.findDivergence(other)
      const fields = { index, member: id, after, upTo }
      this.#parts.log.error(
        fields,
        'the first difference between the data of this member and another one lies between these two keys',
      )
    }
  }
}
