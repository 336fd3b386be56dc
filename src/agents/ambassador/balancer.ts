/**
 * Finds an instance of one service for each call, which is a TCP connection or an HTTP request.
 *
 * It tries one instance after another, waits while none is available, and drains instances that have left the list. `pool.ts` picks the
 * instance, and the call makes the attempt. A "consumer" is a client of the service.
 */

import type { EventEmitter } from 'node:events'
import type { InstanceList } from '../../catalog/discover.ts'
import type { AgentLog } from '../log.ts'
import { type Backend, BackendPool } from './pool.ts'
import type { ForwardingSettings } from './settings.ts'

export interface Call {
  /** Emits `close` when the consumer is gone. */
  readonly consumer: EventEmitter & { readonly destroyed: boolean }
  /**
   * Forwards the call to an instance, and resolves when that is over. Never rejects.
   * @param onAccepted To be called when the instance has a connection for the call.
   * @returns The failure, if the instance failed before it responded.
   */
  attempt(backend: Backend, onAccepted: () => void): Promise<AttemptFailure | undefined>
  /** Breaks off the current attempt. */
  cut(): void
}

export interface AttemptFailure {
  readonly error: Error
  /** Whether it is safe to send the call again. */
  readonly canRetry: boolean
}

/** Why a call ended without a response. */
export type CallFailure = 'no instance' | 'too many calls' | 'instance failed'

/** Counters since the start. The field names appear in `/status`. */
export interface BalancerCounts {
  /** Connections, or HTTP requests. */
  calls: number
  /** Calls that no instance accepted in time, or that were too many. */
  abandoned: number
  /** Requests that failed at an instance, and were not safe to repeat. */
  failed: number
  /** Attempts that followed a failed one. */
  retried: number
  /** Calls broken off because their instance had left the list and its drain time ran out. */
  cut: number
  /** Bytes sent by consumers (up) and to consumers (down), counted when a TCP connection ends. */
  bytesUp: number
  bytesDown: number
}

export class Balancer {
  readonly service: string
  readonly pool: BackendPool
  readonly counts: BalancerCounts = { calls: 0, abandoned: 0, failed: 0, retried: 0, cut: 0, bytesUp: 0, bytesDown: 0 }
  /** Undefined until the store has been read. */
  instanceList: InstanceList | undefined
  /** The calls in flight, including those that wait. */
  activeCalls = 0
  readonly #forwarding: ForwardingSettings
  readonly #log: AgentLog
  readonly #firstListMs: number
  readonly #attempts = new Map<Call, Backend>()
  readonly #drainTimers = new Map<Backend, NodeJS.Timeout>()
  /** Wake-up callbacks of calls that are waiting for an available instance. */
  readonly #waiters = new Set<() => void>()

  /** @param firstListMs How long a call waits for the first list, if that is longer than it would wait for an instance. */
  constructor(service: string, forwarding: ForwardingSettings, log: AgentLog, firstListMs = 0) {
    this.service = service
    this.#forwarding = forwarding
    this.#log = log
    this.#firstListMs = firstListMs
    this.pool = new BackendPool(forwarding.balance, forwarding.backoffMsMax)
  }

  get waitingCalls(): number {
    return this.#waiters.size
  }

  /** Replaces the instance list. New instances are used at once, and removed ones start to drain. */
  setInstances(instanceList: InstanceList): void {
    this.instanceList = instanceList
    this.pool.replace(instanceList.instances)
    const backends = new Set(this.pool.backends)
    for (const [backend, timer] of this.#drainTimers) {
      if (backends.has(backend) && !backend.isListed) continue
      clearTimeout(timer)
      this.#drainTimers.delete(backend)
    }
    for (const backend of backends) {
      if (backend.isListed || this.#drainTimers.has(backend)) continue
      this.#drainTimers.set(
        backend,
        setTimeout(() => this.#endDrain(backend), this.#forwarding.drainMs),
      )
    }
    for (const wake of [...this.#waiters]) wake()
  }

  /** Resolves when the call is over. After a failure, the caller has to tell the consumer. */
  async forward(call: Call): Promise<CallFailure | undefined> {
    this.counts.calls += 1
    this.activeCalls += 1
    const failure = this.activeCalls > this.#forwarding.connectionsMax ? 'too many calls' : await this.#tryAll(call)
    this.activeCalls -= 1
    if (failure !== undefined) this.counts[failure === 'instance failed' ? 'failed' : 'abandoned'] += 1
    return failure
  }

  /** Breaks off all calls, and lets go of all instances. */
  close(): void {
    for (const call of this.#attempts.keys()) call.cut()
    for (const timer of this.#drainTimers.values()) clearTimeout(timer)
    this.pool.replace([])
  }

  async #tryAll(call: Call): Promise<CallFailure | undefined> {
    const beganMs = performance.now()
    const tried = new Set<Backend>()
    while (!call.consumer.destroyed) {
      const backend = this.pool.choose(performance.now(), tried, this.#forwarding.connectMs)
      if (backend === undefined) {
        if (!(await this.#waitForBackend(call, beganMs))) return 'no instance'
        tried.clear()
        continue
      }
      if (tried.size > 0) this.counts.retried += 1
      tried.add(backend)
      const failuresBefore = backend.consecutiveFailures
      this.#attempts.set(call, backend)
      const failure = await call.attempt(backend, () => this.pool.recordSuccess(backend))
      this.#attempts.delete(call)
      this.pool.release(backend)
      if (failure === undefined || call.consumer.destroyed) break
      this.#recordFailure(backend, failuresBefore, failure.error)
      if (!failure.canRetry) return 'instance failed'
    }
    return undefined
  }

  #recordFailure(backend: Backend, failuresBefore: number, error: Error): void {
    if (failuresBefore === 0 && backend.consecutiveFailures === 0) {
      const fields = { service: this.service, id: backend.id, address: backend.address, err: error }
      this.#log.warn(fields, 'an instance does not respond: trying the others first')
    }
    this.pool.recordFailure(backend, performance.now(), failuresBefore)
  }

  /** Waits until the list changes, a backoff ends or the consumer is gone. Returns false if the call has waited long enough. */
  async #waitForBackend({ consumer }: Call, beganMs: number): Promise<boolean> {
    const nowMs = performance.now()
    const deadlineMs = beganMs + Math.max(this.#forwarding.waitMs, this.instanceList ? 0 : this.#firstListMs)
    if (nowMs >= deadlineMs) return false
    const untilMs = Math.min(deadlineMs, Math.max(this.pool.nextRetryAtMs ?? deadlineMs, nowMs + 1))
    await new Promise<void>((done) => {
      const wake = (): void => {
        clearTimeout(timer)
        this.#waiters.delete(wake)
        consumer.off('close', wake)
        done()
      }
      const timer = setTimeout(wake, untilMs - nowMs)
      this.#waiters.add(wake)
      consumer.on('close', wake)
    })
    return true
  }

  #endDrain(backend: Backend): void {
    for (const [call, attempted] of this.#attempts) {
      if (attempted !== backend) continue
      this.counts.cut += 1
      call.cut()
    }
    this.#drainTimers.delete(backend)
  }
}
