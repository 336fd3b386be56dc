/**
 * Leader election on top of the queue in `queue.ts`: campaigning, running work while leading, and observing the leader.
 *
 * The warning about paused processes in `lock.ts` applies here too.
 */
import { backoffMs, pause } from '../../platform/backoff.ts'
import { ClientError } from '../errors.ts'
import { closedError } from '../transport/failures.ts'
import type { Position } from '../watch/history.ts'
import { CoordinationError } from './errors.ts'
import { KeepAliveGroup } from './keep-alive-group.ts'
import { type QueueClient, type QueueEntry, type QueueTicket, queueDirectory, readQueue, takeTicket } from './queue.ts'
import type { Session, SessionOptions } from './session.ts'

const DELAY_MS_MIN = 100
const DELAY_MS_MAX = 5_000
/** A ticket number without a predecessor, so a read with it needs only the first entry. */
const FIRST_ONLY = 0
const REMOVAL_ACTIONS: ReadonlySet<string> = new Set(['delete', 'expire', 'compareAndDelete'])

export interface CampaignOptions extends Pick<SessionOptions, 'ttl'> {
  /**
   * The candidate's session. The campaign ends with it. Without one, the candidate's queue key is kept alive by itself, and replaced if it
   * is lost.
   */
  readonly session?: Session
  /** Ends the campaign. A leader resigns. */
  readonly signal?: AbortSignal | undefined
}

/** One period of leadership. */
export interface Term {
  /** The fencing token. It is larger than that of every earlier leader in this cluster. */
  readonly fence: number
  /** Aborts on resignation, or when the leadership is lost, before another candidate can get it. The work must then stop. */
  readonly signal: AbortSignal
  /** How long the term certainly lasts without another heartbeat. 0 if it has ended. It is accurate even after a process pause. */
  readonly remainingMs: number
}

/** The current state of a candidate: follower, or leader with its term. */
export type Standing = { readonly state: 'follower' } | ({ readonly state: 'leader' } & Term)

/** The current leader, as observers see it. */
export interface Leader {
  /** The value that the leader passed to `campaign`. */
  readonly value: string
  /** The leader's fencing token. See `Term.fence`. */
  readonly fence: number
  /** The leader's hidden key in the store. */
  readonly key: string
}

const FOLLOWER: Standing = { state: 'follower' }

/** One election. */
export class Election {
  /** The path that names the election. */
  readonly path: string
  readonly #client: QueueClient
  readonly #directory: string

  /**
   * @param path Names the election, such as `/jobs/scheduler`. The key at that path is not touched.
   * @throws RangeError for an invalid path.
   */
  constructor(client: QueueClient, path: string) {
    this.#client = client
    this.path = path
    this.#directory = queueDirectory('election', path)
  }

