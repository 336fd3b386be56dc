/**
 * Keeps a group of files up to date that the same program reads. Most groups have one file.
 *
 * It decides when to render, which files a change affects, and when to retry. `template-job.ts` renders one template, and `file-swap.ts`
 * replaces the files.
 */

import { Backoff } from '../feeds/backoff.ts'
import { Debounce } from '../feeds/debounce.ts'
import type { DebounceWait } from '../feeds/duration.ts'
import { FallbackKeys } from '../feeds/fallback-keys.ts'
import type { Snapshot } from '../feeds/feed.ts'
import { FollowedKeys, type KeySource } from '../feeds/key-source.ts'
import { FileSwap, type StagedJob } from './file-swap.ts'
import { targetsChild } from './reload.ts'
import type { FileCrash, FileTexts, JobSettings, TemplateJob } from './template-job.ts'

/** How long a running check or reload may still take at shutdown. An interrupted reload is worse than none. */
const STOP_MS_MAX = 10_000

export interface GroupHooks {
  /** Awaited before each attempt that a change or a retry starts. Never rejects. */
  before?(): Promise<void>
  /** Called after each attempt. */
  after?(): void
}

/** A template with its keys. */
type JobInput = readonly [job: TemplateJob, snapshots: readonly Snapshot[]]

interface RenderFailure {
  readonly error: unknown
  readonly failedJob: TemplateJob | undefined
  readonly fileStates: ReadonlyMap<TemplateJob, string>
}

export class FileGroup {
  readonly jobs: readonly TemplateJob[]
  /** The longest debounce times of the group's templates. */
  readonly wait: DebounceWait
  readonly #keys: KeySource
  readonly #fallback: FallbackKeys
  readonly #settings: JobSettings
  readonly #hooks: GroupHooks
  readonly #debounce: Debounce
  readonly #shutdown = new AbortController()
  /** Kills running commands. */
  readonly #kill = new AbortController()
  readonly #backoff = new Backoff()
  /** The jobs whose files may be out of date. */
  readonly #dirtyJobs = new Set<TemplateJob>()
  #running: Promise<boolean> | undefined
  /** Set if these files are read by a command that is restarted on changes. */
  readonly #rollback: JobSettings['rollback']
  #changedDuringRun = false
  #retryTimer: NodeJS.Timeout | undefined

  constructor(
    jobs: readonly TemplateJob[],
    keys: KeySource,
    settings: JobSettings,
    hooks: GroupHooks = {},
    fallback = new FallbackKeys(settings.log),
  ) {
    this.#fallback = fallback
    this.jobs = jobs
    this.#keys = keys
    this.#settings = settings
    this.#hooks = hooks
    this.#rollback = jobs.some(({ resource }) => targetsChild(resource.reload)) ? settings.rollback : undefined
    const longest = (field: keyof DebounceWait): number => Math.max(...jobs.map(({ resource }) => resource.wait[field]))
    this.wait = { minMs: longest('minMs'), maxMs: longest('maxMs') }
    this.#debounce = new Debounce(this.wait, () => void this.#startAttempt())
  }

