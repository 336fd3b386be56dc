/**
 * Periodically compares the members' data, and raises an alarm if they differ.
 *
 * Data are comparable only at the same log index, and writes never pause. So the leader picks an index slightly in the future, and each
 * member captures references to its tree at the moment it has applied that index.
 *
 * `tree-digests.ts` computes the digests, `consistency-result.ts` evaluates them, and `peer/comparison.ts` defines the messages.
 */

import { setTimeout as wait } from 'node:timers/promises'
import { PeerClient } from '../../peer/client.ts'
import type { ComparisonHandlers, ComparisonResult, DigestAtIndex, DigestUnavailable } from '../../peer/comparison.ts'
import type { PeerIdentity, PeerTls } from '../../peer/options.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import { runEvery } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { MemberId } from '../../raft/types.ts'
import type { ReplicaMembers } from '../../replica/membership/members.ts'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import { describeMismatch, effectiveResult, groupByDigest, suspectMembers } from './consistency-result.ts'
import { type OwnDigest, TreeDigests } from './tree-digests.ts'

/** The intervals and the timeout of the consistency check. */
export interface ConsistencyCheckSchedule {
  /** How often the leader checks whether a comparison is due. */
  readonly pollIntervalMs: number
  /** The minimum time between two comparisons. */
  readonly intervalMs: number
  /** The shorter minimum that applies after a member has joined or reconnected, and has caught up. */
  readonly afterJoinIntervalMs: number
  /** How far a follower may lag behind the leader, and how much longer it may take for its digest. */
  readonly timeoutMs: number
}

export const DEFAULT_CHECK_SCHEDULE: ConsistencyCheckSchedule = {
  pollIntervalMs: 5_000,
  intervalMs: 180_000,
  afterJoinIntervalMs: 10_000,
  timeoutMs: 30_000,
}

/**
 * A comparison that took one second of CPU is followed by 200 s without one, which limits the cost to 0.5%. After a member joins, the limit
 * is 5%.
 */
const INTERVAL_COST_FACTOR = 200
const AFTER_JOIN_COST_FACTOR = 20

/** How far in the future the first chosen index lies. It doubles with each attempt. */
const LOOKAHEAD_MS = 500
const ATTEMPTS_MAX = 5
/** The sampling period for measuring how fast the log grows. */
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
  readonly schedule: ConsistencyCheckSchedule
}

interface CollectedDigests {
  readonly index: number
  readonly ownDigest: OwnDigest
  readonly peerDigests: ReadonlyMap<MemberId, DigestAtIndex>
}

export class ConsistencyCheck implements ComparisonHandlers {
  readonly #parts: ConsistencyCheckParts
  readonly #digests: TreeDigests
  readonly #shutdown = new AbortController()
  /** When each member was last included in a comparison, whether or not it replied. */
  readonly #lastComparedMs = new Map<MemberId, number>()
  #isComparing = false
  /** When the last comparison ended, and how much time it took on this thread. */
  #lastEndedMs: number
  #costMs = 0
  #result: ComparisonResult | undefined

  constructor(parts: ConsistencyCheckParts) {
    this.#parts = parts
    this.#digests = new TreeDigests(parts.replica.store)
    this.#lastEndedMs = parts.clock.monotonicMs()
  }

