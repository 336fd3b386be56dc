/**
 * Keeps an agent's services in sync with the containers of this machine.
 *
 * It subscribes to the events of the container engine (Docker or Podman) before it lists the containers, so that it misses no change, and
 * reconnects when the stream breaks. While the engine is unreachable all services stay registered, because containers keep running without
 * it.
 */

import { RegisterError } from '../../catalog/errors.ts'
import { backoffMs } from '../../platform/backoff.ts'
import { type PublicReason, publicReason } from '../../platform/public-reason.ts'
import { Sleeper } from '../../platform/sleeper.ts'
import { SILENT_LOG } from '../log.ts'
import type { Agent } from '../register/agent.ts'
import type { CheckResult } from '../register/checks/result.ts'
import { Semaphore } from '../register/semaphore.ts'
import { type Container, type EngineEvent, healthOf, isRunning, isStopSignal } from './container.ts'
import { type ChosenService, ContainerIndex, type IndexedContainer } from './container-index.ts'
import type { ContainerEngine } from './engine.ts'
import { InvalidResponseError } from './engine-json.ts'
import { type InspectedContainer, type InspectRules, inspectContainer } from './inspect.ts'

export interface ContainerWatcherOptions extends InspectRules {
  readonly engine: ContainerEngine
  readonly agent: Agent
  /** With `on-success`, a container that failed stays registered as critical until it is removed or starts again. */
  readonly deregister: 'always' | 'on-success'
  /** The interval between full listings, which make up for missed events. Infinity disables them. */
  readonly relistMs: number
  /** The timeout for inspecting one container. Default: 10 s. */
  readonly inspectTimeoutMs?: number
  /** The delay before a failed inspection is retried. Default: 30 s. */
  readonly retryMs?: number
  /** Called after each listing that covered all containers. Calls never overlap. It must not reject. */
  readonly onListed: () => Promise<void>
}

const BACKOFF_MS_MAX = 10_000
const INSPECT_TIMEOUT_MS = 10_000
const RETRY_MS = 30_000
/** A container that still runs this long after its stop signal has ignored it. The next listing registers it again. */
const STOPPING_MS_MAX = 300_000
/** The highest signal number. Exit status 128 + N means that signal N ended the process, as with `docker stop`. */
const SIGNAL_MAX = 64

export class ContainerWatcher {
  readonly #options: ContainerWatcherOptions
  readonly #shutdown = new AbortController()
  readonly #sleeper = new Sleeper()
  /** Inspections run one at a time, or an old response could be applied after a newer one. */
  readonly #inspectLock = new Semaphore(1)
  readonly #index = new ContainerIndex()
  readonly #exitedWithFailure = new Set<string>()
  /** Containers that were sent their stop signal. `StartedAt` identifies the run that the signal was for. */
  readonly #stopping = new Map<string, { readonly StartedAt: string | undefined; readonly atMs: number }>()
  /** Containers whose last inspection timed out or returned an invalid response. */
  readonly #uninspected = new Set<string>()
  /** Whether the last list had invalid items, so that any container may be missing from it. */
  #isListIncomplete = false
  /** Whether an invalid event has arrived since the last listing began. */
  #hasSkippedEvent = false
  readonly #firstListing = Promise.withResolvers<void>()
  #running: Promise<void> | undefined
  #relistAtMs = 0
  #retryAtMs = Number.POSITIVE_INFINITY
  #onListedTask: Promise<void> | undefined

  constructor(options: ContainerWatcherOptions) {
    this.#options = options
  }

  /** Starts watching. Resolves after the first full sync, however long the engine is unreachable. */
  start(): Promise<void> {
    this.#running ??= this.#run()
    return this.#firstListing.promise
  }

  /** Schedules a full listing for now. */
  relist(): void {
    this.#relistAtMs = 0
    this.#sleeper.wake()
  }

  /** Stops watching. Registered services stay registered. */
  async close(): Promise<void> {
    this.#shutdown.abort()
    this.#sleeper.wake()
    await this.#running
    await this.#onListedTask
  }

