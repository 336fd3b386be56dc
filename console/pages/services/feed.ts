/**
 * Keeps the registry as the store has it.
 *
 * Owns: what is followed and what is read again. Addresses come by one watch of their directory. Records are hidden from it: a watch on
 * each service's own would take more connections than a browser has, so that is for the service in focus alone. The others are read
 * again when an address of theirs changes, and all of them from time to time. Leaves to others: what keys mean (`registry.ts`).
 */
import { signal } from '@preact/signals'
import { ApiError, type Cluster } from '../../api/http.ts'
import { follow } from '../../api/keys.ts'
import { type History, historyOf, pause, refusalOf, untilAnswered, whileInSight } from '../live/history.ts'
import { type Reading, readRecords, readServices } from './reading.ts'
import { Registry } from './registry.ts'
import { Turnover } from './turnover.ts'

/** Changes within this time are shown at once. Milliseconds. */
const TOGETHER_MS = 100
/** Reading all records takes a hundredth of the time at most, and comes no sooner than this. Milliseconds. */
const RECORDS_MS_MIN = 5_000
const RECORDS_SHARE = 100
/** Without transactions, an agent writes its status into the record right after it removes the address. Milliseconds. */
const RECORD_MS = 100

export class Feed {
  registry: Registry
  turnover: Turnover
  /** Counts up whenever one of them has changed. 0: nothing was read yet. */
  readonly version = signal(0)
  readonly isConnected = signal(true)
  /** Why nothing can be shown, as a sentence; empty: it can. */
  readonly refusal = signal('')
  /** Whether this user may read addresses only. */
  readonly isWithoutRecords = signal(false)
  history: History | undefined
  readonly #cluster: Cluster
  readonly #directory: string
  readonly #close: () => void
  #timer: ReturnType<typeof setTimeout> | undefined
  #run: AbortSignal | undefined
  #restart: AbortController | undefined
  #focus: AbortController | undefined
  #focused: string | undefined
  /** Services whose records may have changed. */
  readonly #doubtful = new Set<string>()
  #isSettling = false

  constructor(cluster: Cluster, directory: string) {
    this.#cluster = cluster
    this.#directory = directory
    this.registry = new Registry(directory)
    this.turnover = new Turnover(directory)
    this.#close = whileInSight((inSight) => this.#begin(inSight, true))
  }

  end(): void {
    this.#close()
    this.#restart?.abort()
    this.#focus?.abort()
    clearTimeout(this.#timer)
  }

  /** Follows the records of one service as well. */
  focus(name: string): void {
    if (this.#focused === name) return
    this.#focused = name
    this.#followFocus()
  }

  /** @param withPast Whether to look back for past registrations. */
  #begin(inSight: AbortSignal, withPast: boolean): void {
    this.#restart?.abort()
    this.#restart = new AbortController()
    const run = AbortSignal.any([inSight, this.#restart.signal])
    this.#run = run
    this.#work(run, withPast, () => this.#begin(inSight, false)).catch((error: unknown) => {
      if (run.aborted) return
      if (!(error instanceof ApiError)) throw error
      this.refusal.value = refusalOf(this.#directory, error)
    })
  }

  async #work(run: AbortSignal, withPast: boolean, onGap: () => void): Promise<void> {
    const onConnection = (isThere: boolean): void => {
      if (!run.aborted) this.isConnected.value = isThere
    }
    const ask = async (): Promise<[History, Reading]> => [
      await historyOf(this.#cluster, this.#directory, run),
      await readServices(this.#cluster, this.#directory, run),
    ]
    const [history, reading] = await untilAnswered(ask, run, onConnection)
    const { services, index, hasRecords } = reading
    this.refusal.value = ''
    this.registry = new Registry(this.#directory)
    this.registry.load(services)
    if (withPast) {
      this.history = history
      this.turnover = new Turnover(this.#directory)
    }
    this.#changed()
    this.#followFocus()
    this.#keepRecords(run, hasRecords).catch(() => {})
    await follow(this.#cluster, this.#directory, {
      from: withPast ? history.oldest : index + 1,
      signal: run,
      onConnection,
      onGap,
      onEvent: (event) => {
        if (run.aborted) return
        const isPast = event.node.modifiedIndex <= index
        this.turnover.take(event, isPast)
        this.#changed()
        const name = isPast ? undefined : this.registry.apply(event)
        if (name !== undefined) this.#doubt(name, run)
      },
    })
  }

  #changed(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.version.value += 1
    }, TOGETHER_MS)
  }

  /** Reads all records again and again. Rejects when the run ends, or when they are not for this user. */
  async #keepRecords(run: AbortSignal, isFirstThere: boolean): Promise<void> {
    let tookMs = 0
    for (let isThere = isFirstThere; ; isThere = false) {
      const startMs = performance.now()
      if (!isThere) await this.#readAllRecords(run)
      tookMs = performance.now() - startMs
      await pause(Math.max(RECORDS_MS_MIN, RECORDS_SHARE * tookMs), run)
    }
  }

