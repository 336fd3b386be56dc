/**
 * `KeepAliveGroup` keeps a group of keys with a TTL alive, and ends them together, like a client-side lease. The comments and errors here
 * call any such group a session.
 *
 * `Session` extends it with a key of its own. A lock without a `Session` uses a plain group for its queue key alone, so it needs no
 * permission outside the lock's directory.
 */
import { hostname } from 'node:os'
import process from 'node:process'
import type { Keys } from '../keys/keys.ts'
import { CoordinationError } from './errors.ts'
import { KeepAliveKey, type KeyLossReason } from './keep-alive-key.ts'
import { removeOwnKey, removeTicket } from './removal.ts'

const TTL_S_DEFAULT = 10
const TTL_S_MAX = 24 * 60 * 60
/** The most keys that one session keeps alive. Each costs three requests per TTL. */
const KEYS_MAX = 1_000

export interface KeepAliveOptions {
  /** Whole seconds from 1 to 86,400. A session's locks become free this long after its process dies. Default: 10. */
  readonly ttl?: number
  /** A human-readable name of the holder, stored in its keys. Default: the host name and process id. */
  readonly name?: string
}

/** The client methods that a group needs. */
export type KeepAliveClient = Pick<Keys, 'closed' | 'delete' | 'refresh'>

/** Keeps keys alive until they are lost or the group is closed. */
export class KeepAliveGroup {
  /** Seconds. */
  readonly ttl: number
  /** A human-readable name of the holder, stored in its keys. */
  readonly name: string
  readonly #client: KeepAliveClient
  readonly #shutdown = new AbortController()
  readonly #keys = new Set<KeepAliveKey>()
  readonly #onClientClosed = (): void => {
    this.end(new CoordinationError('MUSTER_SESSION_LOST', 'the session is lost: its client was closed'))
  }
  #closing: Promise<void> | undefined

  /** @throws RangeError for an invalid TTL. */
  constructor(
    client: KeepAliveClient,
    { ttl = TTL_S_DEFAULT, name = `${hostname()}:${process.pid}` }: KeepAliveOptions,
  ) {
    if (!Number.isInteger(ttl) || ttl < 1 || ttl > TTL_S_MAX) {
      throw new RangeError(`the TTL of a session is ${ttl}: expected whole seconds from 1 to ${TTL_S_MAX}`)
    }
    this.#client = client
    this.ttl = ttl
    this.name = name
    // End when the client closes. Otherwise the retry timers would keep the process alive for a whole TTL.
    if (client.closed.aborted) this.#onClientClosed()
    else client.closed.addEventListener('abort', this.#onClientClosed, { once: true })
  }

  /**
   * Aborts when the session is lost, before a server can expire its keys. It also aborts when the client is closed, and on `close` before
   * any key is removed.
   */
  get signal(): AbortSignal {
    return this.#shutdown.signal
  }

  /**
   * Starts keeping alive a key that was created with the session's TTL. If its heartbeats time out, the whole session is lost. If it is
   * deleted, only this key is lost. For primitives built on sessions, such as queues.
   *
   * @param sentAtMs `bootClockNowMs()` from before the request that created the key.
   * @throws CoordinationError if the session has ended or has too many keys.
   */
  keep(path: string, sentAtMs: number): KeepAliveKey {
    if (this.signal.aborted) throw this.signal.reason
    if (this.#keys.size >= KEYS_MAX) {
      throw new CoordinationError('MUSTER_SESSION_FULL', `a session keeps ${KEYS_MAX} keys at most`)
    }
    const key = new KeepAliveKey(this.#client, path, this.ttl, sentAtMs, (lost, loss, error) => {
      this.#onKeyLost(lost, loss, error)
    })
    this.#keys.add(key)
    return key
  }

  /** Stops the heartbeats of a key and aborts its signal. The key is not deleted. */
  drop(key: KeepAliveKey, reason: CoordinationError): void {
    this.#keys.delete(key)
    key.end(reason)
  }

  /** Aborts the signal, then tries for about three seconds to delete the session's keys. Never rejects. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Further keys that `close` deletes. */
  protected extraPathsToDelete(): readonly string[] {
    return []
  }

  /** Ends the session and aborts all signals. */
  protected end(reason: CoordinationError): void {
    this.#client.closed.removeEventListener('abort', this.#onClientClosed)
    this.#shutdown.abort(reason)
    for (const key of this.#keys) key.end(reason)
    this.#keys.clear()
  }

  /** Ends the session as lost, because one of its keys could not be refreshed in time. */
  protected endAsLost(error: CoordinationError): void {
    this.end(new CoordinationError('MUSTER_SESSION_LOST', `the session is lost: ${error.message}`, error))
  }

  async #close(): Promise<void> {
    // The keys of a lost session are left to expire, so that the holder has the rest of their TTL to stop.
    if (this.signal.aborted) return
    const paths = [...this.#keys].map((key) => key.path)
    this.end(new CoordinationError('MUSTER_SESSION_CLOSED', 'the session was closed'))
    await Promise.all([
      ...paths.map((path) => removeTicket(this.#client, path)),
      ...this.extraPathsToDelete().map((path) => removeOwnKey(this.#client, path)),
    ])
  }

  #onKeyLost(key: KeepAliveKey, loss: KeyLossReason, error: CoordinationError): void {
    if (loss === 'gone') this.drop(key, error)
    else this.endAsLost(error)
  }
}