  /** Starts polling. Comparisons run only while this member is the leader. */
  start(): void {
    runEvery(this.#parts.schedule.pollIntervalMs, this.#shutdown.signal, () => this.#poll())
  }

  /** Aborts any comparison in progress. */
  stop(): void {
    this.#shutdown.abort()
    this.#digests.cancel()
  }

  // Handlers for the leader's requests

  async digestAt(index: number, signal: AbortSignal): Promise<DigestAtIndex | DigestUnavailable> {
    const ownDigest = await this.#digests.digestAt(index, this.#parts.schedule.timeoutMs, signal)
    if (typeof ownDigest === 'string') return ownDigest
    const { digest, checksumSamples } = ownDigest
    return { index, digest, spacing: checksumSamples.spacing, sums: checksumSamples.sums }
  }

  onComparisonResult(result: ComparisonResult): void {
    const { replica, clock } = this.#parts
    this.#lastEndedMs = clock.monotonicMs()
    for (const id of result.groups.flat()) this.#lastComparedMs.set(id, this.#lastEndedMs)
    // A result that does not include this member is not evidence about its data.
    if (!result.groups.flat().includes(replica.id)) return
    this.#result = result
    this.#updateAlarm(suspectMembers(result, this.#voters).includes(replica.id))
  }

  // On the leader

  async #poll(): Promise<void> {
    if (this.#isComparing || !this.#isDue()) return
    this.#isComparing = true
    const { clock, log } = this.#parts
    const workedMs = this.#digests.busyMs
    try {
      await this.#compare()
    } catch (error) {
      if (!this.#shutdown.signal.aborted) log.debug({ err: error }, 'members could not be compared this time')
    }
    this.#costMs = this.#digests.busyMs - workedMs
    this.#lastEndedMs = clock.monotonicMs()
    this.#isComparing = false
  }

  #isDue(): boolean {
    const { replica, transport, clock, schedule } = this.#parts
    if (replica.roleView.role !== 'leader') return false
    const followers = this.#activeFollowers()
    const hasNewConnection = transport.status().some(({ id, connectedSinceMs }) => {
      return followers.includes(id) && (connectedSinceMs ?? 0) > (this.#lastComparedMs.get(id) ?? 0)
    })
    const intervalMs = hasNewConnection
      ? Math.max(schedule.afterJoinIntervalMs, this.#costMs * AFTER_JOIN_COST_FACTOR)
      : Math.max(schedule.intervalMs, this.#costMs * INTERVAL_COST_FACTOR)
    return clock.monotonicMs() - this.#lastEndedMs >= intervalMs
  }

  /** The followers that are replicating normally. Others could not reply in time, and the check is not urgent. */
  #activeFollowers(): readonly MemberId[] {
    const { progress } = this.#parts.replica.status()
    return progress.filter(({ state, recentActive }) => state === 'replicate' && recentActive).map(({ id }) => id)
  }

  async #compare(): Promise<void> {
    const { replica, clock, log } = this.#parts
    const followers = this.#activeFollowers()
    const remotes = replica.members.remotes()
    const peers = followers.map((id) => new PeerClient(id, remotes.get(id) ?? [], this.#parts))
    try {
      const collected = await this.#collectDigests(peers)
      for (const id of followers) this.#lastComparedMs.set(id, clock.monotonicMs())
      if (collected === undefined) return
      const { index, ownDigest, peerDigests } = collected
      const digests = new Map([[replica.id, ownDigest.digest]])
      for (const [id, { digest }] of peerDigests) digests.set(id, digest)
      const result = groupByDigest(index, digests)
      log.debug({ index, groups: result.groups }, 'compared the data of members')
      const effective = effectiveResult(
        this.#result,
        result,
        this.#voters,
        (id) => replica.store.members.get(id) !== undefined,
      )
      if (effective === result) this.#logDivergentRanges(collected)
      this.#result = effective
      this.#updateAlarm(true)
      await Promise.all(peers.map((peer) => peer.sendComparisonResult(effective)))
    } finally {
      for (const peer of peers) peer.close()
    }
  }

  /** Returns undefined if no attempt found an index that this member and all responding members could capture. */
  async #collectDigests(members: readonly PeerClient[]): Promise<CollectedDigests | undefined> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const lookaheadMs = LOOKAHEAD_MS * 2 ** attempt
      const collected = await this.#collectDigestsAt(await this.#predictIndex(lookaheadMs), lookaheadMs, members)
      if (collected !== undefined) return collected
    }
    return undefined
  }

  /** Predicts the last log index in `lookaheadMs`, at the current write rate. */
  async #predictIndex(lookaheadMs: number): Promise<number> {
    const { replica, clock } = this.#parts
    const before = replica.status().lastIndex
    const startMs = clock.monotonicMs()
    await wait(SAMPLE_MS, undefined, { signal: this.#shutdown.signal })
    const { lastIndex } = replica.status()
    const entriesPerMs = (lastIndex - before) / (clock.monotonicMs() - startMs)
    return lastIndex + Math.ceil(entriesPerMs * lookaheadMs)
  }

  /** Returns undefined if a member had already passed the index, or the log did not reach it. All hashing is then aborted. */
  async #collectDigestsAt(
    index: number,
    lookaheadMs: number,
    members: readonly PeerClient[],
  ): Promise<CollectedDigests | undefined> {
    const { clock, log, schedule } = this.#parts
    const abortController = new AbortController()
    const signal = AbortSignal.any([abortController.signal, this.#shutdown.signal])
    let wasIndexPassed = false
    const peerDigests = new Map<MemberId, DigestAtIndex>()
    const requests = members.map(async (member) => {
      try {
        const reply = await member.fetchDigest(index, signal)
        if (typeof reply !== 'string') peerDigests.set(member.id, reply)
        else if (reply === 'passed') {
          wasIndexPassed = true
          abortController.abort()
        }
      } catch (error) {
        if (!signal.aborted) log.debug({ err: error, member: member.id }, 'a member gave no digest of its data')
      }
    })
    let timeout: NodeJS.Timeout | undefined
    try {
      const startMs = clock.monotonicMs()
      const ownDigest = await this.#digests.digestAt(index, 4 * lookaheadMs, signal)
      if (typeof ownDigest === 'string') return undefined
      const tookMs = clock.monotonicMs() - startMs
      timeout = setTimeout(() => abortController.abort(), schedule.timeoutMs + tookMs).unref()
      await Promise.all(requests)
      return wasIndexPassed ? undefined : { index, ownDigest, peerDigests }
    } catch (error) {
      if (wasIndexPassed) return undefined
      throw error
    } finally {
      clearTimeout(timeout)
      abortController.abort()
    }
  }

  // Reporting the result

  get #voters(): readonly MemberId[] {
    return this.#parts.replica.members.membership.voters
  }

  /** @param isAffected This member is the leader, or its own data are suspect. */
  #updateAlarm(isAffected: boolean): void {
    const { alarms, store } = this.#parts.replica
    const result = this.#result
    if (!isAffected || result === undefined || result.groups.length === 1) {
      alarms.clear('MUSTER_DATA_DIFFERS')
      return
    }
    const nameOf = (id: MemberId): string => store.members.get(id)?.name || id
    alarms.raise('MUSTER_DATA_DIFFERS', describeMismatch(result, this.#voters, nameOf))
  }

  /** Key names go only to the log, because alarms are shown to clients that may not read every key. */
  #logDivergentRanges({ index, ownDigest, peerDigests }: CollectedDigests): void {
    for (const [id, other] of peerDigests) {
      if (other.digest === ownDigest.digest) continue
      const { after, upTo } = ownDigest.checksumSamples.findDivergence(other)
      const fields = { index, member: id, after, upTo }
      this.#parts.log.error(
        fields,
        'the first difference between the data of this member and another one lies between these two keys',
      )
    }
  }
}
