/**
 * A FIFO queue of in-order keys in a hidden directory, on which locks and elections are built. Each key is a ticket, and the first ticket
 * is the holder. A waiter watches only its predecessor, so one change wakes one waiter.
 *
 * A key is named by the index at which it was created, so it never sorts before an existing one. Once a linearizable read shows that a
 * ticket is first, it stays first until it is removed. Holders follow each other in the order of these numbers, so the number is the
 * fencing token.
 */
import { randomBytes } from 'node:crypto'
import { ErrorCode } from '../../api.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import { ApiError, ClientError } from '../errors.ts'
import type { Keys } from '../keys/keys.ts'
import type { Position } from '../watch/history.ts'
import { bootClockNowMs } from './boot-clock.ts'
import { CoordinationError } from './errors.ts'
import type { KeepAliveClient, KeepAliveGroup } from './keep-alive-group.ts'
import type { KeepAliveKey } from './keep-alive-key.ts'
import { removeOwnKey, removeTicket } from './removal.ts'

/** The most attempts to create a ticket while the outcome of each is unknown. */
const CREATE_ATTEMPTS_MAX = 5
const DELAY_MS_MIN = 50
const DELAY_MS_MAX = 1_000
/** The timeout for finding tickets that may have been created and are no longer needed. */
const CLEANUP_READ_TIMEOUT_MS = 3_000
/** The event actions that remove the predecessor's key. */
const REMOVAL_ACTIONS: ReadonlySet<string> = new Set(['delete', 'expire', 'compareAndDelete'])

/** The client methods that a queue needs. */
export type QueueClient = KeepAliveClient & Pick<Keys, 'get' | 'create' | 'watch'>

/** Any client's ticket, as read from the store. */
export interface QueueEntry {
  /** The number in the key's name, which orders the queue. */
  readonly number: number
  readonly path: string
  /** The random id and the value that the owner wrote. Both are empty if the key was not written by this library. */
  readonly id: string
  readonly value: string
}

/** A queue at one moment. */
export interface QueueSnapshot {
  /** The store position of the read. */
  readonly at: Position
  /** In queue order. */
  readonly entries: readonly QueueEntry[]
}

/**
 * The directory of a queue. It is a hidden sibling of the path, so listings omit it, and permissions on the parent directory cover it.
 *
 * @throws RangeError if the path is invalid, is the root, or has `.` or `..` segments, which clients and servers would resolve.
 */
export function queueDirectory(kind: 'lock' | 'election', path: string): string {
  const [, parent, name] = /^(\/|(?:\/[^/]+)+\/)([^/]+)$/.exec(path) ?? []
  const isDotted = path.split('/').some((each) => each === '.' || each === '..')
  if (parent !== undefined && name !== undefined && !isDotted) return `${parent}_${kind}-${name}`
  throw new RangeError(`"${path}" is not a valid name for a ${kind}: expected a path like "/name" or "/team/name"`)
}

/**
 * Reads the queue linearizably. A missing directory is an empty queue.
 *
 * @param queueTicket Lets the server leave out all entries but the first, this ticket's predecessor and the ticket itself.
 * @throws ClientError; the signal's reason.
 */
export async function readQueue(
  client: Pick<Keys, 'get'>,
  directory: string,
  signal: AbortSignal | undefined,
  queueTicket?: number,
): Promise<QueueSnapshot> {
  try {
    const { node, index, clusterId } = await client.get(directory, { quorum: true, queueTicket, signal })
    const entries: QueueEntry[] = []
    for (const { key = '', value = '' } of node.nodes ?? []) {
      const name = key.slice(key.lastIndexOf('/') + 1)
      if (!/^\d+$/.test(name)) continue
      entries.push({ number: Number(name), path: `${directory}/${name}`, ...parseEntryValue(value) })
    }
    return { at: { index, clusterId }, entries: entries.sort((a, b) => a.number - b.number) }
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== ErrorCode.keyNotFound) throw error
    return { at: { index: error.index, clusterId: '' }, entries: [] }
  }
}

