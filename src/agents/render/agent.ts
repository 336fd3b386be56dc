/**
 * Renders all templates of a directory: once, at an interval, or on each change. It also reloads the directory and logs its problems.
 *
 * `file-group.ts` writes the files, `follower.ts` follows the store, and the CLI handles signals and arguments.
 */

import { pause } from '../../platform/backoff.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { Log } from '../../platform/logger.ts'
import { Backoff } from '../feeds/backoff.ts'
import { FallbackKeys } from '../feeds/fallback-keys.ts'
import type { FeedSource } from '../feeds/feed.ts'
import { PathWatcher } from '../feeds/follower.ts'
import { FetchedKeys, FollowedKeys, type KeyConsumer, type KeySource, type RolloutGate } from '../feeds/key-source.ts'
import type { StateCache } from '../state-cache.ts'
import type { BrokenResource, ResourceDirectory } from './directory.ts'
import { FileGroup } from './file-group.ts'
import { groupByReaders, readersOf } from './readers.ts'
import { targetsChild } from './reload.ts'
import type { TemplateResource } from './resource.ts'
import { type FileCrash, type JobSettings, TemplateJob } from './template-job.ts'

/** The longest delay that a timer supports. */
const TIMER_MS_MAX = 2 ** 31 - 1

export interface RenderAgentOptions {
  readonly source: FeedSource
  /** Reads the directory. @throws RenderError */
  readonly load: () => ResourceDirectory
  readonly settings: JobSettings
  readonly log: Log
  readonly cache?: StateCache | undefined
  readonly rolloutGate?: RolloutGate | undefined
  /** Further paths that are followed, and passed to the `rolloutGate`, together with the keys of the templates. */
  readonly extraPaths?: readonly string[]
}

export class RenderAgent implements KeyConsumer {
  readonly fallback: FallbackKeys
  readonly #options: RenderAgentOptions
  readonly #follower: PathWatcher
  #jobs: readonly TemplateJob[] = []
  #groups: readonly FileGroup[] = []
  #broken: readonly BrokenResource[] = []
  #unlisten: (() => void)[] = []
  /** `poll` or `follow` has been called. */
  #hasStarted = false
  /** Serializes the reloads of the directory. */
  #reloading: Promise<void> = Promise.resolve()
  /** The directory was reloaded, and its templates have not been rendered yet. */
  #hasNewDirectory = false
  #wake: () => void = () => undefined
  #resolveReady: () => void = () => undefined
  /** Resolves when every file has been up to date at least once. */
  readonly ready: Promise<void> = new Promise((resolve) => {
    this.#resolveReady = resolve
  })

  constructor(options: RenderAgentOptions) {
    this.#options = options
    this.fallback = new FallbackKeys(options.log, options.cache)
    this.#follower = new PathWatcher(options.source, options.log)
  }

  get jobs(): readonly TemplateJob[] {
    return this.#jobs
  }

