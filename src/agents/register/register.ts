/**
 * The library's `register` function and the handle that it returns. `instance-publisher.ts` does the work.
 */

import { type RegistrationOptions, resolveRegistrationOptions } from '../../catalog/settings.ts'
import { ApiError } from '../../client/errors.ts'
import type { Keys } from '../../client/keys/keys.ts'
import { closedError } from '../../client/transport/failures.ts'
import { type AgentLog, SILENT_LOG } from '../log.ts'
import { createKeyStore, type KeyStoreClient, requestTimeoutMs } from './client-store.ts'
import { DrainWatch, type FollowDirectories } from './drain-watch.ts'
import { SharedHeartbeat } from './heartbeat.ts'
import { InstancePublisher } from './instance-publisher.ts'
import type { LocalInstanceStatus } from './local-status.ts'
import { OutageLog } from './outage-log.ts'
import { watchAddresses } from './own-address.ts'
import { Semaphore } from './semaphore.ts'
import { resolveService, type ServiceOptions, withUpdatedAddress } from './service.ts'

export interface RegisterOptions extends ServiceOptions, RegistrationOptions {
  /** Aborts the wait for the first registration. It has no effect afterwards. */
  readonly signal?: AbortSignal
  /** A pino-compatible logger. By default nothing is logged. */
  readonly logger?: AgentLog
}

/** A service that is registered until it is closed. */
export interface Registered {
  /** The local status. It is available even while the store is unreachable. */
  readonly status: LocalInstanceStatus
  /** Takes the instance out of service. Resolves once the store has the change. @throws ClientError; the signal's reason. */
  drain(options?: DrainOptions): Promise<void>
  /**
   * Cancels a drain, including one made by `muster drain`. Resolves once the store has the change.
   * @throws ClientError; the signal's reason.
   */
  undrain(options?: DrainOptions): Promise<void>
  /** Compares the keys with the store soon, ahead of the next periodic comparison. */
  resync(): void
  /** Stops and deregisters the instance. Resolves to true if none of its keys is left in the store. Never rejects. */
  close(options?: CloseOptions): Promise<boolean>
  [Symbol.asyncDispose](): Promise<void>
}

export interface DrainOptions {
  /** Aborts only the wait. The change is still written once the store is reachable. */
  readonly signal?: AbortSignal | undefined
}

export interface CloseOptions {
  /** False leaves the keys to expire by their TTL, so that the next process can take them over. */
  readonly deregister?: boolean
  /** The timeout for deregistering. Default: 5 s. */
  readonly timeoutMs?: number
}

/** The client methods that `register` needs. */
export type RegisterClient = KeyStoreClient & Pick<Keys, 'closed' | 'follow'>

const CLOSE_MS_MAX = 5_000
/** A shorter deregistration timeout after a 401, since the store will probably refuse the removal too. */
const REFUSED_CLOSE_MS_MAX = 1_000

/**
 * Registers a service and keeps it registered, through store outages, until it is closed. Resolves after the first successful write, even
 * if the instance is still critical. It waits indefinitely while the store is unreachable, so pass a `signal` to limit that. Closing the
 * client stops the heartbeats, and the keys expire by their TTL.
 *
 * ```ts
 * const registered = await register(client, { name: 'web', port: 8080, check: '/health' })
 * await registered.close()
 * ```
 *
 * @throws RegisterError for an invalid name, address or duration; ApiError if the login is refused or the user may not write there;
 * ClientError `MUSTER_CLIENT_CLOSED`; the signal's reason.
 */
