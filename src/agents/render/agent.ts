/**
 * All templates of a directory.
 *
 * Owns: once, every so often, or at each change; reading the directory again; what is said of it. Leaves to others: the files (file-group),
 * the store (follower), signals and words (the command).
 */

import { pause } from '../../platform/backoff.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { Log } from '../../platform/logger.ts'
import type { StateCache } from '../state-cache.ts'
import { Backoff } from './backoff.ts'
import type { BrokenResource, ResourceDirectory } from './directory.ts'
import type { FeedSource } from './feed.ts'
import { FileGroup } from './file-group.ts'
import { Follower } from './follower.ts'
import { FetchedKeys, FollowedKeys, type Keys, type KeysUser, type Stager } from './keys.ts'
import { LastGood } from './last-good.ts'
import { groupByReaders, readersOf } from './readers.ts'
import type { TemplateResource } from './resource.ts'
import { type JobSettings, TemplateJob } from './template-job.ts'

/** The longest that a timer can wait. Milliseconds. */
const FOREVER_MS = 2 ** 31 - 1

export interface AgentOptions {
  readonly source: FeedSource
  /** Reads the directory. @throws RenderError */
  readonly load: () => ResourceDirectory
  readonly settings: JobSettings
  readonly log: Log
  readonly cache?: StateCache | undefined
  readonly stager?: Stager | undefined
  /** Followed and staged together with the keys of the templates. */
  readonly morePaths?: readonly string[]
}

export class Agent implements KeysUser {
  readonly lastGood: LastGood
  readonly #options: AgentOptions
  readonly #follower: Follower
  #jobs: readonly TemplateJob[] = []
  #groups: readonly FileGroup[] = []
  #broken: readonly BrokenResource[] = []
  #unlisten: (() => void)[] = []
  /** Somebody looks at the directory. */
  #hasBegun = false
  /** Reading the directory again, one after the other. */
  #rereading: Promise<void> = Promise.resolve()
  /** The directory was read again, and nobody has looked at it yet. */
  #isNew = false
  #wake: () => void = () => undefined
  #allGood: () => void = () => undefined
  /** Resolves when every file has been as it should be at least once. */
  readonly ready: Promise<void> = new Promise((resolve) => {
    this.#allGood = resolve
  })

  constructor(options: AgentOptions) {
    this.#options = options
    this.lastGood = new LastGood(options.log, options.cache)
    this.#follower = new Follower(options.source, options.log)
  }

  get jobs(): readonly TemplateJob[] {
    return this.#jobs
  }

  /** Files of the directory that make no template. */
  get broken(): readonly BrokenResource[] {
    return this.#broken
  }

  /** How often keys were read again because the store had lost their history, or too much had happened. */
  get resyncs(): number {
    return this.#follower.resyncs
  }

  get problem(): string | undefined {
    const failed = this.#jobs.find(({ state }) => state.error !== undefined)
    if (failed !== undefined) return `${failed.resource.name}: ${failed.state.error?.message}`
    return this.#broken.find(({ name }) => !this.#jobs.some(({ resource }) => resource.name === name))?.error.message
  }

  get failedTemplate(): KeysUser['failedTemplate'] {
    const failed = this.#jobs.find(({ state }) => state.error !== undefined)
    return failed && { name: failed.resource.name, code: failed.state.error?.code }
  }

