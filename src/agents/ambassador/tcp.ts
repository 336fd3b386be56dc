/** Forwards each TCP connection to one instance, where it stays from its first byte on. */

import type { Socket } from 'node:net'
import type { AttemptFailure, Balancer, Call } from './balancer.ts'
import type { Forwarder } from './listener.ts'
import type { Backend } from './pool.ts'
import { connectTo, Relay, resetSocket } from './relay.ts'

export function tcpForwarder(balancer: Balancer, connectMs: number): Forwarder {
  return {
    async accept(consumer) {
      const failure = await balancer.forward(new TcpCall(consumer, balancer, connectMs))
      if (failure !== undefined) resetSocket(consumer)
    },
  }
}

class TcpCall implements Call {
  readonly consumer: Socket
  readonly #balancer: Balancer
  readonly #connectMs: number
  readonly #consumerClosed = new AbortController()
  #relay: Relay | undefined

  constructor(consumer: Socket, balancer: Balancer, connectMs: number) {
    this.consumer = consumer
    this.#balancer = balancer
    this.#connectMs = connectMs
    consumer.once('close', () => this.#consumerClosed.abort(new Error('the consumer is gone')))
  }

  async attempt(backend: Backend, onAccepted: () => void): Promise<AttemptFailure | undefined> {
    let instance: Socket
    try {
      instance = await connectTo(backend.instance, this.#connectMs, this.#consumerClosed.signal)
    } catch (error) {
      return { error: error as Error, canRetry: true }
    }
    onAccepted()
    const relay = new Relay(this.consumer, instance)
    this.#relay = relay
    const end = await relay.ended
    this.#relay = undefined
    const { counts } = this.#balancer
    counts.bytesUp += relay.byteCounts.up
    counts.bytesDown += relay.byteCounts.down
    return end.kind === 'closed' ? undefined : { error: end.error, canRetry: true }
  }

  cut(): void {
    this.#relay?.reset()
  }
}