/** Our own ticket in a queue. */
export class QueueTicket {
  readonly #client: QueueClient
  readonly #directory: string
  readonly #keepAlive: KeepAliveGroup
  readonly #key: KeepAliveKey
  readonly #id: string
  /** An attempt to create the key had an unknown outcome, so a duplicate may exist. */
  readonly #mayHaveDuplicate: boolean
  /** The number in the key's name. */
  readonly number: number

  /** Use `takeTicket` to get one. */
  constructor(client: QueueClient, directory: string, keepAlive: KeepAliveGroup, created: CreatedTicket) {
    this.#client = client
    this.#directory = directory
    this.#keepAlive = keepAlive
    this.#id = created.id
    this.#mayHaveDuplicate = created.mayHaveDuplicate
    this.number = created.number
    this.#key = keepAlive.keep(created.path, created.sentAtMs)
  }

  get path(): string {
    return this.#key.path
  }

  /** Aborts when the ticket is lost or released. See `Keeper.signal`. */
  get signal(): AbortSignal {
    return this.#key.signal
  }

  /** How long the ticket certainly stays valid. */
  get remainingMs(): number {
    return this.#key.remainingMs
  }

  /**
   * Resolves once this ticket is first in the queue. Outages are retried for as long as the ticket is valid.
   *
   * @param onWait Called once with the holder's value, if another client is ahead.
   * @throws CoordinationError if the ticket is lost; ClientError if it is not retriable; the signal's reason.
   */
  async untilFirst(signal: AbortSignal | undefined, onWait?: (first: string) => void): Promise<void> {
    const stopSignal = signal === undefined ? this.signal : AbortSignal.any([this.signal, signal])
    for (let failures = 0, hasNotified = false; ;) {
      try {
        const { at: position, entries } = await readQueue(this.#client, this.#directory, stopSignal, this.number)
        const at = entries.findIndex((entry) => entry.number === this.number)
        if (at < 0) throw this.#dropAsLost()
        if (at === 0) {
          stopSignal.throwIfAborted()
          // Check the deadline: after a process pause, the response may be handled before the overdue timer fires.
          if (this.remainingMs > 0) return
          throw this.#pausedError()
        }
        const first = entries[0] as QueueEntry
        const predecessor = entries[at - 1] as QueueEntry
        if (!hasNotified && first.id !== this.#id) {
          onWait?.(first.value)
          hasNotified = true
        }
        // A duplicate from an earlier attempt of ours. It would block us until its TTL ends, so remove it.
        if (predecessor.id === this.#id) await removeOwnKey(this.#client, predecessor.path)
        await this.#untilGone(predecessor, position, stopSignal)
        failures = 0
      } catch (error) {
        stopSignal.throwIfAborted()
        if (!(error instanceof ClientError) || !error.retriable) throw error
        failures += 1
        await pause(backoffMs(failures, DELAY_MS_MAX, DELAY_MS_MIN), stopSignal)
      }
    }
  }

  /** Aborts the signal, then deletes the key. A ticket that is already lost is left to expire. Never rejects. */
  async leave(): Promise<void> {
    if (this.signal.aborted) return
    this.#keepAlive.drop(this.#key, new CoordinationError('MUSTER_LOCK_RELEASED', `"${this.path}" was given back`))
    await removeTicket(this.#client, this.path)
    if (this.#mayHaveDuplicate) await removeById(this.#client, this.#directory, this.#id)
  }

  /** Waits until the predecessor is gone, or may be. */
  async #untilGone(predecessor: QueueEntry, after: Position, signal: AbortSignal): Promise<void> {
    for await (const update of this.#client.watch(predecessor.path, { after, signal })) {
      if (update.kind === 'resync' || REMOVAL_ACTIONS.has(update.event.action)) return
    }
  }

  #pausedError(): CoordinationError {
    const message = `"${this.path}" could not be kept: this process was paused for too long`
    return new CoordinationError('MUSTER_SESSION_LOST', message)
  }

  #dropAsLost(): CoordinationError {
    const error = new CoordinationError(
      'MUSTER_LOCK_LOST',
      `"${this.path}" is gone: its TTL ended or somebody removed it`,
    )
    this.#keepAlive.drop(this.#key, error)
    return error
  }
}

/** The state of the attempts to create a ticket. */
interface TicketRequest {
  readonly id: string
  /** The value to store in the key. */
  readonly text: string
  /** Seconds. */
  readonly ttl: number
  /** Whether an attempt may have created the key. */
  mayExist: boolean
}

/** A ticket whose key was just created. */
interface CreatedTicket {
  readonly id: string
  readonly path: string
  readonly number: number
  readonly sentAtMs: number
  readonly mayHaveDuplicate: boolean
}

/**
 * Takes a ticket at the end of a queue, with the TTL of the keep-alive group.
 *
 * @param value Visible to other clients. See `QueueEntry`.
 * @throws CoordinationError if the session has ended; ClientError; the signal's reason.
 */
export async function takeTicket(
  client: QueueClient,
  directory: string,
  keepAlive: KeepAliveGroup,
  value: string,
  signal: AbortSignal | undefined,
): Promise<QueueTicket> {
  const id = randomBytes(12).toString('base64url')
  const ticketRequest: TicketRequest = { id, text: JSON.stringify({ id, value }), ttl: keepAlive.ttl, mayExist: false }
  const stopSignal = signal === undefined ? keepAlive.signal : AbortSignal.any([keepAlive.signal, signal])
  try {
    const created = await createTicketKey(client, directory, ticketRequest, stopSignal)
    stopSignal.throwIfAborted()
    return new QueueTicket(client, directory, keepAlive, created)
  } catch (error) {
    // The key may exist despite the error, and would block all later waiters.
    if (ticketRequest.mayExist) await removeById(client, directory, id)
    throw error
  }
}

/** Creates the key. After an attempt with an unknown outcome, it searches the queue for its random id before it tries again. */
async function createTicketKey(
  client: QueueClient,
  directory: string,
  ticketRequest: TicketRequest,
  signal: AbortSignal,
): Promise<CreatedTicket> {
  const { id, text, ttl } = ticketRequest
  const beganAtMs = bootClockNowMs()
  for (let attempt = 1; ; attempt += 1) {
    const sentAtMs = bootClockNowMs()
    const mayHaveDuplicate = attempt > 1
    try {
      const { node } = await client.create(directory, text, { ttl, signal })
      ticketRequest.mayExist = true
      const name = (node.key ?? '').slice((node.key ?? '').lastIndexOf('/') + 1)
      return { id, path: `${directory}/${name}`, number: Number(name), sentAtMs, mayHaveDuplicate }
    } catch (error) {
      if (!(error instanceof ClientError && error.definite)) ticketRequest.mayExist = true
      signal.throwIfAborted()
      if (!(error instanceof ClientError) || error.definite || !error.retriable || attempt >= CREATE_ATTEMPTS_MAX)
        throw error
      await pause(backoffMs(attempt, DELAY_MS_MAX, DELAY_MS_MIN), signal)
      const found = await findById(client, directory, id, signal)
      // Any of the attempts may have created it, so count its TTL from the first.
      if (found !== undefined) {
        return { id, path: found.path, number: found.number, sentAtMs: beganAtMs, mayHaveDuplicate: true }
      }
    }
  }
}

async function findById(
  client: QueueClient,
  directory: string,
  id: string,
  signal: AbortSignal | undefined,
): Promise<QueueEntry | undefined> {
  const { entries } = await readQueue(client, directory, signal)
  return entries.find((entry) => entry.id === id)
}

/** Removes all tickets with this random id. Never rejects, since any that remain will expire. */
async function removeById(client: QueueClient, directory: string, id: string): Promise<void> {
  try {
    const { entries } = await readQueue(client, directory, AbortSignal.timeout(CLEANUP_READ_TIMEOUT_MS))
    await Promise.all(entries.filter((entry) => entry.id === id).map(({ path }) => removeTicket(client, path)))
  } catch {
    // The store is unreachable. The keys will expire by their TTL.
  }
}

function parseEntryValue(text: string): { readonly id: string; readonly value: string } {
  try {
    const { id, value } = JSON.parse(text) as { readonly id?: unknown; readonly value?: unknown }
    if (typeof id === 'string' && typeof value === 'string') return { id, value }
  } catch {
    // A key in another format still occupies its position in the queue.
  }
  return { id: '', value: '' }
}
