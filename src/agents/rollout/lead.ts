/**
 * The work of the one copy that reads all reports: it begins rounds and hands out turns.
 *
 * It remembers nothing that the next lead needs. Leaves to others: the decisions (`src/rollout/decide.ts`).
 */

import { ApiError, isStoreFull } from '../../client/errors.ts'
import type { TxnChange } from '../../client/keys/changes.ts'
import { newestChange } from '../../client/keys/newest-change.ts'
import { indexOf } from '../../client/watch/watch.ts'
import { parentOf } from '../../document/node.ts'
import { isShapeKey } from '../../document/shape.ts'
import {
  type CohortScope,
  changesBetween,
  changesOverlap,
  containsChanges,
  type KeyChanges,
  lastGoodSettings,
  refusalsOf,
  subtractChanges,
} from '../../rollout/confirmed-values.ts'
import {
  beginRound,
  coordinatorStep,
  ifStateUnchanged,
  isInProgress,
  isNewerThanTarget,
  nextRound,
  type RolloutTxn,
  refusalIn,
  versionsOf,
  writeState,
} from '../../rollout/decide.ts'
import {
  type ChangeInfo,
  type Cohort,
  isConfirmed,
  keysOf,
  RECORD_TTL_SECONDS,
  type RolloutState,
  SEEN,
  type Version,
} from '../../rollout/records.ts'
import { settingsToWrites, type VersionSettings } from '../../rollout/settings.ts'
import { Archive, readValues } from './archive.ts'
import { isStored } from './freshness.ts'
import { LaneLoop } from './lane-loop.ts'
import type { CopyOptions, Newest } from './ports.ts'

/** Two of them have to fit into one transaction. A larger version stops its rollout. */
const SETTINGS_BYTES_MAX = 2 * 1024 * 1024
const PARTS_MAX = 4096
/** How long a new round waits for copies that are starting. After that they get their turn when they are ready. */
const PATIENCE_MS = 5_000
/** `seen` keeps its length, so that a full store takes every new value. */
const SEEN_CHARS = 16
const RENEW_MS = 3_600_000
/** A rollout waits no longer than this for the author and the note. */
const HISTORY_MS_MAX = 3_000
const TOO_LARGE = `the keys take more than ${SETTINGS_BYTES_MAX} bytes; follow fewer, or exempt some with --live`

export class Lead {
  readonly #options: CopyOptions
  readonly #directory: string
  readonly #good: () => VersionSettings | undefined
  readonly #loop: LaneLoop
  readonly #over = new AbortController()
  readonly #scope: CohortScope
  readonly #archive: Archive
  readonly #running: Promise<void>
  /** The last round that this lead began. */
  #begun = { round: 0, atMs: Number.NEGATIVE_INFINITY }
  #renewAtMs = 0
  /** The round of the last sweep, and the versions whose settings it kept. */
  #swept = ''

