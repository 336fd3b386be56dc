/**
 * Lists the changes that a stopped rollout holds back, with the one command that takes them all back.
 *
 * Any change since the last good version may be the one at fault, so none is singled out. A cohort is the participants ("copies") of a
 * group that follow the same paths.
 */
import { type ChangeScope, changesIn } from '../client/keys/newest-change.ts'
import { type ChangeJson, eventIndexOf } from '../client/keys/node.ts'
import { type HistorySource, reachesBack } from '../client/keys/past-events.ts'
import { failureIn } from '../rollout/failure.ts'
import { type Cohort, groupOf } from '../rollout/records.ts'
import { type RolloutStatus, statusesOf } from '../rollout/status.ts'
import { pluralize } from './item.ts'

/** Older changes of a rollout, and further keys of a change, are only counted. */
export const LISTED_MAX = { changes: 50, keys: 3 } as const

/** A single write or a transaction. */
export interface ListedChange {
  /** The index of its last write. */
  readonly index: number
  readonly time?: string | undefined
  readonly author?: string | undefined
  readonly note?: string | undefined
  readonly keys: readonly string[]
  /** The number of further keys. */
  readonly omittedKeys: number
}

export interface SinceGood {
  /** Newest first. */
  readonly changes: readonly ListedChange[]
  /** The number of older changes. */
  readonly omitted: number
  /** Why there may be more changes than these. */
  readonly notice?: string | undefined
  /** The words of the command that takes all changes back, not yet quoted for a shell. */
  readonly revert?: readonly string[] | undefined
}

/** The keys of a cohort since its last good version. */
type RefusedScope = ChangeScope & { readonly except: readonly string[]; readonly after: number }

export interface Rollout {
  readonly status: RolloutStatus
  /** Set if a copy has refused a version. A rollout that a full store has stopped has nothing to take back. */
  readonly refused: RefusedScope | undefined
}

/** The rollouts to show. It groups the cohorts first, because `statusesOf` compares each with all that it is given. */
export function rolloutsOf(cohorts: readonly Cohort[]): readonly Rollout[] {
  return [...Map.groupBy(cohorts, groupOf).values()].flatMap((ofGroup) =>
    statusesOf(ofGroup).map((status) => {
      const { paths, good, target } = status
      const state = ofGroup
        .filter(failureIn)
        .find(({ state }) => `${state?.paths}` === `${paths}` && state?.target.id === target.id)?.state
      const isRefused = state !== undefined && status.failure !== undefined
      return { status, refused: isRefused ? { paths, except: state.live, after: good.index } : undefined }
    }),
  )
}

/** Reads the changes of all refused rollouts in one pass. Never rejects: the status must be shown even without the history. */
export async function readSinceGood(
  source: HistorySource,
  rollouts: readonly Rollout[],
): Promise<ReadonlyMap<Rollout, SinceGood>> {
  const searches = rollouts.flatMap((rollout) =>
    rollout.refused === undefined ? [] : { ...rollout.refused, rollout, list: new ChangeList() },
  )
  const dated = searches.filter(({ after }) => after > 0).sort((a, b) => a.after - b.after)
  try {
    const onDenied = ({ list }: (typeof dated)[number]): void => {
      list.notice = 'you may not read all keys of this group, so changes may be missing'
    }
    for await (const { scope, event } of changesIn(source, dated, { onDenied })) scope.list.add(event)
    // A history that reaches back to one index reaches back to all later ones.
    for (const { paths, after, list } of dated) {
      if (await reachesBack(source, paths, after)) break
      list.notice ??= `the history may not reach back to index ${after}, so older changes may be missing`
    }
  } catch (error) {
    for (const { list } of dated) list.notice ??= `the history could not be read: ${(error as Error).message}`
  }
  return new Map(searches.map((search) => [search.rollout, search.list.summary(search)]))
}

/** Such as "/app/a, /app/b and 4 more keys". */
export function keysText({ keys, omittedKeys }: ListedChange): string {
  return keys.join(', ') + (omittedKeys === 0 ? '' : ` and ${pluralize(omittedKeys, 'more key')}`)
}

/** The member's history bounds its size. */
class ChangeList {
  notice: string | undefined
  readonly #byIndex = new Map<number, Omit<ListedChange, 'keys' | 'omittedKeys'> & { readonly keys: Set<string> }>()

  add(event: ChangeJson): void {
    const { time, author, transaction, node } = event
    const index = transaction?.lastIndex ?? eventIndexOf(event)
    const change = this.#byIndex.get(index) ?? { index, time, author, note: transaction?.note, keys: new Set() }
    change.keys.add(node.key ?? '/')
    this.#byIndex.set(index, change)
  }

  summary({ paths, except, after }: RefusedScope): SinceGood {
    if (!(after > 0))
      return { changes: [], omitted: 0, notice: 'the index of the last good version is not known; see muster history' }
    const all = [...this.#byIndex.values()].sort((a, b) => b.index - a.index)
    const changes = all.slice(0, LISTED_MAX.changes).map(({ keys, ...change }) => ({
      ...change,
      keys: [...keys].sort().slice(0, LISTED_MAX.keys),
      omittedKeys: Math.max(0, keys.size - LISTED_MAX.keys),
    }))
    const omitted = all.length - changes.length
    if (all.length === 0 && this.notice === undefined)
      return { changes, omitted, notice: 'the history has no change of a key without a TTL; see muster history' }
    // Copies write the paths, and a word that is no path could be taken for an option.
    const arePaths = [...paths, ...except].every((path) => `${path}`.startsWith('/'))
    const revert = ['muster', 'revert', ...paths, ...except.flatMap((path) => ['--except', path]), '--to', `${after}`]
    return { changes, omitted, notice: this.notice, revert: arePaths ? revert : undefined }
  }
}