export async function register(client: RegisterClient, options: RegisterOptions): Promise<Registered> {
  const settings = resolveRegistrationOptions(options)
  const { signal, logger = SILENT_LOG } = options
  signal?.throwIfAborted()
  const outageLog = new AuthFailureDetector(logger)
  let timeoutPerRequestMs = requestTimeoutMs(settings.refreshMs)
  const store = createKeyStore(client, () => timeoutPerRequestMs)
  const publisher = new InstancePublisher(resolveService(options, settings.ttl), {
    store,
    drains: new DrainWatch(followSingleDirectory(client), store, settings.refreshMs),
    heartbeat: new SharedHeartbeat(store, settings.refreshMs),
    settings,
    storeSemaphore: new Semaphore(1),
    checkSemaphore: new Semaphore(1),
    outageLog,
    log: logger,
  })
  const updateAddress = (): void => {
    const moved = withUpdatedAddress(publisher.service, logger)
    if (moved !== undefined) publisher.updateService(moved)
  }
  const stopWatching = options.host === undefined ? watchAddresses(updateAddress) : undefined
  // Stop when the client closes. Otherwise the retry timers would keep the process alive forever.
  const onClientClosed = (): void => void close(false, CLOSE_MS_MAX)
  const close = (deregister: boolean, timeoutMs: number): Promise<boolean> => {
    client.closed.removeEventListener('abort', onClientClosed)
    stopWatching?.()
    // Shorten the request timeout, so that a hanging member leaves time to deregister at another.
    timeoutPerRequestMs = Math.min(timeoutPerRequestMs, requestTimeoutMs(timeoutMs / 2))
    return publisher.close(deregister, timeoutMs)
  }
  if (client.closed.aborted) onClientClosed()
  else client.closed.addEventListener('abort', onClientClosed, { once: true })
  const registered: Registered = {
    get status() {
      return publisher.status
    },
    drain: (wait) => runUnlessAborted(client, () => publisher.drain(), wait?.signal),
    undrain: (wait) => runUnlessAborted(client, () => publisher.undrain(), wait?.signal),
    resync: () => publisher.resync(),
    close: ({ deregister = true, timeoutMs = CLOSE_MS_MAX } = {}) => close(deregister, timeoutMs),
    [Symbol.asyncDispose]: async () => void (await close(true, CLOSE_MS_MAX)),
  }
  try {
    await runUnlessAborted(client, () => Promise.race([publisher.untilStored(), outageLog.firstUnauthorized]), signal)
    return registered
  } catch (error) {
    await close(true, isUnauthorized(error) ? REFUSED_CLOSE_MS_MAX : CLOSE_MS_MAX)
    throw error
  }
}

/** Follows the single drain directory of one service with `follow`, which applies the client's namespace prefix. */
function followSingleDirectory(client: RegisterClient): FollowDirectories {
  return async function* ([directory = ''], options) {
    for await (const view of client.follow(directory, options)) yield new Map([[directory, view]])
  }
}

/** Waits for `work`, but rejects as soon as the signal aborts or the client is closed. */
async function runUnlessAborted(
  client: RegisterClient,
  work: () => Promise<void>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const ended = Promise.withResolvers<never>()
  const end = (): void => ended.reject(signal?.aborted === true ? signal.reason : closedError(false))
  const signals = [client.closed, ...(signal === undefined ? [] : [signal])]
  try {
    if (signals.some(({ aborted }) => aborted)) end()
    for (const each of signals) each.addEventListener('abort', end, { once: true })
    await Promise.race([ended.promise, work()])
  } finally {
    for (const each of signals) each.removeEventListener('abort', end)
  }
}

/** An outage log that also reports the first 401 response, which retrying would not fix. */
class AuthFailureDetector extends OutageLog {
  readonly #firstUnauthorized = Promise.withResolvers<never>()

  constructor(log: AgentLog) {
    super(log)
    // After the first registration, a 401 is retried like any other failure and this promise has no consumer.
    this.#firstUnauthorized.promise.catch(() => undefined)
  }

  /** Rejects with the first 401 error. */
  get firstUnauthorized(): Promise<never> {
    return this.#firstUnauthorized.promise
  }

  override recordFailure(error: Error): void {
    super.recordFailure(error)
    if (isUnauthorized(error)) this.#firstUnauthorized.reject(error)
  }

  override recordKeyRefused(path: string, error: ApiError): void {
    super.recordKeyRefused(path, error)
    if (isUnauthorized(error)) this.#firstUnauthorized.reject(error)
  }
}

/** Whether the login was refused or a permission is missing. Both are error 110 with status 401. */
function isUnauthorized(error: unknown): boolean {
  return error instanceof ApiError && error.status === 401
}