  /** The keys that have gone into the files of the child process. A file with a reload of its own is for another program. */
  get keysOfChild(): ReadonlySet<string> {
    return new Set(this.#jobs.flatMap(({ resource, keysRead }) => (targetsChild(resource.reload) ? keysRead : [])))
  }

  /** The resource files that could not be loaded. */
  get broken(): readonly BrokenResource[] {
    return this.#broken
  }

  /** How often keys were read again because the store had lost their history, or too many changes had happened. */
  get resyncs(): number {
    return this.#follower.resyncs
  }

  get problem(): string | undefined {
    const failed = this.#jobs.find(({ state }) => state.error !== undefined)
    if (failed !== undefined) return `${failed.resource.name}: ${failed.state.error?.message}`
    return this.#broken.find(({ name }) => !this.#jobs.some(({ resource }) => resource.name === name))?.error.message
  }

  get failedTemplate(): KeyConsumer['failedTemplate'] {
    const failed = this.#jobs.find(({ state }) => state.error !== undefined)
    return failed && { name: failed.resource.name, code: failed.state.error?.code }
  }

  async refresh(): Promise<void> {
    // Repeat if the directory was reloaded meanwhile, since a reload stops the jobs.
    for (let reloading: Promise<void> | undefined; reloading !== this.#reloading;) {
      reloading = this.#reloading
      await reloading
      for (const group of this.#groups) for (const job of group.jobs) group.markChanged(job)
      await Promise.all(this.#groups.map((group) => group.flush()))
    }
  }

  /** Puts back the files with which the command last ran. */
  async restore(crash: FileCrash): Promise<void> {
    this.fallback.discardPending()
    await this.#reloading
    await Promise.all(this.#groups.map((group) => group.restore(crash)))
    // The command may have exited before the attempt that restarted it had finished.
    this.fallback.discardPending()
  }

  /** The store index up to which a template's keys have been read. Undefined if some have not been read yet. */
  seenIndex({ keys }: TemplateResource): number | undefined {
    const indexes = keys.map((key) => this.#follower.feedOf(key)?.index)
    return indexes.includes(undefined) ? undefined : Math.max(0, ...indexes.map((index) => index ?? 0))
  }

  /**
   * Renders everything once. Returns true if there are templates, and all files are up to date. @throws RenderError if the directory cannot
   * be read.
   */
  async renderOnce(signal: AbortSignal): Promise<boolean> {
    this.#createFetchingJobs(this.#acceptDirectory(this.#options.load()))
    return (await this.#renderAll(signal)) && this.#broken.length === 0 && this.#jobs.length > 0
  }

  /**
   * Renders everything at an interval, and sooner after a failure, until the signal aborts. @throws RenderError if the directory cannot be
   * read at the start.
   */
  async poll(intervalMs: number, signal: AbortSignal): Promise<void> {
    this.#hasStarted = true
    this.#createFetchingJobs(this.#acceptDirectory(this.#options.load()))
    const backoff = new Backoff()
    while (!signal.aborted) {
      const succeeded = (await this.#renderAll(signal)) && !this.fallback.isInUse
      if (succeeded) backoff.reset()
      await this.#reloading
      if (!this.#hasNewDirectory)
        await this.#sleep(succeeded ? intervalMs : Math.min(intervalMs, backoff.nextDelayMs()), signal)
      this.#hasNewDirectory = false
    }
    await this.#stop()
  }

  /** Follows the store until the signal aborts. @throws RenderError if the directory cannot be read at the start. */
  async follow(signal: AbortSignal): Promise<void> {
    this.#hasStarted = true
    await this.#createFollowingJobs(this.#acceptDirectory(this.#options.load()))
    // If no key is followed, nothing else keeps the process alive.
    const keepAliveTimer = setInterval(() => undefined, TIMER_MS_MAX)
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }))
    clearInterval(keepAliveTimer)
    await this.#reloading
    await this.#stop()
    await this.#follower.close()
  }

  /**
   * Reloads the directory. If that fails, the error is logged and the current jobs continue. @param signal The signal that was passed to
   * `poll` or `follow`.
   */
  reloadDirectory(mode: 'every' | 'follow', signal: AbortSignal): Promise<void> {
    this.#reloading = this.#reloading.then(async () => {
      // Before the start there is nothing to reload, and two jobs would run concurrently for one file.
      if (signal.aborted || !this.#hasStarted) return
      let directory: ResourceDirectory
      try {
        directory = this.#options.load()
      } catch (error) {
        this.#options.log.error(
          {},
          `cannot read the directory again, so the earlier settings stay: ${messageOf(error)}`,
        )
        return
      }
      const resources = this.#acceptDirectory(directory)
      // Running jobs may take a while to stop, and their successors need their final state.
      await this.#stop()
      if (signal.aborted) return
      if (mode === 'follow') await this.#createFollowingJobs(resources)
      else this.#createFetchingJobs(resources)
      this.#hasNewDirectory = true
      this.#wake()
      this.#options.log.info({ templates: resources.length }, 'the directory was read again')
    })
    return this.#reloading
  }

  /**
   * Logs the problems of the directory. @returns the valid resources, plus the previous definitions of resources that were valid before and
   * are broken now.
   */
  #acceptDirectory({ resources, broken }: ResourceDirectory): readonly TemplateResource[] {
    const { log } = this.#options
    this.#broken = broken
    for (const { name, warnings } of resources) for (const warning of warnings) log.warn({ template: name }, warning)
    const before = new Map(this.#jobs.map(({ resource }) => [resource.name, resource]))
    const kept: TemplateResource[] = []
    for (const { name, error } of broken) {
      const old = before.get(name)
      if (old !== undefined) kept.push(old)
      const consequence = old === undefined ? 'its file is not written' : 'its earlier settings stay'
      log.error({ template: name, code: error.code }, `${error.message}; ${consequence}`)
    }
    const all = [...resources, ...kept]
    if (all.length + broken.length === 0) log.warn({}, 'there is no template resource (conf.d/*.toml): nothing to do')
    else if (all.length > 0 && all.every(({ keys }) => keys.length === 0))
      log.warn({}, 'no template resource has keys: the files are written once and not updated')
    return all
  }

  /** Sleeps until the time has passed, the signal aborts, or the directory has been reloaded. */
  async #sleep(ms: number, signal: AbortSignal): Promise<void> {
    const wakeUp = new AbortController()
    this.#wake = () => wakeUp.abort()
    await pause(ms, signal, wakeUp.signal)
  }

  async #createFollowingJobs(resources: readonly TemplateResource[]): Promise<void> {
    const paths = [...resources.flatMap(({ keys }) => keys), ...(this.#options.extraPaths ?? [])]
    await this.#follower.follow(new Set(paths))
    this.#createJobs(
      resources,
      this.#options.rolloutGate?.attach(this.#follower, paths, this) ?? new FollowedKeys(this.#follower),
    )
    for (const group of this.#groups) {
      for (const job of group.jobs) {
        const feeds = job.resource.keys.flatMap((key) => this.#follower.feedOf(key) ?? [])
        this.#unlisten.push(...feeds.map((feed) => feed.listen(() => group.markChanged(job))))
        this.#unlisten.push(
          this.fallback.afterGracePeriod(job.resource.dest, job.resource.keys, () => group.markChanged(job)),
        )
        group.markChanged(job)
      }
    }
    if (resources.length === 0) this.#checkReady()
  }

  /** Creates jobs that fetch their keys at each attempt. */
  #createFetchingJobs(resources: readonly TemplateResource[]): void {
    this.#createJobs(resources, new FetchedKeys(this.#options.source))
  }

  /** Each job inherits the state of the previous job for the same file, which must have stopped by now. */
  #createJobs(resources: readonly TemplateResource[], keys: KeySource): void {
    const { settings } = this.#options
    this.fallback.resetConsumers()
    const states = new Map(this.#jobs.map(({ resource, state }) => [resource.dest, state]))
    this.#jobs = resources.map((resource) => new TemplateJob(resource, settings, states.get(resource.dest)))
    const readers = ({ resource }: TemplateJob): readonly string[] => readersOf(resource, settings)
    const after = (): void => this.#checkReady()
    // Files without a reload of their own go first, because the reload of another file may read them.
    const isStandalone = (job: TemplateJob): boolean =>
      readers(job).length === 0 && job.resource.checkCommand === undefined
    const standaloneGroups = this.#jobs
      .filter(isStandalone)
      .map((job) => new FileGroup([job], keys, settings, { after }, this.fallback))
    const reloadGroups = groupByReaders(
      this.#jobs.filter((job) => !isStandalone(job)),
      readers,
    ).map((jobs) => {
      const before = async (): Promise<void> => {
        await Promise.all(
          standaloneGroups.filter(({ wait }) => wait.minMs <= group.wait.minMs).map((one) => one.flush()),
        )
      }
      const group = new FileGroup(jobs, keys, settings, { before, after }, this.fallback)
      return group
    })
    this.#groups = [...standaloneGroups, ...reloadGroups]
  }

  /** Renders one group after the other, until all are done or the signal aborts. */
  async #renderAll(signal: AbortSignal): Promise<boolean> {
    const stop = (): void => void this.#stop()
    if (signal.aborted) stop()
    signal.addEventListener('abort', stop, { once: true })
    let succeeded = true
    for (const group of this.#groups) succeeded = (await group.attemptAll()) && succeeded
    signal.removeEventListener('abort', stop)
    if (this.#jobs.length === 0) this.#checkReady()
    return succeeded
  }

  #checkReady(): void {
    if (this.#broken.length > 0) return
    if (this.#jobs.every(({ state }) => state.lastSuccessMs !== undefined)) this.#resolveReady()
  }

  async #stop(): Promise<void> {
    for (const unlisten of this.#unlisten) unlisten()
    this.#unlisten = []
    await Promise.all(this.#groups.map((group) => group.stop()))
  }
}