  /** Call this when the keys of a template have changed. It is rendered after the debounce. */
  markChanged(job: TemplateJob): void {
    if (this.#shutdown.signal.aborted) return
    this.#dirtyJobs.add(job)
    job.pending = true
    if (this.#running !== undefined) this.#changedDuringRun = true
    else this.#debounce.recordChange()
  }

  /** Applies pending changes without waiting for the debounce. Resolves when the files reflect all changes known at the call. */
  async flush(): Promise<void> {
    await this.#running
    if (this.#debounce.isPending) await this.#startAttempt()
    else await this.#running
  }

  /**
   * Makes one immediate attempt at all files, unless the group was stopped. Returns true if they are up to date and reloaded. Never
   * rejects.
   */
  async attemptAll(): Promise<boolean> {
    while (this.#running !== undefined) await this.#running
    for (const job of this.jobs) this.#dirtyJobs.add(job)
    return this.#attempt(undefined)
  }

  /** Restores the command's last good files from memory, since the store may be unreachable. Never rejects. */
  async restore(crash: FileCrash): Promise<void> {
    if (this.#rollback === undefined) return
    while (this.#running !== undefined) await this.#running
    if (this.#shutdown.signal.aborted) return
    this.#rollback.crash = crash
    const jobs = this.jobs.filter(({ resource }) => crash.good.has(resource.dest))
    this.#running = this.#replaceFiles(
      new Map(jobs.map((job) => [job, crash.good.get(job.resource.dest) as string])),
    ).then((failure) => {
      this.#running = undefined
      for (const job of jobs) {
        job.recordFailure(failure?.error ?? crash.error, {
          fileState:
            failure === undefined ? 'the last good file is back in place' : 'cannot put the last good file back',
        })
        this.#dirtyJobs.add(job)
      }
      // A change may have arrived since the command exited.
      if (this.#keys instanceof FollowedKeys && !this.#shutdown.signal.aborted) this.#debounce.recordChange()
      return false
    })
    await this.#running
  }

  /** Stops the group, and resolves when it is idle. Running commands get `STOP_MS_MAX` to finish. */
  async stop(): Promise<void> {
    this.#shutdown.abort()
    this.#debounce.stop()
    clearTimeout(this.#retryTimer)
    const timer = setTimeout(() => this.#kill.abort(), STOP_MS_MAX)
    await this.#running
    clearTimeout(timer)
  }

  async #startAttempt(): Promise<void> {
    // A retry and a change may coincide. If they ran concurrently, the one with older keys could replace the file last.
    if (this.#running !== undefined) {
      this.#changedDuringRun = true
      return
    }
    clearTimeout(this.#retryTimer)
    this.#debounce.stop()
    await this.#attempt(this.#hooks.before, (ok) => {
      if (this.#shutdown.signal.aborted) return
      if (ok) this.#backoff.reset()
      else this.#retryTimer = setTimeout(() => void this.#startAttempt(), this.#backoff.nextDelayMs())
      if (this.#changedDuringRun) this.#debounce.recordChange()
      this.#changedDuringRun = false
    })
  }

  /** @param onDone Called before any caller that awaits the attempt resumes. */
  #attempt(before: GroupHooks['before'], onDone?: (ok: boolean) => void): Promise<boolean> {
    if (this.#shutdown.signal.aborted) return Promise.resolve(false)
    this.#running = this.#updateDirtyFiles(before).then((ok) => {
      this.#running = undefined
      for (const job of this.jobs) job.pending = this.#dirtyJobs.has(job) && (!ok || this.#changedDuringRun)
      onDone?.(ok)
      this.#hooks.after?.()
      return ok
    })
    return this.#running
  }

  async #updateDirtyFiles(before: GroupHooks['before']): Promise<boolean> {
    for (const job of this.#dirtyJobs) job.pending = true
    await before?.()
    await this.#keys.prepare(
      [...new Set([...this.#dirtyJobs].flatMap(({ resource }) => resource.keys))],
      this.#shutdown.signal,
    )
    if (this.#shutdown.signal.aborted) return false
    const { inputs, isAllRead } = this.#readDirtyJobKeys()
    const failures = await this.#updateAllPossible(inputs)
    // A command that we killed is not reported as failed. A command that fails by itself during shutdown is reported as usual.
    if (this.#kill.signal.aborted) return false
    for (const [job, snapshots] of inputs) {
      const failure = failures.get(job)
      if (failure === undefined) {
        job.recordSuccess(snapshots)
        if (!this.#settings.noop)
          this.#fallback.recordGood(job.resource.dest, job.resource.keys, snapshots, this.#rollback?.settleMs)
      } else {
        const { error, failedJob, fileStates } = failure
        job.recordFailure(error, {
          snapshots,
          fileState: fileStates.get(job),
          culprit: failedJob === job ? undefined : failedJob,
        })
        this.#dirtyJobs.add(job)
      }
    }
    return isAllRead && failures.size === 0
  }

  /** Reads synchronously, so that all templates see the same state of the store. */
  #readDirtyJobKeys(): { readonly inputs: readonly JobInput[]; readonly isAllRead: boolean } {
    const inputs: JobInput[] = []
    let isAllRead = true
    for (const job of this.jobs.filter((one) => this.#dirtyJobs.has(one))) {
      try {
        const snapshots = this.#fallback.read(job.resource.dest, this.#keys, job.resource.keys)
        if (snapshots === undefined) continue
        inputs.push([job, snapshots])
        this.#dirtyJobs.delete(job)
      } catch (error) {
        job.recordFailure(error, {})
        isAllRead = false
      }
    }
    return { inputs, isAllRead }
  }

  /**
   * Updates all files together if possible. After a failure, it retries without the files that are not part of the latest change: those
   * that already failed with the same keys, and a broken one that has never succeeded. Otherwise one bad file would block the others for
   * ever.
   */
  async #updateAllPossible(all: readonly JobInput[]): Promise<ReadonlyMap<TemplateJob, RenderFailure>> {
    const failures = new Map<TemplateJob, RenderFailure>()
    for (let inputs = all; inputs.length > 0 && !this.#kill.signal.aborted;) {
      const failure = await this.#updateFiles(inputs)
      if (failure === undefined) break
      const isLeftOut = ([job, snapshots]: JobInput): boolean =>
        job.lastFailedWith(snapshots) || (job === failure.failedJob && job.state.lastSuccessMs === undefined)
      const leftOut = inputs.some(isLeftOut) ? inputs.filter(isLeftOut) : inputs
      for (const [job] of leftOut) failures.set(job, failure)
      inputs = inputs.filter(([job]) => !failures.has(job))
    }
    return failures
  }

  async #updateFiles(inputs: readonly JobInput[]): Promise<RenderFailure | undefined> {
    const texts = new Map<TemplateJob, string>()
    try {
      for (const [job, snapshots] of inputs) texts.set(job, await job.render(snapshots))
      this.#refuseIfCrashed(texts)
    } catch (error) {
      return { error, failedJob: inputs[texts.size]?.[0], fileStates: new Map() }
    }
    return this.#replaceFiles(texts)
  }

  /** Files that have crashed the program are not tried again until one of them has changed. @throws RenderError */
  #refuseIfCrashed(texts: ReadonlyMap<TemplateJob, string>): void {
    const rollback = this.#rollback
    if (rollback?.crash === undefined) return
    const areIn = (files: FileTexts): boolean =>
      [...texts].every(([job, text]) => files.get(job.resource.dest) === text)
    if (!areIn(rollback.crash.bad)) rollback.crash = undefined
    else if (!areIn(rollback.crash.good)) throw rollback.crash.error
  }

  async #replaceFiles(texts: ReadonlyMap<TemplateJob, string>): Promise<RenderFailure | undefined> {
    const { noop, keepStageFile, log } = this.#settings
    const swap = new FileSwap(this.#settings, this.#kill.signal)
    const stagedJobs: StagedJob[] = []
    try {
      for (const [job, text] of texts) stagedJobs.push({ job, staged: await job.stage(text) })
      if (!noop) await swap.run(stagedJobs)
      return undefined
    } catch (error) {
      return { error, failedJob: [...texts.keys()][stagedJobs.length] ?? swap.failedJob, fileStates: swap.fileStates }
    } finally {
      for (const { staged } of stagedJobs) {
        if (keepStageFile) log.info({ staged: staged.path }, 'keeping the temporary file')
        else
          await staged.discard().catch((error: unknown) => log.warn({ err: error }, 'cannot remove a temporary file'))
      }
    }
  }
}