  /**
   * Campaigns until the signal aborts, and yields the candidate's state whenever it changes. A term lasts until its signal aborts. Continue
   * the loop only after the work of that term has stopped. Leaving the loop resigns. Outages are retried.
   *
   * @param value Identifies this candidate to observers.
   * @throws CoordinationError if the given session has ended or is full; ClientError if it is not retriable; RangeError for an invalid TTL.
   */
  async *campaign(value: string, options: CampaignOptions = {}): AsyncGenerator<Standing, void, void> {
    const { signal } = options
    let lastYielded: Standing['state'] | undefined
    let failures = 0
    while (signal?.aborted !== true) {
      try {
        for await (const candidateState of this.#campaignOnce(value, options)) {
          failures = 0
          if (candidateState.state === 'leader' || lastYielded !== 'follower') yield candidateState
          lastYielded = candidateState.state
        }
      } catch (error) {
        if (isAborted(signal)) return
        if (options.session === undefined && this.#client.closed.aborted) throw closedError(false)
        const isFull = error instanceof CoordinationError && error.code === 'MUSTER_SESSION_FULL'
        const isLost = error instanceof CoordinationError && !isFull && options.session?.signal.aborted !== true
        if (!isLost && !(error instanceof ClientError && error.retriable)) throw error
        failures += 1
        await pause(backoffMs(failures, DELAY_MS_MAX, DELAY_MS_MIN), signal)
      }
    }
  }

  /**
   * Runs `work` while this candidate is the leader. If the leadership is lost, the work's signal aborts, the work is awaited, and it is
   * called again in the next term. If the work finishes within its term, the candidate resigns.
   *
   * @returns The result of the work that finished within its term.
   * @throws The error of that work; the signal's reason; otherwise as `campaign`.
   */
  async lead<T>(value: string, work: (term: Term) => Promise<T> | T, options: CampaignOptions = {}): Promise<T> {
    for await (const candidateState of this.campaign(value, options)) {
      if (candidateState.state === 'follower') continue
      try {
        const done = await work(candidateState)
        if (!candidateState.signal.aborted) return done
      } catch (error) {
        if (!candidateState.signal.aborted) throw error
      }
    }
    throw options.signal?.reason
  }

  /** The current leader by a linearizable read, or undefined if there is none. @throws ClientError; the signal's reason. */
  async leader(signal?: AbortSignal): Promise<Leader | undefined> {
    const { entries } = await readQueue(this.#client, this.#directory, signal, FIRST_ONLY)
    return leaderIn(entries)
  }

  /** Yields the leader, or undefined, now and at each change, until the signal aborts. @throws ClientError if it is not retriable. */
  async *observe({ signal }: Pick<CampaignOptions, 'signal'> = {}): AsyncGenerator<Leader | undefined, void, void> {
    let lastYielded: number | undefined
    for (let failures = 0; !isAborted(signal);) {
      try {
        const { at, entries } = await readQueue(this.#client, this.#directory, signal, FIRST_ONLY)
        failures = 0
        const leader = leaderIn(entries)
        if ((leader?.fence ?? 0) !== lastYielded) yield leader
        lastYielded = leader?.fence ?? 0
        await this.#untilChanged(leader, at, signal)
      } catch (error) {
        if (isAborted(signal)) return
        if (!(error instanceof ClientError) || !error.retriable) throw error
        failures += 1
        await pause(backoffMs(failures, DELAY_MS_MAX, DELAY_MS_MIN), signal)
      }
    }
  }

  /** One round of a campaign, from taking a ticket (a key in the queue) to losing it. */
  async *#campaignOnce(value: string, { session, ttl, signal }: CampaignOptions): AsyncGenerator<Standing, void, void> {
    const keepAlive =
      session ?? new KeepAliveGroup(this.#client, { name: value, ...(ttl === undefined ? {} : { ttl }) })
    let ticket: QueueTicket | undefined
    try {
      ticket = await takeTicket(this.#client, this.#directory, keepAlive, value, signal)
      yield FOLLOWER
      await ticket.untilFirst(signal)
      const termSignal = signal === undefined ? ticket.signal : AbortSignal.any([ticket.signal, signal])
      yield leaderStateOf(ticket, termSignal)
      await untilAborted(termSignal)
    } finally {
      await ticket?.leave()
      if (session === undefined) await keepAlive.close()
    }
    if (!isAborted(signal)) yield FOLLOWER
  }

  /** Waits until the leader may have changed. */
  async #untilChanged(leader: Leader | undefined, after: Position, signal: AbortSignal | undefined): Promise<void> {
    for await (const update of this.#client.watch(this.#directory, { recursive: true, after, signal })) {
      if (update.kind === 'resync' || leader === undefined) return
      const { action, node } = update.event
      if (REMOVAL_ACTIONS.has(action) && (leader.key === node.key || leader.key.startsWith(`${node.key}/`))) return
    }
  }
}

function leaderStateOf(ticket: QueueTicket, signal: AbortSignal): Standing {
  return {
    state: 'leader',
    fence: ticket.number,
    signal,
    get remainingMs() {
      return signal.aborted ? 0 : ticket.remainingMs
    },
  }
}

function leaderIn(entries: readonly QueueEntry[]): Leader | undefined {
  const [first] = entries
  return first === undefined ? undefined : { value: first.value, fence: first.number, key: first.path }
}

function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', () => resolve(), { once: true })
  })
}

function isAborted(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true
}
