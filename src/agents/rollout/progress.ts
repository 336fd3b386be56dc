/**
 * Follows what the groups make of one change, for `muster apply --wait`. It only reads: a rollout goes on without it.
 *
 * Owns: which lanes the change concerns, and when each has an outcome.
 */
import { ClientError } from '../../client/errors.ts'
import type { Keys } from '../../client/keys.ts'
import { newestChange } from '../../client/newest-change.ts'
import { indexOf } from '../../client/watch.ts'
import { isWithin, parentOf } from '../../document/node.ts'
import { isShapeKey } from '../../document/shape.ts'
import { pause } from '../../platform/backoff.ts'
import { type Failure, type Lane, ROLLOUTS, type State } from '../../rollout/records.ts'
import { type RolloutStatus, statusOf } from '../../rollout/status.ts'
import { readLanes } from './settings.ts'

/** Each look lists all reports, so a large group is looked at less often. */
const LOOK_MS = { min: 200, perCopy: 1 } as const

export interface Applied {
  readonly prefix: string
  /** The keys of the transaction, in order. Undefined: nothing was changed, and the last change is meant. */
  readonly keys?: readonly string[]
  /** Of its last key. Both are known, or neither. */
  readonly index?: number | undefined
}

export type Outcome =
  /** `unheard`: no copy follows the prefix. `untouched`: some do, but not the keys that have changed. */
  | { readonly kind: 'done' | 'unheard' | 'untouched' | 'timeout' }
  | { readonly kind: 'replaced' | 'deserted'; readonly group: string }
  | { readonly kind: 'failed'; readonly group: string; readonly failure: Failure }

export interface ProgressOptions {
  /** Undefined: all. */
  readonly group: string | undefined
  /** Ends the wait with `timeout`. */
  readonly signal: AbortSignal
  readonly onStatus: (lane: string, status: RolloutStatus) => void
}

/** @throws ClientError that asking again will not change. */
export async function awaitOutcome(client: Keys, applied: Applied, options: ProgressOptions): Promise<Outcome> {
  const { group, signal, onStatus } = options
  const lanesAt = (directory: string): Promise<readonly Lane[]> =>
    patiently(() => readLanes(client, directory, signal), signal)
  try {
    const all = await lanesAt(group === undefined ? ROLLOUTS : `${ROLLOUTS}/${group}`)
    const listening = all.filter(
      ({ state, reports }) => state !== undefined && reports.size > 0 && sharedPaths(state, applied).length > 0,
    )
    /** The index that each lane has to have seen. */
    const open = new Map<string, number>()
    for (const { directory, state } of listening) {
      const index = await patiently(() => changeIndex(client, state as State, applied, signal), signal)
      if (index !== undefined) open.set(directory, index)
    }
    if (open.size === 0) return { kind: listening.length === 0 ? 'unheard' : 'untouched' }
    for (;;) {
      let copies = 0
      for (const [directory, index] of open) {
        const [lane] = await lanesAt(directory)
        const status = lane && statusOf(lane)
        if (lane === undefined || status === undefined) continue
        copies += status.copies.length
        const isSeen = Math.max(lane.seen, status.target.index) >= index
        if (isSeen) onStatus(directory, status)
        const outcome = outcomeOf(status, isSeen, applied)
        if (outcome?.kind === 'done') open.delete(directory)
        else if (outcome !== undefined) return outcome
      }
      if (open.size === 0) return { kind: 'done' }
      await pause(LOOK_MS.min + LOOK_MS.perCopy * copies, signal)
    }
  } catch (error) {
    if (signal.aborted) return { kind: 'timeout' }
    throw error
  }
}

function outcomeOf(
  { group, target, failure, phase, copies }: RolloutStatus,
  isSeen: boolean,
  { index }: Applied,
): Outcome | undefined {
  if (index !== undefined && (target.change?.index ?? 0) > index) return { kind: 'replaced', group }
  if (isSeen && failure !== undefined) return { kind: 'failed', group, failure }
  if (copies.length === 0) return { kind: 'deserted', group }
  if (!isSeen || phase !== 'done') return undefined
  const failing = copies.find(({ state }) => state === 'failing')
  return failing === undefined
    ? { kind: 'done' }
    : { kind: 'failed', group, failure: { copy: failing.name, reason: failing.reason ?? '' } }
}

function sharedPaths({ paths }: State, { prefix }: Applied): readonly string[] {
  return paths.some((path) => isWithin(path, prefix)) ? [prefix] : paths.filter((path) => isWithin(prefix, path))
}

/** The first index of the change. Undefined: the lane does not follow its keys. */
async function changeIndex(
  client: Keys,
  state: State,
  applied: Applied,
  signal: AbortSignal,
): Promise<number | undefined> {
  const { keys, index: last } = applied
  if (keys !== undefined && last !== undefined)
    return keys.some((key) => hears(state, key, applied)) ? last - keys.length + 1 : undefined
  let index = 0
  for (const path of sharedPaths(state, applied)) {
    const event = await newestChange(client, path, { except: state.live, signal })
    if (event !== undefined && hears(state, event.node.key ?? '/', applied)) index = Math.max(index, indexOf(event))
  }
  return index
}

/** A path hears of the shapes at it and above it, and of the hidden keys that those name. */
function hears({ paths, live }: State, key: string, { prefix }: Applied): boolean {
  if (isShapeKey(key)) return paths.some((path) => isWithin(parentOf(key), path))
  const isHeard = (path: string): boolean =>
    isWithin(path, key) && (isWithin(prefix, path) || !key.includes('/_', path.length - 1))
  return paths.some(isHeard) && !live.some((path) => isWithin(path, key))
}

/** An election is no reason to give up. */
export async function patiently<T>(ask: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (;;) {
    signal.throwIfAborted()
    try {
      return await ask()
    } catch (error) {
      if (!(error instanceof ClientError) || !error.retriable) throw error
    }
    await pause(LOOK_MS.min, signal)
  }
}
