/**
 * Passes outgoing messages to the transport, and counts them. An `installSnapshot` message starts a snapshot transfer instead of going on
 * the message stream.
 */
import type { Message } from '../../raft/message.ts'
import type { ReplicaStats } from '../health/stats.ts'
import type { Transport } from '../ports.ts'

export class Outbox {
  readonly #transport: Transport
  readonly #stats: ReplicaStats

  constructor(transport: Transport, stats: ReplicaStats) {
    this.#transport = transport
    this.#stats = stats
  }

  send(messages: readonly Message[], nowMs: number): void {
    if (messages.length === 0) return
    this.#stats.countSent(messages, nowMs)
    let offers = 0
    for (const message of messages) {
      if (message.kind !== 'installSnapshot') continue
      offers++
      this.#transport.sendSnapshot(message.to, message)
    }
    this.#transport.send(offers === 0 ? messages : messages.filter((message) => message.kind !== 'installSnapshot'))
  }
}