  async #readAllRecords(run: AbortSignal): Promise<void> {
    try {
      const { services, index, hasRecords } = await readServices(this.#cluster, this.#directory, run)
      const names = new Set([...services.keys(), ...this.registry.services.map(({ name }) => name)])
      for (const name of names) {
        if (!hasRecords) await this.#readRecords(name, run)
        else this.registry.setRecords(name, services.get(name)?.records ?? new Map(), index)
      }
      this.isWithoutRecords.value = false
      this.#changed()
    } catch (error) {
      run.throwIfAborted()
      if (!(error instanceof ApiError)) throw error
      this.isWithoutRecords.value = error.status === 401 || error.status === 403
    }
  }

  async #readRecords(name: string, run: AbortSignal): Promise<void> {
    const { records, index } = await readRecords(this.#cluster, this.#recordsOf(name), run)
    run.throwIfAborted()
    if (!this.registry.setRecords(name, records, index)) this.#doubt(name, run)
    this.#changed()
  }

  #recordsOf(name: string): string {
    return `${this.#directory === '/' ? '' : this.#directory}/${name}/_meta`
  }

  /** Reads the records of a service soon: one after the other, so that a burst of changes is one reading. */
  #doubt(name: string, run: AbortSignal): void {
    this.#doubtful.add(name)
    if (this.#isSettling) return
    this.#isSettling = true
    this.#settle(run)
      // What a reading that failed would have shown comes with the next one of all.
      .catch(() => this.#doubtful.clear())
      .finally(() => {
        this.#isSettling = false
      })
  }

  async #settle(run: AbortSignal): Promise<void> {
    let tookMs = 0
    for (const name of this.#doubtful) {
      await pause(Math.max(RECORD_MS, tookMs), run)
      const startMs = performance.now()
      this.#doubtful.delete(name)
      await this.#readRecords(name, run)
      tookMs = performance.now() - startMs
    }
  }

  #followFocus(): void {
    this.#focus?.abort()
    const [name, run] = [this.#focused, this.#run]
    if (name === undefined || run === undefined || run.aborted) return
    this.#focus = new AbortController()
    const directory = this.#recordsOf(name)
    const end = AbortSignal.any([run, this.#focus.signal])
    follow(this.#cluster, directory, {
      signal: end,
      // What changed before the watch stood.
      onConnection: (isThere) => isThere && !end.aborted && this.#doubt(name, run),
      onGap: () => this.#doubt(name, run),
      onEvent: ({ action, node }) => {
        const id = node.key.slice(directory.length + 1)
        if (end.aborted || node.dir === true || !node.key.startsWith(`${directory}/`)) return
        const isGone = action === 'expire' || action === 'delete' || action === 'compareAndDelete'
        this.registry.setRecord(name, id, isGone ? undefined : (node.value ?? ''), node.modifiedIndex)
        this.#changed()
      },
      // Whoever may not read them is told so by the reading of all.
    }).catch(() => {})
  }
}
