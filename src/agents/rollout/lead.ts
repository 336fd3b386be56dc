/**
 * The work of the one copy that reads all reports: it begins rounds and hands out turns.
 *
 * It remembers nothing that the next lead needs. Leaves to others: the decisions (`src/rollout/decide.ts`).
 */
import type { TxnChange } from '../../client/changes.ts'
import { isNothingThere } from '../../client/keys.ts'
import { newestChange } from '../../client/newest-change.ts'
import { indexOf } from '../../client/watch.ts'
import { parentOf } from '../../document/node.ts'
import { asSeen, begin, isNews, leadStep, withState } from '../../rollout/decide.ts'
import {
  type Change,
  type Failure,
  KEPT_SECONDS,
  keysOf,
  type Lane,
  type State,
  type Version,
} from '../../rollout/records.ts'
import { LaneLoop } from './lane-loop.ts'
import type { CopyOptions, Newest } from './ports.ts'
import { fetchSettings, readLanes, SETTINGS_BYTES_MAX, type Settings, settingsOf } from './settings.ts'

const RENEW_MS = 3_600_000
/** A rollout waits no longer than this for the author and the note. */
const HISTORY_MS_MAX = 3_000
const TOO_LARGE = `the keys take more than ${SETTINGS_BYTES_MAX} bytes; follow fewer, or exempt some with --live`

export class Lead {
  readonly #options: CopyOptions
  readonly #directory: string
  readonly #good: () => Settings | undefined
  readonly #loop: LaneLoop
  readonly #over = new AbortController()
  readonly #running: Promise<void>
  #renewAtMs = 0
  /** The round of the last sweep, and the versions whose settings it kept. */
  #swept = ''

  /** @param good The last good settings of this copy. */
  constructor(options: CopyOptions, directory: string, good: () => Settings | undefined) {
    this.#options = options
    this.#directory = directory
    this.#good = good
    this.#loop = new LaneLoop(options, directory)
    this.#running = this.#loop.run([directory], (lane) => this.#look(lane), this.#over.signal)
  }

  poke(): void {
    this.#loop.poke()
  }

  close(): Promise<void> {
    this.#over.abort()
    return this.#running
  }

  async #look(lane: Lane): Promise<void> {
    const { client, share } = this.#options
    const { signal } = this.#over
    const newest = this.#wanted(lane)
    if (newest !== undefined && isNews(lane, { id: newest.settings.id, index: newest.index }))
      return this.#begin(lane, newest)
    if (lane.state === undefined) return
    const decision = leadStep(lane, share)
    if (decision !== undefined) return void (await client.txn(decision, { signal }))
    if (newest !== undefined && newest.index !== lane.seen) {
      const seen = {
        action: 'set',
        key: keysOf(this.#directory).seen,
        value: `${newest.index}`,
        ttl: KEPT_SECONDS,
      } as const
      await client.txn(asSeen(lane, [seen]), { signal })
    }
    await this.#sweep(lane, lane.state)
  }

  /** A revert does not wait for quiet: meanwhile more copies would get the change that it takes back. */
  #wanted({ state }: Lane): Newest | undefined {
    const { program } = this.#options
    const newest = state?.good.id === state?.target.id ? undefined : program.newest()
    return newest !== undefined && newest.settings.id === state?.good.id ? newest : program.settled()
  }

  async #begin(lane: Lane, { settings, index }: Newest): Promise<void> {
    const { client, paths, live, name } = this.#options
    const target: Version = { id: settings.id, index, change: await this.#changeUpTo(index) }
    const inherited = lane.state === undefined ? await this.#inherited(settings) : undefined
    const first = inherited === undefined ? settings : (this.#good() ?? inherited.good)
    const before = lane.state?.good ?? { id: first.id, index: 0 }
    const fits = ({ text }: Settings): boolean => Buffer.byteLength(text) <= SETTINGS_BYTES_MAX
    const failure = fits(settings) ? inherited?.failure : { copy: name, reason: TOO_LARGE }
    const { conditions, changes } = begin(lane, {
      paths,
      live,
      good: before.id === target.id ? target : before,
      target,
      failure,
    })
    const saved = (first.id === settings.id ? [settings] : [first, settings]).filter(fits).map(
      ({ id, text }): TxnChange => ({
        action: 'set',
        key: keysOf(this.#directory).values(id),
        value: text,
        ttl: KEPT_SECONDS,
      }),
    )
    await client.txn({ conditions, changes: [...saved, ...changes] }, { signal: this.#over.signal })
  }

  /** A release that follows one more path begins a new lane. It must not start with a change that the others have refused. */
  async #inherited(newest: Settings): Promise<{ readonly good: Settings; readonly failure: Failure | undefined }> {
    const { client, group, log } = this.#options
    const { signal } = this.#over
    let good = newest
    let failure: Failure | undefined
    for (const { directory, state, reports } of await readLanes(client, parentOf(this.#directory), signal)) {
      if (state === undefined || directory === this.#directory) continue
      if (reports.size > 0)
        log.warn(
          { group, theirs: state.paths },
          'other copies follow other paths, and take turns apart from this one; exempt paths that differ with --live',
        )
      if (state.good.id === state.target.id) continue
      const withTheirs = async ({ id }: Version): Promise<Settings> => {
        const theirs = await fetchSettings(client, directory, id, signal)
        return settingsOf(new Map([...newest.values].map(([path, pairs]) => [path, theirs?.values.get(path) ?? pairs])))
      }
      const before = await withTheirs(state.good)
      if (before.id === newest.id || (await withTheirs(state.target)).id !== newest.id) continue
      good = before
      failure = state.failure
    }
    return { good, failure }
  }

  async #changeUpTo(index: number): Promise<Change | undefined> {
    const { client, paths, live } = this.#options
    const signal = AbortSignal.any([this.#over.signal, AbortSignal.timeout(HISTORY_MS_MAX)])
    let newest: Change | undefined
    try {
      for (const path of paths) {
        const event = await newestChange(client, path, { before: index + 1, except: live, signal })
        if (event === undefined || indexOf(event) < (newest?.index ?? 0)) continue
        const { time, author, transaction } = event
        newest = { index: transaction?.lastIndex ?? indexOf(event), time, author, note: transaction?.note }
      }
      return newest
    } catch {
      return undefined
    }
  }

  /** Renews the state and the settings that it names, and removes all other settings: they may hold old secrets. */
  async #sweep(lane: Lane, state: State): Promise<void> {
    const { client } = this.#options
    const { signal } = this.#over
    const { values } = keysOf(this.#directory)
    const needed = [state.good.id, state.target.id].map(values)
    const isDue = performance.now() >= this.#renewAtMs
    // The versions alone would not do: after a change and its revert they are the same, but the store holds one more.
    const sweep = [state.round, ...needed].join()
    if (!isDue && sweep === this.#swept) return
    const listed = await client.get(values(''), { quorum: true, signal }).catch((error: unknown) => {
      if (!isNothingThere(error)) throw error
    })
    const own = (listed?.node.nodes ?? []).map(
      ({ key = '' }): TxnChange =>
        needed.includes(key) ? { action: 'set', key, refresh: true, ttl: KEPT_SECONDS } : { action: 'delete', key },
    )
    const { conditions, changes } = isDue ? withState(lane, state) : asSeen(lane, [])
    if (changes.length + own.length > 0) await client.txn({ conditions, changes: [...changes, ...own] }, { signal })
    this.#swept = sweep
    if (isDue) this.#renewAtMs = performance.now() + RENEW_MS
  }
}