  async #run(): Promise<void> {
    const { signal } = this.#shutdown
    for (let failures = 0; !signal.aborted;) {
      const connection = new AbortController()
      const end = (): void => connection.abort()
      signal.addEventListener('abort', end, { once: true })
      try {
        const events = await this.#options.engine.events(connection.signal)
        await this.#relist()
        failures = 0
        this.#firstListing.resolve()
        const relisting = this.#relistPeriodically(connection.signal)
        try {
          await Promise.race([this.#handleEvents(events), relisting])
        } finally {
          connection.abort()
          this.#sleeper.wake()
          await relisting.catch(() => {})
        }
        if (!signal.aborted)
          this.#options.log.warn({}, 'the container engine closed the stream of events: reconnecting')
      } catch (error) {
        if (signal.aborted) return
        if (!(error instanceof RegisterError)) throw error
        if (failures === 0) this.#options.log.warn({ err: error }, 'everything stays registered: trying again')
      } finally {
        connection.abort()
        signal.removeEventListener('abort', end)
      }
      failures++
      const untilMs = performance.now() + backoffMs(failures, BACKOFF_MS_MAX)
      // Nothing else uses this sleeper now. `close` interrupts the wait, because deregistration has to happen within a second.
      while (!signal.aborted && performance.now() < untilMs) await this.#sleeper.sleepUntil(untilMs)
    }
  }

  async #relistPeriodically(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#sleeper.sleepUntil(Math.min(this.#relistAtMs, this.#retryAtMs, performance.now() + 60_000))
      if (signal.aborted) return
      if (performance.now() >= this.#retryAtMs) await this.#retryUninspected()
      if (performance.now() >= this.#relistAtMs) await this.#relist()
    }
  }

  async #handleEvents(events: AsyncGenerator<EngineEvent | InvalidResponseError, void, void>): Promise<void> {
    for await (const event of events) {
      if (event instanceof InvalidResponseError) {
        this.#skipInvalidEvent(event)
        continue
      }
      const { id, isRemoval, signal } = event
      if (id === undefined) continue
      // After a quick restart, the stop signal was for an earlier run than the one that the inspection found.
      if (event.isStart === true) this.#stopping.delete(id)
      await this.#inspectLock.run(async () => (isRemoval ? this.#forget(id) : this.#syncContainer(id, signal)))
    }
  }

  /** Schedules a listing to make up for the event. Until then, further invalid events are not logged, to avoid flooding the log. */
  #skipInvalidEvent(event: InvalidResponseError): void {
    const { log, retryMs = RETRY_MS } = this.#options
    if (this.#hasSkippedEvent) return
    this.#hasSkippedEvent = true
    log.warn({ err: event }, 'skipped an unreadable event: looking at all containers soon')
    this.#relistAtMs = Math.min(this.#relistAtMs, performance.now() + retryMs)
    this.#sleeper.wake()
  }