  async refresh(): Promise<void> {
    // Once more if the directory was read again meanwhile, since that has stopped the work.
    for (let rereading: Promise<void> | undefined; rereading !== this.#rereading; ) {
      rereading = this.#rereading
      await rereading
      for (const group of this.#groups) for (const job of group.jobs) group.change(job)
      await Promise.all(this.#groups.map((group) => group.hurry()))
    }
  }

  /** Puts the files back with which the command last ran. See `GoodFiles`. */
  async restore(): Promise<void> {
    this.lastGood.doubt()
    await this.#rereading
    await Promise.all(this.#groups.map((group) => group.restore()))
    // The command may have ended before the attempt that restarted it did.
    this.lastGood.doubt()
  }

  /** Index up to which the store is known for a template; undefined: not at all. */
  seenIndex({ keys }: TemplateResource): number | undefined {
    const indexes = keys.map((key) => this.#follower.peek(key)?.index)
    return indexes.includes(undefined) ? undefined : Math.max(0, ...indexes.map((index) => index ?? 0))
  }

  /** Looks at everything once. True: there are files, and all are as they should be. @throws RenderError from the directory. */
  async once(signal: AbortSignal): Promise<boolean> {
    this.#fetchAll(this.#take(this.#options.load()))
    return (await this.#round(signal)) && this.#broken.length === 0 && this.#jobs.length > 0
  }

  /** Looks at everything every so often, and sooner after a failure, until the signal aborts. @throws RenderError from the directory, at first. */
  async every(intervalMs: number, signal: AbortSignal): Promise<void> {
    this.#hasBegun = true
    this.#fetchAll(this.#take(this.#options.load()))
    const backoff = new Backoff()
    while (!signal.aborted) {
      const good = (await this.#round(signal)) && !this.lastGood.isInUse
      if (good) backoff.reset()
      await this.#rereading
      if (!this.#isNew) await this.#nap(good ? intervalMs : Math.min(intervalMs, backoff.next()), signal)
      this.#isNew = false
    }
    await this.#stop()
  }

  /** Follows the store until the signal aborts. @throws RenderError from the directory, at first. */
  async follow(signal: AbortSignal): Promise<void> {
    this.#hasBegun = true
    await this.#followAll(this.#take(this.#options.load()))
    // Where no key is followed nothing else keeps the process alive.
    const alive = setInterval(() => undefined, FOREVER_MS)
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }))
    clearInterval(alive)
    await this.#rereading
    await this.#stop()
    await this.#follower.close()
  }

  /** Reads the directory again. When it is broken, what runs goes on, and it is said. @param signal As given to the loop. */
  reread(mode: 'every' | 'follow', signal: AbortSignal): Promise<void> {
    this.#rereading = this.#rereading.then(async () => {
      // Before anybody looks, there is nothing to read again: two works for one file would be at it side by side.
      if (signal.aborted || !this.#hasBegun) return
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
      const resources = this.#take(directory)
      // What runs may take its while, and what comes of it is for the next ones to know.
      await this.#stop()
      if (signal.aborted) return
      if (mode === 'follow') await this.#followAll(resources)
      else this.#fetchAll(resources)
      this.#isNew = true
      this.#wake()
      this.#options.log.info({ templates: resources.length }, 'the directory was read again')
    })
    return this.#rereading
  }

  /**
   * Tells of what is wrong with the directory. @returns what can be made of the rest, and of files that were good before and are
   * broken now what they said then.
   */
  #take({ resources, broken }: ResourceDirectory): readonly TemplateResource[] {
    const { log } = this.#options
    this.#broken = broken
    for (const { name, warnings } of resources) for (const warning of warnings) log.warn({ template: name }, warning)
    const before = new Map(this.#jobs.map(({ resource }) => [resource.name, resource]))
    const kept: TemplateResource[] = []
    for (const { name, error } of broken) {
      const old = before.get(name)
      if (old !== undefined) kept.push(old)
      const standing = old === undefined ? 'its file is not written' : 'its earlier settings stay'
      log.error({ template: name, code: error.code }, `${error.message}; ${standing}`)
    }
    const all = [...resources, ...kept]
    if (all.length + broken.length === 0) log.warn({}, 'there is no template resource (conf.d/*.toml): nothing to do')
    else if (all.length > 0 && all.every(({ keys }) => keys.length === 0))
      log.warn({}, 'no template resource has keys: the files are written once and not updated')
    return all
  }

  /** Until the time is over, the signal aborts, or there is a new directory to look at. */
  async #nap(ms: number, signal: AbortSignal): Promise<void> {
    const over = new AbortController()
    this.#wake = () => over.abort()
    await pause(ms, signal, over.signal)
  }

  async #followAll(resources: readonly TemplateResource[]): Promise<void> {
    const paths = [...resources.flatMap(({ keys }) => keys), ...(this.#options.morePaths ?? [])]
    await this.#follower.follow(new Set(paths))
    this.#arrange(
      resources,
      this.#options.stager?.stage(this.#follower, paths, this) ?? new FollowedKeys(this.#follower),
    )
    for (const group of this.#groups) {
      for (const job of group.jobs) {
        const feeds = job.resource.keys.flatMap((key) => this.#follower.peek(key) ?? [])
        this.#unlisten.push(...feeds.map((feed) => feed.listen(() => group.change(job))))
        this.#unlisten.push(this.lastGood.afterPatience(job.resource.dest, job.resource.keys, () => group.change(job)))
        group.change(job)
      }
    }
    if (resources.length === 0) this.#looked()
  }

  /** The keys are asked for at each attempt. */
  #fetchAll(resources: readonly TemplateResource[]): void {
    this.#arrange(resources, new FetchedKeys(this.#options.source))
  }

  /** Each job takes on what the one before it, for the same file, has come to: that one has to be stopped by now. */
  #arrange(resources: readonly TemplateResource[], keys: Keys): void {
    const { settings } = this.#options
    this.lastGood.rearrange()
    const states = new Map(this.#jobs.map(({ resource, state }) => [resource.dest, state]))
    this.#jobs = resources.map((resource) => new TemplateJob(resource, settings, states.get(resource.dest)))
    const readers = ({ resource }: TemplateJob): readonly string[] => readersOf(resource, settings)
    const after = (): void => this.#looked()
    // Files without a reload of their own go first: the reload of another file may read them.
    const isPlain = (job: TemplateJob): boolean => readers(job).length === 0 && job.resource.checkCommand === undefined
    const plain = this.#jobs
      .filter(isPlain)
      .map((job) => new FileGroup([job], keys, settings, { after }, this.lastGood))
    const others = groupByReaders(
      this.#jobs.filter((job) => !isPlain(job)),
      readers,
    ).map((jobs) => {
      const before = async (): Promise<void> => {
        await Promise.all(plain.filter(({ wait }) => wait.minMs <= group.wait.minMs).map((one) => one.hurry()))
      }
      const group = new FileGroup(jobs, keys, settings, { before, after }, this.lastGood)
      return group
    })
    this.#groups = [...plain, ...others]
  }

  /** One group after the other, until all were looked at or the signal stops them. */
  async #round(signal: AbortSignal): Promise<boolean> {
    const stop = (): void => void this.#stop()
    if (signal.aborted) stop()
    signal.addEventListener('abort', stop, { once: true })
    let good = true
    for (const group of this.#groups) good = (await group.attemptAll()) && good
    signal.removeEventListener('abort', stop)
    if (this.#jobs.length === 0) this.#looked()
    return good
  }

  #looked(): void {
    if (this.#broken.length > 0) return
    if (this.#jobs.every(({ state }) => state.lastSuccessMs !== undefined)) this.#allGood()
  }

  async #stop(): Promise<void> {
    for (const unlisten of this.#unlisten) unlisten()
    this.#unlisten = []
    await Promise.all(this.#groups.map((group) => group.stop()))
  }
}