  /** @param good The last good settings of this copy. */
  constructor(options: CopyOptions, directory: string, good: () => VersionSettings | undefined) {
    this.#options = options
    this.#directory = directory
    this.#good = good
    this.#loop = new LaneLoop(options, directory)
    this.#scope = { directory, paths: options.paths, live: options.live }
    this.#archive = new Archive(options.client, this.#over.signal)
    this.#running = this.#loop.run(
      [`${parentOf(directory)}/`],
      (lane, others) => this.#look(lane, others),
      this.#over.signal,
    )
  }

  poke(): void {
    this.#loop.poke()
  }

  close(): Promise<void> {
    this.#over.abort()
    return this.#running
  }

  async #look(lane: Cohort, others: readonly Cohort[]): Promise<void> {
    const { state } = lane
    const newest = this.#options.program.newest()
    const wanted = this.#wanted(lane)
    const isBehind = newest !== undefined && state !== undefined && newest.settings.id !== state.target.id
    try {
      if (wanted !== undefined && (await this.#isDue(lane, others, wanted)))
        return await this.#begin(lane, others, wanted)
      if (state === undefined || (await this.#advance(lane, state, others))) return
    } catch (error) {
      if (error instanceof ApiError && isStoreFull(error)) await this.#mark(lane, SEEN.full)
      throw error
    }
    if (isBehind) await this.#mark(lane, SEEN.behind)
    else if (wanted?.settings.id === state.target.id) await this.#mark(lane, wanted.index)
    await this.#sweep(lane, state)
  }

  /** @returns whether there was anything to do. */
  async #advance(lane: Cohort, state: RolloutState, others: readonly Cohort[]): Promise<boolean> {
    const { client, share } = this.#options
    const target = others.some(refusalIn) ? await this.#archive.settings(lane, state.target.id) : undefined
    const refusals = target && refusalsOf(target, this.#scope, await this.#archive.verdicts([lane, ...others]))
    const inherited = refusals?.find((refusal) => refusal.lane !== undefined)
    const decision = coordinatorStep(lane, share, {
      others,
      inherited,
      inGracePeriod: performance.now() < this.#begun.atMs + PATIENCE_MS,
    })
    if (decision !== undefined) await client.txn(decision, { signal: this.#over.signal })
    return decision !== undefined
  }

  async #mark(lane: Cohort, seen: number): Promise<void> {
    if (seen === lane.seen) return
    const value = `${seen}`.padEnd(SEEN_CHARS)
    const change = { action: 'set', key: keysOf(this.#directory).seen, value, ttl: RECORD_TTL_SECONDS } as const
    await this.#options.client.txn(ifStateUnchanged(lane, [change]), { signal: this.#over.signal })
  }

  /** Whether a round has to begin for these keys. */
  async #isDue(lane: Cohort, others: readonly Cohort[], { settings, index }: Newest): Promise<boolean> {
    const { state } = lane
    if (state === undefined) return true
    if (settings.id !== state.target.id) {
      if (!isNewerThanTarget(lane, { id: settings.id, index })) return false
      if (state.failure === undefined) return !(await this.#canWait(lane, state, others, settings))
      // Just after a restore, this copy may still have a fix that the backup lacks. A round for that would forget the refusal.
      const refused = await this.#archive.changes(lane, refusalIn(lane)?.version ?? state.target)
      if (containsChanges(settings, this.#scope, refused)) return true
      return !(await isStored(this.#options.client, this.#scope, refused, this.#over.signal))
    }
    // The keys may have changed and changed back while only other lanes had a lead. Their values must not pass for the later ones.
    const isBetween = (at = 0): boolean => at > state.target.index && at < index
    if (!others.some((other) => isBetween(other.state?.good.index))) return false
    const between = (await this.#archive.verdicts([lane, ...others])).filter((other) => isBetween(other.index))
    return changesBetween(settings, lastGoodSettings(settings, this.#scope, between)).some(([key]) => !isShapeKey(key))
  }

  /** A change of other keys waits for the verdict on the one that is on trial, so that each is judged by itself. */
  async #canWait(
    lane: Cohort,
    { target, round }: RolloutState,
    others: readonly Cohort[],
    newest: VersionSettings,
  ): Promise<boolean> {
    // A round that somebody else began, and that has reached nobody, may be days old.
    const isCurrent = [this.#begun, ...lane.slots.values()].some((one) => one.round === round)
    if (!isCurrent || !isInProgress(lane, others) || [...lane.reports.values()].some(({ runs }) => runs === newest.id))
      return false
    return containsChanges(newest, this.#scope, await this.#archive.changes(lane, target))
  }

  /** See `Version.since`. If the new version fails, the latest change may be innocent. */
  async #leftoversIn(news: KeyChanges, lanes: readonly Cohort[]): Promise<number | undefined> {
    const indexes: number[] = []
    for (const one of lanes) {
      for (const version of [refusalIn(one)?.version ?? [], one.state?.target ?? []].flat())
        if (changesOverlap(news, await this.#archive.changes(one, version)))
          indexes.push(version.since ?? version.index)
    }
    return indexes.length === 0 ? undefined : Math.min(...indexes)
  }

  /** A revert does not wait for quiet: meanwhile more copies would get the change that it takes back. */
  #wanted({ state }: Cohort): Newest | undefined {
    const { program } = this.#options
    const newest = state?.good.id === state?.target.id ? undefined : program.newest()
    return newest !== undefined && newest.settings.id === state?.good.id ? newest : program.settled()
  }

  async #begin(lane: Cohort, others: readonly Cohort[], { settings, index }: Newest): Promise<void> {
    const { paths, live, name } = this.#options
    const { state } = lane
    const isAlone = others.length === 0 && (state === undefined || isConfirmed(state))
    const verdicts = isAlone ? [] : await this.#archive.verdicts([lane, ...others])
    const earlier = refusalsOf(settings, this.#scope, verdicts).find((refusal) => refusal.lane === undefined)
    const groupGood = isAlone ? settings : lastGoodSettings(settings, this.#scope, verdicts)
    // What other lanes have confirmed meanwhile is no part of this change, and must not fall with it.
    const catchesUp = earlier === undefined && new Set([groupGood.id, settings.id, state?.good.id]).size === 3
    const base = state === undefined ? (this.#good() ?? settings) : catchesUp ? groupGood : undefined
    const before = base === undefined ? (state as RolloutState).good : { id: base.id, index: state?.good.index ?? 0 }
    // A refused change is the first suspect only while it is stored. What was written on top of it has to be told apart after that.
    const refused = earlier === undefined ? [] : await this.#archive.changes(lane, earlier.version)
    const since = await this.#leftoversIn(subtractChanges(changesBetween(groupGood, settings), refused), [
      lane,
      ...others,
    ])
    const target: Version = { id: settings.id, index, since, change: await this.#changeUpTo(index) }
    const fits = ({ text }: VersionSettings): boolean => Buffer.byteLength(text) <= SETTINGS_BYTES_MAX
    const failure = fits(settings) ? undefined : { copy: name, reason: TOO_LARGE }
    const decision = beginRound(
      lane,
      { paths, live, good: before.id === target.id ? target : before, target },
      { failure, earlier },
    )
    await this.#save(
      (base === undefined || base.id === settings.id ? [settings] : [base, settings]).filter(fits),
      decision,
    )
    this.#begun = { round: nextRound(lane, target), atMs: performance.now() }
  }

  /** Only a refusal tells how long a value may be. */
  async #save(versions: readonly VersionSettings[], decision: RolloutTxn, parts = 1): Promise<void> {
    const changes = [
      ...versions.flatMap((settings) => settingsToWrites(this.#directory, settings, parts)),
      ...decision.changes,
    ]
    try {
      await this.#options.client.txn({ ...decision, changes }, { signal: this.#over.signal })
    } catch (error) {
      if (!(error instanceof ApiError && error.reason.includes('--max-value-bytes')) || parts >= PARTS_MAX) throw error
      await this.#save(versions, decision, 4 * parts)
    }
  }

  async #changeUpTo(index: number): Promise<ChangeInfo | undefined> {
    const { client, paths, live } = this.#options
    const signal = AbortSignal.any([this.#over.signal, AbortSignal.timeout(HISTORY_MS_MAX)])
    let newest: ChangeInfo | undefined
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
  async #sweep(lane: Cohort, state: RolloutState): Promise<void> {
    const { client } = this.#options
    const { signal } = this.#over
    const { values } = keysOf(this.#directory)
    const needed = versionsOf(lane).map(values)
    const isDue = performance.now() >= this.#renewAtMs
    // The versions alone would not do: after a change and its revert they are the same, but the store holds one more.
    const sweep = [state.round, ...needed].join()
    if (!isDue && sweep === this.#swept) return
    const stored = await readValues(client, this.#directory, signal)
    const own = [...stored.keys()].map(
      (key): TxnChange =>
        needed.some((one) => key.startsWith(one))
          ? { action: 'set', key, refresh: true, ttl: RECORD_TTL_SECONDS }
          : { action: 'delete', key },
    )
    const { conditions, changes } = isDue ? writeState(lane, state) : ifStateUnchanged(lane, [])
    if (changes.length + own.length > 0) await client.txn({ conditions, changes: [...changes, ...own] }, { signal })
    this.#swept = sweep
    if (isDue) this.#renewAtMs = performance.now() + RENEW_MS
  }
}
