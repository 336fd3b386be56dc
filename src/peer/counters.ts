/**
 * Counters of peer traffic, per peer and in total. `platform/metrics.ts` and `/v2/stats` render them.
 */
import { exponentialBuckets, Histogram } from 'prom-client'
import type { MemberId } from '../raft/types.ts'

/** Counts since the process started. `remote-peer.ts` and `server.ts` increment them in place. */
export interface TrafficCounters {
  sentMessages: number
  sentBytes: number
  /** Messages that were never written to a socket, because there was no stream, the queue was full or the frame was too long. */
  droppedMessages: number
  sentAppends: number
  receivedMessages: number
  receivedBytes: number
  receivedAppends: number
}

/** The traffic counters of all peers. */
export class PeerCounters {
  readonly total: TrafficCounters = zeroCounters()
  /** Round-trip times, labelled by `To`. One is measured each second while a stream is open. */
  readonly roundTrips = new Histogram({
    name: 'etcd_network_peer_round_trip_time_seconds',
    help: 'Round-trip time to another member.',
    labelNames: ['To'],
    buckets: exponentialBuckets(0.0001, 2, 16),
    registers: [],
  })
  readonly #byId = new Map<MemberId, TrafficCounters>()

  /**
   * Returns the counters of `id`, creating them if needed. Call it only for connected or listed peers, because nothing else bounds the map.
   */
  forPeer(id: MemberId): TrafficCounters {
    let found = this.#byId.get(id)
    if (found === undefined) {
      found = zeroCounters()
      this.#byId.set(id, found)
    }
    return found
  }

  /** Deletes the counters of one peer. */
  removePeer(id: MemberId): void {
    this.#byId.delete(id)
    this.roundTrips.remove(id)
  }

  /** Deletes the counters of peers that are no longer members. */
  keepOnly(ids: { has(id: MemberId): boolean }): void {
    for (const id of this.#byId.keys()) if (!ids.has(id)) this.removePeer(id)
  }
}

function zeroCounters(): TrafficCounters {
  return {
    sentMessages: 0,
    sentBytes: 0,
    droppedMessages: 0,
    sentAppends: 0,
    receivedMessages: 0,
    receivedBytes: 0,
    receivedAppends: 0,
  }
}
