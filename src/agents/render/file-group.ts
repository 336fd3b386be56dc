/**
 * Files that the same program reads, from the first rendering to the last. Most groups have one.
 *
 * Owns: when they are looked at, which of them a change touches, and trying again. Leaves to others: one template (`template-job.ts`), putting
 * files in place (`exchange.ts`).
 */

import { Backoff } from './backoff.ts'
import { Debounce } from './debounce.ts'
import type { Wait } from './duration.ts'
import { type Draft, Exchange } from './exchange.ts'
import type { Snapshot } from './feed.ts'
import type { GoodFiles } from './good-files.ts'
import { FollowedKeys, type Keys } from './keys.ts'
import { LastGood } from './last-good.ts'
import { meansChild } from './reload.ts'
import type { JobSettings, TemplateJob } from './template-job.ts'

/** How long a check or reload that is under way may still take when all ends: half a reload is worse than none. */
const STOP_MS_MAX = 10_000

export interface GroupHooks {
  /** Awaited before each attempt that a change or a retry begins. Never rejects. */
  before?(): Promise<void>
  /** Called after each attempt. */
  after?(): void
}

/** A template with its keys. */
type Work = readonly [job: TemplateJob, snapshots: readonly Snapshot[]]

interface Failure {
  readonly error: unknown
  readonly blamed: TemplateJob | undefined
  readonly standings: ReadonlyMap<TemplateJob, string>
}

export class FileGroup {
  readonly jobs: readonly TemplateJob[]
  /** The longest of its templates'. */
  readonly wait: Wait
  readonly #keys: Keys
  readonly #lastGood: LastGood
  readonly #settings: JobSettings
  readonly #hooks: GroupHooks
  readonly #debounce: Debounce
  readonly #over = new AbortController()
  /** Kills what runs. */
  readonly #kill = new AbortController()
  readonly #backoff = new Backoff()
  /** Those whose files may not be what their keys say. */
  readonly #due = new Set<TemplateJob>()
  #running: Promise<boolean> | undefined
  /** Where the command that is restarted reads these files. */
  readonly #goodFiles: GoodFiles | undefined
  #changed = false
  #retryTimer: NodeJS.Timeout | undefined

  constructor(
    jobs: readonly TemplateJob[],
    keys: Keys,
    settings: JobSettings,
    hooks: GroupHooks = {},
    lastGood = new LastGood(settings.log),
  ) {
    this.#lastGood = lastGood
    this.jobs = jobs
    this.#keys = keys
    this.#settings = settings
    this.#hooks = hooks
    this.#goodFiles = jobs.some(({ resource }) => meansChild(resource.reload)) ? settings.goodFiles : undefined
    const longest = (field: keyof Wait): number => Math.max(...jobs.map(({ resource }) => resource.wait[field]))
    this.wait = { minMs: longest('minMs'), maxMs: longest('maxMs') }
    this.#debounce = new Debounce(this.wait, () => void this.#begin())
  }

