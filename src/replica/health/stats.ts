/**
 * Replication statistics for `/v2/stats/self` and `/v2/stats/leader`: append counters, and each follower's latency as the leader measures
 * it.
 */
import type { Message } from '../../raft/message.ts'
import type { Index, MemberId } from '../../raft/types.ts'

/** Latency of one follower's acknowledgements, in seconds. */
export interface FollowerLatency {
  current: number
  average: number
  /** The mean of the squares, for the standard deviation. */
  averageSquare: number
  minimum: number
  maximum: number
}

export interface FollowerCounts {
  readonly latency: FollowerLatency
  /** The number of appends that the follower rejected, plus messages to it that were dropped. */
  fail: number
  /** The number of appends that the follower accepted. */
  success: number
  /** The last index of the append being timed, or 0 if there is none. Timing one append at a time is enough for an average. */
  sampleIndex: Index
  sampleSentMs: number
}

function emptyCounts(): FollowerCounts {
  return {
    latency: { current: 0, average: 0, averageSquare: 0, minimum: 0, maximum: 0 },
    fail: 0,
    success: 0,
    sampleIndex: 0,
    sampleSentMs: 0,
  }
}

export class ReplicaStats {
  appendsSent = 0
  appendsReceived = 0
  /** Peer messages that were dropped because the inbox was full. */
  messagesDropped = 0
  /** Leader changes that this member has seen. */
  leaderChanges = 0
  readonly followers = new Map<MemberId, FollowerCounts>()

  /** Counts outgoing messages. */
  countSent(messages: readonly Message[], nowMs: number): void {
    for (const message of messages) {
      if (message.kind !== 'append') continue
      this.appendsSent++
      const counts = this.#countsOf(message.to)
      const last = message.entries.at(-1)
      if (last === undefined || counts.sampleIndex !== 0) continue
      counts.sampleIndex = last.index
      counts.sampleSentMs = nowMs
    }
  }

  /** Counts incoming messages. */
  countReceived(messages: readonly Message[], nowMs: number): void {
    for (const message of messages) {
      if (message.kind === 'append') this.appendsReceived++
      if (message.kind !== 'appendReply') continue
      const counts = this.#countsOf(message.from)
      if (message.rejected) {
        counts.fail++
        counts.sampleIndex = 0
        continue
      }
      counts.success++
      if (counts.sampleIndex === 0 || message.matchIndex < counts.sampleIndex) continue
      counts.sampleIndex = 0
      this.#recordLatency(counts, (nowMs - counts.sampleSentMs) / 1000)
    }
  }

  /** Counts a message to `id` that was dropped. */
  countDropped(id: MemberId): void {
    const counts = this.#countsOf(id)
    counts.fail++
    counts.sampleIndex = 0
  }

  /** Deletes the counts of members that have left. */
  keepOnly(isKept: (id: MemberId) => boolean): void {
    for (const id of this.followers.keys()) if (!isKept(id)) this.followers.delete(id)
  }

  /** Clears the follower counts, because a new leader counts from zero. */
  reset(): void {
    this.followers.clear()
  }

  #recordLatency(counts: FollowerCounts, seconds: number): void {
    const latency = counts.latency
    const first = latency.maximum === 0
    latency.current = seconds
    latency.minimum = first ? seconds : Math.min(latency.minimum, seconds)
    latency.maximum = Math.max(latency.maximum, seconds)
    // An exponential moving average over about a hundred samples, so that a slow start does not skew it forever.
    const weight = first ? 1 : 0.01
    latency.average += weight * (seconds - latency.average)
    latency.averageSquare += weight * (seconds * seconds - latency.averageSquare)
  }

  #countsOf(id: MemberId): FollowerCounts {
    let counts = this.followers.get(id)
    if (counts === undefined) {
      counts = emptyCounts()
      this.followers.set(id, counts)
    }
    return counts
  }
}
