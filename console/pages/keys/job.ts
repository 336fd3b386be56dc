/**
 * Runs an action that changes many keys: in one transaction if possible, and otherwise key by key.
 *
 * An action that goes key by key can end midway. So it says beforehand what that would leave behind, and the user is told so after Stop,
 * after an error, and after a reload.
 */

import { signal } from '@preact/signals'
import type { TxnChange, TxnCondition, TxnSet } from '../../../src/client/keys/changes.ts'
import { transact } from '../../api/changes.ts'
import type { ClusterTarget } from '../../api/http.ts'
import { codeOf, describeWriteFailure } from '../../api/messages.ts'
import { inParallel } from './in-parallel.ts'
import { directoriesOf, leavesOf } from './subtree.ts'

/** If other clients get in the way of this many transactions, the action goes key by key. */
const ATTEMPTS_MAX = 3
const UNFINISHED_KEY = 'muster unfinished'

/** What an action has to tell when it has ended: sentences, and lists that are shown only if they have a path. */
export interface Report {
  readonly title: string
  readonly summary: string
  readonly lists: readonly (readonly [heading: string, paths: readonly string[]])[]
}

export interface Plan {
  readonly conditions: readonly TxnCondition[]
  readonly changes: readonly TxnChange[]
}

/** Writes that go key by key. */
export interface Phase {
  readonly verb: 'Writing' | 'Copying' | 'Deleting'
  /** What the store holds if the phase ends midway, and what to do then. */
  readonly ifUnfinished: string
}

export class Job {
  readonly isRunning = signal(false)
  readonly progress = signal<{ readonly verb: string; readonly done: number; readonly total: number } | undefined>()
  readonly errorMessage = signal('')
  readonly report = signal<Report | undefined>()
  #stopper = new AbortController()
  /** Empty until the first key is written. */
  #leftBehind = ''

  /** Aborted by Stop. Pass it only to reads, because the outcome of an aborted write is unknown. */
  get signal(): AbortSignal {
    return this.#stopper.signal
  }

  stop(): void {
    this.#stopper.abort()
  }

  /** Call this when the user has seen how the job ended. A failure is kept until then, because a reload fails the requests too. */
  forget(): void {
    this.#leftBehind = ''
    sessionStorage.removeItem(UNFINISHED_KEY)
  }

  #remember(leftBehind: string): void {
    if (this.#leftBehind !== leftBehind) sessionStorage.setItem(UNFINISHED_KEY, leftBehind)
    this.#leftBehind = leftBehind
  }

  /** Resolves to whether the work is done, and has nothing to tell. */
  async run(work: (job: Job) => Promise<Report | undefined>): Promise<boolean> {
    this.#stopper = new AbortController()
    this.forget()
    this.errorMessage.value = ''
    this.isRunning.value = true
    try {
      this.report.value = await work(this)
      this.forget()
      return this.report.value === undefined
    } catch (error) {
      this.errorMessage.value =
        error === this.signal.reason
          ? `Stopped. ${this.#leftBehind || 'Nothing was changed.'}`
          : `${describeWriteFailure(error, this.#leftBehind !== '')} ${this.#leftBehind}`
      return false
    } finally {
      this.isRunning.value = false
      this.progress.value = undefined
    }
  }

  /**
   * Applies a plan in one transaction, and plans again after an error of `conflicts`.
   *
   * @returns The last plan. If it was not applied, nothing has been written.
   */
  async transact<T extends Plan>(
    cluster: ClusterTarget,
    note: string,
    conflicts: readonly number[],
    makePlan: (attempt: number) => Promise<T>,
  ): Promise<T & { readonly isApplied: boolean }> {
    for (let attempt = 1; ; attempt += 1) {
      const plan = await makePlan(attempt)
      this.signal.throwIfAborted()
      try {
        const isApplied = plan.changes.length === 0 || (await transact(cluster, plan.conditions, plan.changes, note))
        return { ...plan, isApplied }
      } catch (error) {
        if (!conflicts.includes(codeOf(error))) throw error
        if (attempt === ATTEMPTS_MAX) return { ...plan, isApplied: false }
      }
    }
  }

  /** Calls `write` for each node. A directory is written before its contents, and deleted after them. @param nodes Parents first. */
  async each<T extends Pick<TxnSet, 'dir'>>(
    { verb, ifUnfinished }: Phase,
    nodes: readonly T[],
    write: (node: T) => Promise<void>,
  ): Promise<void> {
    // A write that fails may have been applied, so the advice of the phase before is void from the start.
    if (this.#leftBehind !== '') this.#remember(ifUnfinished)
    let done = 0
    const step = async (node: T): Promise<void> => {
      this.signal.throwIfAborted()
      this.progress.value = { verb, done, total: nodes.length }
      await write(node)
      this.#remember(ifUnfinished)
      done += 1
    }
    if (verb !== 'Deleting') for (const directory of directoriesOf(nodes)) await step(directory)
    await inParallel(leavesOf(nodes), step)
    if (verb === 'Deleting') for (const directory of directoriesOf(nodes).toReversed()) await step(directory)
  }
}

/** The job that was going key by key when this tab was reloaded, if there was one. */
export function findInterruptedJob(): Job | undefined {
  const leftBehind = sessionStorage.getItem(UNFINISHED_KEY)
  if (leftBehind === null) return undefined
  const job = new Job()
  job.errorMessage.value = `The page was reloaded or left before the work was done. ${leftBehind}`
  return job
}