  /** The keys of a template have changed: looks at it when they have settled. */
  change(job: TemplateJob): void {
    if (this.#over.signal.aborted) return
    this.#due.add(job)
    job.pending = true
    if (this.#running !== undefined) this.#changed = true
    else this.#debounce.change()
  }

  /** Acts on a change that is waiting to settle. Resolves when the files have what was known at the call. */
  async hurry(): Promise<void> {
    await this.#running
    if (this.#debounce.waits) await this.#begin()
    else await this.#running
  }

  /** One attempt at all files, now; none when it was stopped. True: they are as they should be, and their readers know. Never rejects. */
  async attemptAll(): Promise<boolean> {
    while (this.#running !== undefined) await this.#running
    for (const job of this.jobs) this.#due.add(job)
    return this.#attempt(undefined)
  }

  /** Puts the last good files of the command back, from memory: the store may be away. Never rejects. */
  async restore(): Promise<void> {
    const goodFiles = this.#goodFiles
    if (goodFiles === undefined) return
    while (this.#running !== undefined) await this.#running
    if (this.#over.signal.aborted) return
    const jobs = this.jobs.filter(({ resource }) => goodFiles.good.has(resource.dest))
    this.#running = this.#place(
      new Map(jobs.map((job) => [job, goodFiles.good.get(job.resource.dest) as string])),
    ).then((failure) => {
      this.#running = undefined
      for (const job of jobs) {
        job.failed(failure?.error ?? goodFiles.error, {
          standing:
            failure === undefined ? 'the last good file is back in place' : 'cannot put the last good file back',
        })
        this.#due.add(job)
      }
      // A change may have come since the command ended.
      if (this.#keys instanceof FollowedKeys && !this.#over.signal.aborted) this.#debounce.change()
      return false
    })
    await this.#running
  }

  /** Ends it; resolves when nothing is under way. What runs is given a while. */
  async stop(): Promise<void> {
    this.#over.abort()
    this.#debounce.stop()
    clearTimeout(this.#retryTimer)
    const timer = setTimeout(() => this.#kill.abort(), STOP_MS_MAX)
    await this.#running
    clearTimeout(timer)
  }

  async #begin(): Promise<void> {
    // A retry and a change may fall together: side by side, the one that saw less could be the last to replace the file.
    if (this.#running !== undefined) {
      this.#changed = true
      return
    }
    clearTimeout(this.#retryTimer)
    this.#debounce.stop()
    await this.#attempt(this.#hooks.before, (ok) => {
      if (this.#over.signal.aborted) return
      if (ok) this.#backoff.reset()
      else this.#retryTimer = setTimeout(() => void this.#begin(), this.#backoff.next())
      if (this.#changed) this.#debounce.change()
      this.#changed = false
    })
  }

  /** @param then is called before anybody who waits for the attempt goes on. */
  #attempt(before: GroupHooks['before'], then?: (ok: boolean) => void): Promise<boolean> {
    if (this.#over.signal.aborted) return Promise.resolve(false)
    this.#running = this.#bringDue(before).then((ok) => {
      this.#running = undefined
      for (const job of this.jobs) job.pending = this.#due.has(job) && (!ok || this.#changed)
      then?.(ok)
      this.#hooks.after?.()
      return ok
    })
    return this.#running
  }

  async #bringDue(before: GroupHooks['before']): Promise<boolean> {
    for (const job of this.#due) job.pending = true
    await before?.()
    await this.#keys.prepare([...new Set([...this.#due].flatMap(({ resource }) => resource.keys))], this.#over.signal)
    if (this.#over.signal.aborted) return false
    const { works, isAllRead } = this.#takeDue()
    const failures = await this.#bringMost(works)
    // That we killed it says nothing about it. What fails by itself in its last while is told like all else.
    if (this.#kill.signal.aborted) return false
    for (const [job, snapshots] of works) {
      const failure = failures.get(job)
      if (failure === undefined) {
        job.succeeded(snapshots)
        if (!this.#settings.noop)
          this.#lastGood.keep(job.resource.dest, job.resource.keys, snapshots, this.#goodFiles?.settleMs)
      } else {
        const { error, blamed, standings } = failure
        job.failed(error, { snapshots, standing: standings.get(job), culprit: blamed === job ? undefined : blamed })
        this.#due.add(job)
      }
    }
    return isAllRead && failures.size === 0
  }

  /** In one step, so that all see the same moment. */
  #takeDue(): { readonly works: readonly Work[]; readonly isAllRead: boolean } {
    const works: Work[] = []
    let isAllRead = true
    for (const job of this.jobs.filter((one) => this.#due.has(one))) {
      try {
        const snapshots = this.#lastGood.read(job.resource.dest, this.#keys, job.resource.keys)
        if (snapshots === undefined) continue
        works.push([job, snapshots])
        this.#due.delete(job)
      } catch (error) {
        job.failed(error, {})
        isAllRead = false
      }
    }
    return { works, isAllRead }
  }

  /**
   * All together, if that can be had. If not, those are left out that are no part of the latest change: they failed with the same keys before,
   * or are broken and never were good. Otherwise one bad file would hold back its neighbours for ever.
   */
  async #bringMost(all: readonly Work[]): Promise<ReadonlyMap<TemplateJob, Failure>> {
    const failures = new Map<TemplateJob, Failure>()
    for (let works = all; works.length > 0 && !this.#kill.signal.aborted; ) {
      const failure = await this.#bring(works)
      if (failure === undefined) break
      const isLeftOut = ([job, snapshots]: Work): boolean =>
        job.failedWith(snapshots) || (job === failure.blamed && job.state.lastSuccessMs === undefined)
      const leftOut = works.some(isLeftOut) ? works.filter(isLeftOut) : works
      for (const [job] of leftOut) failures.set(job, failure)
      works = works.filter(([job]) => !failures.has(job))
    }
    return failures
  }

  async #bring(works: readonly Work[]): Promise<Failure | undefined> {
    const texts = new Map<TemplateJob, string>()
    try {
      for (const [job, snapshots] of works) texts.set(job, await job.render(snapshots))
      if (this.#goodFiles?.isFatal(byDest(texts)) === true) throw this.#goodFiles.error
    } catch (error) {
      return { error, blamed: works[texts.size]?.[0], standings: new Map() }
    }
    return this.#place(texts)
  }

  async #place(texts: ReadonlyMap<TemplateJob, string>): Promise<Failure | undefined> {
    const { noop, keepStageFile, log } = this.#settings
    const exchange = new Exchange(this.#settings, this.#kill.signal)
    const drafts: Draft[] = []
    try {
      for (const [job, text] of texts) drafts.push({ job, staged: await job.stage(text) })
      const run = (): Promise<void> => exchange.run(drafts)
      if (!noop) await (this.#goodFiles?.placing(byDest(texts), run) ?? run())
      return undefined
    } catch (error) {
      return { error, blamed: [...texts.keys()][drafts.length] ?? exchange.blamed, standings: exchange.standings }
    } finally {
      for (const { staged } of drafts) {
        if (keepStageFile) log.info({ staged: staged.path }, 'keeping the temporary file')
        else
          await staged.discard().catch((error: unknown) => log.warn({ err: error }, 'cannot remove a temporary file'))
      }
    }
  }
}

function byDest(texts: ReadonlyMap<TemplateJob, string>): ReadonlyMap<string, string> {
  return new Map([...texts].map(([{ resource }, text]) => [resource.dest, text]))
}
