/**
 * Distributed locks on top of the queue in `queue.ts`. Each waiter has a ticket (a key in the queue), and the first ticket holds the lock.
 *
 * A lock is advisory. A process that is paused, or whose timers are late, can keep running briefly after another has acquired the lock. So
 * requests made under the lock should carry `fence`, and their receiver should reject a smaller token than it has seen.
 */
import { closedError } from '../transport/failures.ts'
import { CoordinationError } from './errors.ts'
import { KeepAliveGroup } from './keep-alive-group.ts'
import { type QueueClient, type QueueTicket, queueDirectory, takeTicket } from './queue.ts'
import type { Session, SessionOptions } from './session.ts'

export interface LockOptions extends SessionOptions {
  /** The session that holds the lock. Without one, the lock's own key is kept alive, with the `ttl` and `name` given here. */
  readonly session?: Session
  /** Aborts only the wait, and leaves the queue. Use `AbortSignal.timeout(ms)` for a time limit. */
  readonly signal?: AbortSignal | undefined
  /** Called with the holder's name if the lock is already held. */
  readonly onWait?: (holder: string) => void
}

/** A lock that is held until it is lost or released. */
export class Lock {
  /** The path that names the lock. */
  readonly path: string
  /** The fencing token. It is larger than that of every earlier holder in this cluster. Send it with every request made under the lock. */
  readonly fence: number
  readonly #ticket: QueueTicket

  /** Get one with `acquireLock`. */
  constructor(path: string, ticket: QueueTicket) {
    this.path = path
    this.fence = ticket.number
    this.#ticket = ticket
  }

  /** The holder's hidden key in the store. */
  get key(): string {
    return this.#ticket.path
  }

  /** Aborts on release, or when the lock is lost, before another client can acquire it. Its reason is a CoordinationError. */
  get signal(): AbortSignal {
    return this.#ticket.signal
  }

  /** How long the lock is certainly held without another heartbeat. 0 if it is not held. */
  get remainingMs(): number {
    return this.#ticket.remainingMs
  }

  /** Aborts the signal, then releases the lock to the next waiter. Never rejects. If the key cannot be deleted, it expires by its TTL. */
  unlock(): Promise<void> {
    return this.#ticket.leave()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.unlock()
  }
}

/**
 * Waits until the lock is acquired.
 *
 * @param path Names the lock, such as `/jobs/nightly`. The key at that path is not touched.
 * @throws CoordinationError `MUSTER_SESSION_LOST` or `MUSTER_LOCK_LOST` if the given session ends during the wait; RangeError for an
 * invalid path or TTL; ClientError; the signal's reason.
 */
export async function acquireLock(client: QueueClient, path: string, options: LockOptions = {}): Promise<Lock> {
  const directory = queueDirectory('lock', path)
  const { session, signal, ttl, name } = options
  if (session !== undefined) {
    return new Lock(path, await waitInQueue(client, directory, session, options))
  }
  for (;;) {
    signal?.throwIfAborted()
    const keepAlive = new KeepAliveGroup(client, {
      ...(ttl === undefined ? {} : { ttl }),
      ...(name === undefined ? {} : { name }),
    })
    try {
      const ticket = await waitInQueue(client, directory, keepAlive, options)
      // The keep-alive group exists only for this ticket, so close it when the lock is lost or released.
      ticket.signal.addEventListener('abort', () => void keepAlive.close(), { once: true })
      return new Lock(path, ticket)
    } catch (error) {
      await keepAlive.close()
      signal?.throwIfAborted()
      if (client.closed.aborted) throw closedError(false)
      // A waiter that has lost its ticket takes a new one at the end of the queue.
      if (!(error instanceof CoordinationError)) throw error
    }
  }
}

async function waitInQueue(
  client: QueueClient,
  directory: string,
  keepAlive: KeepAliveGroup,
  { signal, onWait }: LockOptions,
): Promise<QueueTicket> {
  const ticket = await takeTicket(client, directory, keepAlive, keepAlive.name, signal)
  try {
    await ticket.untilFirst(signal, onWait)
    return ticket
  } catch (error) {
    await ticket.leave()
    throw error
  }
}