  async #relist(): Promise<void> {
    await this.#inspectLock.run(() => this.#syncAll())
    // Skip `onListed` if a container may be unaccounted for. Its entries would be mistaken for stale ones of an earlier agent.
    if (this.#isListIncomplete || [...this.#uninspected].some((id) => this.#index.get(id) === undefined)) return
    // Not awaited: it uses the store, which may be unreachable while containers keep changing.
    this.#onListedTask ??= this.#options.onListed().finally(() => {
      this.#onListedTask = undefined
    })
  }

  async #syncAll(): Promise<void> {
    const { engine, relistMs, log } = this.#options
    this.#hasSkippedEvent = false
    // Set this before the request, so that a `relist` call during this listing causes another one.
    this.#relistAtMs = performance.now() + relistMs
    const { containers, itemError } = await engine.list(this.#shutdown.signal)
    if (itemError !== undefined && !this.#isListIncomplete)
      log.warn(
        { err: itemError },
        'the list of containers is incomplete: those missing from it stay registered while they exist',
      )
    this.#isListIncomplete = itemError !== undefined
    for (const id of new Set([...this.#index.ids, ...this.#uninspected, ...this.#stopping.keys()])) {
      const mayBeRunning = containers.get(id)
      if (mayBeRunning === undefined) await (itemError === undefined ? this.#forget(id) : this.#syncContainer(id))
      else if (!mayBeRunning && !this.#exitedWithFailure.has(id)) await this.#syncContainer(id)
    }
    for (const [id, mayBeRunning] of containers) if (mayBeRunning) await this.#syncContainer(id)
  }

  async #retryUninspected(): Promise<void> {
    this.#retryAtMs = Number.POSITIVE_INFINITY
    for (const id of [...this.#uninspected]) await this.#inspectLock.run(() => this.#syncContainer(id))
  }

  /** Inspects one container and updates its registrations. @param signal A signal that was just sent to the container. */
  async #syncContainer(id: string, signal?: string): Promise<void> {
    const inspected = await this.#inspect(id)
    if (inspected === 'failed') return
    if (inspected === undefined) return this.#forget(id)
    const { container, services } = inspected
    if (!isRunning(container)) return this.#handleExit(id, container)
    this.#exitedWithFailure.delete(id)
    if (this.#isStopping(id, container, signal) || container.State.Paused === true)
      return this.#updateRegistrations(id, undefined)
    const healthStatus = healthOf(container)
    const status = healthStatus === 'healthy' ? 'passing' : 'critical'
    const health = healthStatus === undefined ? undefined : ({ status, reason: healthReason(healthStatus) } as const)
    const startedAtMs = Date.parse(container.State.StartedAt ?? '')
    this.#updateRegistrations(id, { services, health, isStarting: healthStatus === 'starting', startedAtMs })
  }

  /** The engine reports a container as running until it has exited, so only the stop signal shows that it is stopping. */
  #isStopping(id: string, container: Container, signal: string | undefined): boolean {
    const { StartedAt } = container.State
    const nowMs = performance.now()
    if (signal !== undefined && isStopSignal(container, signal)) this.#stopping.set(id, { StartedAt, atMs: nowMs })
    const stopping = this.#stopping.get(id)
    if (stopping !== undefined && stopping.StartedAt === StartedAt && nowMs - stopping.atMs < STOPPING_MS_MAX)
      return true
    this.#stopping.delete(id)
    return false
  }

  /** Inspects one container. Returns `failed` after a timeout or an invalid response, and schedules a retry. */
  async #inspect(id: string): Promise<InspectedContainer | undefined | 'failed'> {
    const { engine, rules, ttl, log, inspectTimeoutMs = INSPECT_TIMEOUT_MS, retryMs = RETRY_MS } = this.#options
    // Log ignored ports and settings only at the first inspection.
    const inspectRules = { rules, ttl, log: this.#index.get(id) === undefined ? log : SILENT_LOG }
    const timeout = new AbortController()
    const timer = setTimeout(
      () => timeout.abort(new Error(`no answer within ${inspectTimeoutMs} ms`)),
      inspectTimeoutMs,
    )
    try {
      const inspected = await inspectContainer(
        engine,
        id,
        inspectRules,
        AbortSignal.any([this.#shutdown.signal, timeout.signal]),
      )
      this.#uninspected.delete(id)
      return inspected
    } catch (error) {
      const affectsOnlyThis = timeout.signal.aborted || (error instanceof RegisterError && isContainerError(error))
      if (this.#shutdown.signal.aborted || !affectsOnlyThis) throw error
      if (!this.#uninspected.has(id))
        log.warn(
          { err: error, id },
          'the container engine gives no usable answer about this container: it stays as it was',
        )
      this.#uninspected.add(id)
      this.#retryAtMs = Math.min(this.#retryAtMs, performance.now() + retryMs)
      this.#sleeper.wake()
      return 'failed'
    } finally {
      clearTimeout(timer)
    }
  }

  #handleExit(id: string, { State }: Container): void {
    const code = State.ExitCode ?? 0
    if (this.#options.deregister === 'always' || isIntentionalExit(code)) return this.#forget(id)
    this.#exitedWithFailure.add(id)
    const before = this.#index.get(id)
    if (before === undefined) return
    const services = before.services.map((service) => ({ ...service, check: undefined, checkedElsewhere: true }))
    const health = { status: 'critical', reason: publicReason`the container ended with status ${code}` } as const
    this.#updateRegistrations(id, { ...before, services, health, isStarting: false })
  }

  #forget(id: string): void {
    this.#stopping.delete(id)
    this.#exitedWithFailure.delete(id)
    this.#uninspected.delete(id)
    this.#updateRegistrations(id, undefined)
  }

  #updateRegistrations(id: string, state: IndexedContainer | undefined): void {
    const { agent } = this.#options
    for (const key of this.#index.set(id, state)) {
      const chosen = this.#index.chosenFor(key)
      if (chosen === undefined) agent.remove(key)
      else agent.add(chosen.service, resultFor(chosen))
    }
  }
}

/** The engine's health result for a service. Undefined if the agent checks the service itself, or it has no check. */
function resultFor({ service, health }: ChosenService): CheckResult | undefined {
  if (!service.checkedElsewhere) return undefined
  return (
    health ?? {
      status: service.initialStatus,
      reason: publicReason`its check cannot be run: see the registrator's log`,
    }
  )
}

function healthReason(health: string): PublicReason {
  if (health === 'healthy') return publicReason`HEALTHCHECK: healthy`
  return health === 'starting' ? publicReason`HEALTHCHECK: starting` : publicReason`HEALTHCHECK: unhealthy`
}

/** Whether an exit status means success or a signal. 255 also has the bit 128 set, but comes from `exit(-1)`. */
function isIntentionalExit(code: number): boolean {
  return code === 0 || (code > 128 && code <= 128 + SIGNAL_MAX)
}

/** Whether an error concerns only the inspected container, as opposed to the connection to the engine. */
function isContainerError({ cause }: RegisterError): boolean {
  return !(cause instanceof Error && 'code' in cause)
}
