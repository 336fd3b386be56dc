/**
 * One instance in the store: written, kept alive, compared, removed.
 *
 * Owns: the order of writes, re-registering what is gone, giving way to a later registration,
 * back-off, the quiet comparison. Leaves to others: which keys (`layouts/`), what the instance's status is (announcement), renewing
 * (heartbeat, refresher).
 *
 * All requests of one registration go one after the other, so that nothing overtakes: an address never comes before its
 * metadata, and a removal never before the write that it takes back. That holds within each layout; one that fails holds up no other.
 */

import { keysOf, type PlacedKey } from '../../catalog/layouts/keys.ts'
import type { LayoutName } from '../../catalog/layouts/layout.ts'
import { isRoutable, type ServiceInstance } from '../../catalog/record.ts'
import type { RegistrationSettings } from '../../catalog/settings.ts'
import { ClientError } from '../../client/errors.ts'
import { backoffMs } from '../../platform/backoff.ts'
import { Sleeper } from '../../platform/sleeper.ts'
import type { AgentLog } from '../log.ts'
import type { AgentContext } from './context.ts'
import { type Heartbeat, type Renewable, spreadMs } from './heartbeat.ts'
import { HeldKeys } from './held-keys.ts'
import { isElsewhere, KeyOwner, type OtherOwner } from './key-owner.ts'
import { isRefusal, type OutageLog } from './outage-log.ts'
import type { StoreState } from './ports.ts'
import { isJudged } from './previous-registration.ts'
import { Refresher } from './refresher.ts'
import type { Semaphore } from './semaphore.ts'

/** Once closing begins, so long for what is under way before it is cut off. Milliseconds. */
const UNDER_WAY_MS_MAX = 300
const BACK_OFF_MS_MAX = 5_000

type RegistrationParts = Pick<AgentContext, 'store' | 'settings' | 'storeGate' | 'heartbeat' | 'outages' | 'log'>

/** What happens when another address has the id. */
interface Collision {
  /** Otherwise the first write replaces whatever is there. */
  readonly looksFirst: boolean
  move(): void
}

export class Registration implements Renewable {
  readonly #heartbeat: Heartbeat
  readonly #settings: RegistrationSettings
  readonly #gate: Semaphore
  readonly #outages: OutageLog
  readonly #keyOwner: KeyOwner
  readonly #log: AgentLog
  readonly #collision: Collision | undefined
  readonly #alarm = new Sleeper()
  readonly #over = new AbortController()
  readonly #held: HeldKeys
  readonly #refresher: Refresher
  #instance: ServiceInstance | undefined
  #exposedPort = 0
  #wanted: readonly PlacedKey[] = []
  #wantedVersion = 0
  #storedVersion = 0
  #settling: PromiseWithResolvers<void> | undefined
  #stopped = false
  /** Whether the id has been ours: whoever stands there from then on came later. */
  #wasOurs = false
  #wasJudged = false
  #hasYielded = false
  #state: StoreState = 'pending'
  #error: Error | undefined
  #seenAtMs: number | undefined
  #failures = 0
  /** Infinite while the agent's heartbeat does it. 0: that has just asked for one. */
  #beatAtMs = 0
  /** 0: somebody has asked for a comparison. */
  #resyncAtMs = 0
  #running: Promise<void> | undefined

  /** @param collision Missing: the later registration wins. */
  constructor({ store, settings, storeGate, heartbeat, outages, log }: RegistrationParts, collision?: Collision) {
    this.#collision = collision
    this.#heartbeat = heartbeat
    this.#held = new HeldKeys(store)
    this.#settings = settings
    this.#gate = storeGate
    this.#outages = outages
    this.#keyOwner = new KeyOwner(store, settings.layouts)
    this.#refresher = new Refresher(store, this.#held, this.#keyOwner, log)
    this.#log = log
  }

  get state(): StoreState {
    return this.#state
  }

  /** Why the store is away or refuses; undefined when it does not. */
  get error(): Error | undefined {
    return this.#error
  }

  /** How long ago the store last agreed with what is wanted, milliseconds; undefined: never. */
  get agreedMsAgo(): number | undefined {
    return this.#seenAtMs === undefined ? undefined : performance.now() - this.#seenAtMs
  }

  get ttl(): number {
    return this.#instance?.ttl ?? 0
  }

  get aliveKeys(): readonly PlacedKey[] {
    return this.#held.alive().map(({ key }) => key)
  }

  get settledKeys(): readonly PlacedKey[] | undefined {
    const isAtWork = this.#failures > 0 || this.#storedVersion !== this.#wantedVersion
    return isAtWork || this.#stopped || this.#hasYielded ? undefined : this.#wanted
  }

  renewed(): void {
    // Otherwise the loop is at work, and knows better.
    if (this.settledKeys !== undefined) this.#agreed()
  }

  recovered(): void {
    this.#log.warn({ path: this.#wanted[0]?.path }, 'the registration was removed: registering again')
    // Permanent keys are not renewed, and are gone too if the store has come back empty.
    for (const key of this.#wanted) if (key.kind === 'shared') this.#held.expect(key)
    this.#alarm.wake()
    this.renewed()
  }

  missed(error: ClientError): void {
    this.#noteFailure(error)
  }

  refreshAlone(): void {
    this.#beatAtMs = 0
    this.#alarm.wake()
  }

  /**
   * Says what should stand in the store from now on; undefined: nothing. Returns at once; see `settled`.
   * Name and id must stay those of the first call. @param exposedPort the port within the container
   */
  want(instance: ServiceInstance | undefined, exposedPort = instance?.port): void {
    this.#instance = instance ?? this.#instance
    this.#exposedPort = exposedPort ?? this.#exposedPort
    this.#wanted = instance === undefined ? [] : this.#keysOf(instance)
    this.#wantedVersion++
    this.#running ??= this.#run()
    // An earlier agent may have left its address.
    if (instance !== undefined && !this.#wasJudged && isJudged(instance)) {
      this.#wasJudged = true
      if (!isRoutable(instance)) this.resync()
    }
    this.#alarm.wake()
  }

  /**
   * Resolves once the store holds what was wanted last, or somebody else's later registration, and stays open while the store is away.
   * Rejects when closed before.
   */
  settled(): Promise<void> {
    if (this.#storedVersion === this.#wantedVersion) return Promise.resolve()
    if (this.#stopped) return Promise.reject(new Error('the registration is closed'))
    if (this.#settling === undefined) {
      this.#settling = Promise.withResolvers()
      this.#settling.promise.catch(() => {})
    }
    return this.#settling.promise
  }

  /** Compares with the store now. */
  resync(): void {
    this.#resyncAtMs = 0
    this.#alarm.wake()
  }

  /**
   * Ends the heartbeat and, unless told otherwise, removes what was written. Resolves within the time, whatever the store does;
   * true when nothing of ours is left there.
   */
  async close(deregister: boolean, timeoutMs: number): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs
    this.#stopped = true
    this.#alarm.wake()
    const cut = setTimeout(() => this.#over.abort(), Math.min(UNDER_WAY_MS_MAX, timeoutMs))
    await this.#running
    clearTimeout(cut)
    this.#settling?.reject(new Error('the registration was closed'))
    this.#state = 'closed'
    if (!deregister) return this.#held.size === 0
    this.#wanted = []
    const signal = AbortSignal.timeout(Math.max(1, Math.ceil(deadlineMs - performance.now())))
    for (let tries = 1; this.#held.size > 0 && !signal.aborted; tries++) {
      try {
        const failures = await this.#gate.run(() => this.#reconcile(signal))
        this.#error = failures[0]
        // What is refused for good will not be granted before the time is over.
        if (failures.length > 0 && failures.every(isRefusal)) break
      } catch (error) {
        if (!(error instanceof ClientError) && !signal.aborted) throw error
        this.#error = error as Error
      }
      if (this.#held.size === 0) break
      await new Sleeper().sleepUntil(Math.min(deadlineMs, performance.now() + backoffMs(tries, 500)))
    }
    return [...this.#held.values()].every(({ key }) => key.kind === 'shared' || key.kind === 'common')
  }

  async #run(): Promise<void> {
    const { refreshMs, resyncMs } = this.#settings
    using _joined = { [Symbol.dispose]: this.#heartbeat.join(this) }
    this.#beatAfter(performance.now() + spreadMs(refreshMs))
    this.#resyncAtMs = performance.now() + resyncMs * (0.5 + Math.random() / 2)
    while (!this.#stopped) {
      try {
        await this.#gate.run(() => this.#step())
        await this.#alarm.sleepUntil(Math.min(this.#beatAtMs, this.#resyncAtMs))
      } catch (error) {
        if (this.#stopped) return
        if (!(error instanceof ClientError)) throw error
        await this.#alarm.sleepUntil(performance.now() + this.#failed(error))
      }
    }
  }

  /** One thing that is due, and what follows from it. */
  async #step(): Promise<void> {
    if (this.#stopped) return
    const { signal } = this.#over
    const version = this.#wantedVersion
    const nowMs = performance.now()
    // Also while a change cannot be written: what stands there has to live on.
    if (nowMs >= this.#beatAtMs) {
      const { refreshMs } = this.#settings
      const nextMs = nowMs + (this.#beatAtMs === 0 ? spreadMs(refreshMs) : refreshMs)
      const another = this.#hasYielded ? undefined : await this.#refresher.refresh(this.ttl, signal)
      if (another !== undefined) this.#yield(another)
      if (this.#hasYielded) await this.#lookWhetherGone(signal)
      this.#beatAfter(nextMs)
    }
    let failures = await this.#reconcile(signal)
    if (nowMs >= this.#resyncAtMs) {
      if (!this.#hasYielded) await this.#compare(this.#resyncAtMs === 0, signal)
      this.#resyncAtMs = nowMs + this.#settings.resyncMs * (0.9 + Math.random() / 10)
      if (failures.length === 0) failures = await this.#reconcile(signal)
    }
    if (failures[0] !== undefined) throw failures[0]
    this.#failures = 0
    // This step may have asked the store nothing.
    if (!this.#heartbeat.isFailing || this.aliveKeys.length === 0) this.#agreed()
    if (version !== this.#wantedVersion) return
    this.#storedVersion = version
    this.#settling?.resolve()
    this.#settling = undefined
  }

  /**
   * Makes the store hold what is wanted: first what has to go, backwards, then what is missing, in order. A layout ends at its first
   * failure, so that its order holds; the others go on. The failures, in order.
   */
  async #reconcile(signal: AbortSignal): Promise<readonly ClientError[]> {
    const wanted = this.#wanted
    const paths = new Set(wanted.map(({ path }) => path))
    const surplus = [...this.#held.values()].reverse().filter(({ key }) => !paths.has(key.path))
    const isMissing = (key: PlacedKey): boolean => this.#held.lacks(key)
    if (this.#hasYielded || (surplus.length === 0 && !wanted.some(isMissing))) return []
    await this.#heartbeat.untilRecovered(signal)
    const another = await this.#findAnother(wanted, signal)
    if (another !== undefined) {
      this.#yield(another)
      return []
    }
    const failures = new Map<LayoutName, ClientError>()
    if (surplus.length > 0) await this.#sayWhyFirst(wanted, signal)
    for (const held of surplus) {
      const isWithin = (): Promise<boolean | undefined> => this.#isWithin(held.key, signal)
      await this.#attempt(held.key, failures, () => this.#held.remove(held, isWithin, signal))
    }
    for (const key of wanted) {
      // A change that came meanwhile may be to take this very address away.
      if (wanted !== this.#wanted) break
      if (isMissing(key)) await this.#attempt(key, failures, () => this.#write(key, signal))
    }
    return [...failures.values()]
  }

  async #findAnother(wanted: readonly PlacedKey[], signal: AbortSignal): Promise<OtherOwner | undefined> {
    if (!this.#wasOurs)
      return this.#collision?.looksFirst ? this.#keyOwner.claim(wanted, this.ttl, this.#held, signal) : undefined
    const keys = [...[...this.#held.values()].map(({ key }) => key), ...wanted]
    return this.#keyOwner.findAnother(new Map(keys.map((key) => [key.path, key])).values(), signal)
  }

  async #attempt({ path, layout }: PlacedKey, failures: Map<LayoutName, ClientError>, work: () => Promise<void>) {
    if (failures.has(layout)) return
    try {
      await work()
      this.#outages.keyGranted(path)
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      failures.set(layout, error)
      if (isRefusal(error)) this.#outages.keyRefused(path, error)
    }
  }

  async #write(key: PlacedKey, signal: AbortSignal): Promise<void> {
    this.#keyOwner.note(key)
    await this.#held.write(key, this.ttl, signal)
    if (this.#keyOwner.tells(key)) this.#wasOurs = true
  }

  /**
   * Between losing its address and saying why, an instance would be missing from every list, and Prometheus would drop it for a while. So
   * a record that is there is rewritten first. If that fails the address goes all the same.
   */
  async #sayWhyFirst(wanted: readonly PlacedKey[], signal: AbortSignal): Promise<void> {
    const record = wanted.find(({ layout, identifiesOwner: tells }) => layout === 'registrator' && tells === true)
    if (record === undefined || this.#held.get(record.path)?.sure !== true || !this.#held.lacks(record)) return
    await this.#attempt(record, new Map(), () => this.#write(record, signal))
  }

  #beatAfter(atMs: number): void {
    this.#beatAtMs = this.#heartbeat.isShared && !this.#hasYielded ? Number.POSITIVE_INFINITY : atMs
  }

  /** Looks at every key that is ours when it is there; nothing is written where nothing differs. */
  async #compare(isAskedFor: boolean, signal: AbortSignal): Promise<void> {
    // The shared heartbeat compares these each time.
    const known = new Set(this.#heartbeat.isShared && !isAskedFor ? this.aliveKeys.map(({ path }) => path) : [])
    for (const key of this.#keysWhenHealthy().filter(({ path }) => !known.has(path))) {
      try {
        const wanted = this.#wanted.find(({ path }) => path === key.path)
        const another = await this.#refresher.compare(key, wanted, () => this.#isWithin(key, signal), signal)
        if (another !== undefined) return this.#yield(another)
      } catch (error) {
        if (!isRefusal(error)) throw error
        this.#outages.keyRefused(key.path, error)
      }
    }
  }

  #yield(another: OtherOwner): void {
    this.#held.clear()
    this.#hasYielded = true
    this.#beatAtMs = Math.min(this.#beatAtMs, performance.now() + this.#settings.refreshMs)
    if (this.#collision !== undefined && isElsewhere(another, this.#keysWhenHealthy())) this.#collision.move()
    else this.#log.warn(another, 'a later registration has this id: leaving it alone until it is gone')
  }

  async #lookWhetherGone(signal: AbortSignal): Promise<void> {
    if (!(await this.#keyOwner.isFree(this.#keysWhenHealthy(), signal))) return
    this.#hasYielded = false
    this.#wasOurs = false
    this.#log.warn({ path: this.#keysWhenHealthy()[0]?.path }, 'the later registration is gone: registering again')
  }

  #isWithin({ path, layout }: PlacedKey, signal: AbortSignal): Promise<boolean | undefined> {
    const inside = this.#keysWhenHealthy().find((each) => each.identifiesOwner === true && each.layout === layout)
    return this.#keyOwner.isWithin(path, inside, signal)
  }

  /** All the keys that the instance may have. */
  #keysWhenHealthy(): readonly PlacedKey[] {
    return this.#keysOf({ ...(this.#instance as ServiceInstance), status: 'passing' })
  }

  #keysOf(instance: ServiceInstance): readonly PlacedKey[] {
    const { layouts, prefix, domain } = this.#settings
    return keysOf(instance, layouts, { prefix, domain, exposedPort: this.#exposedPort })
  }

  #agreed(): void {
    this.#outages.answered()
    this.#state = this.#hasYielded ? 'yielded' : 'registered'
    this.#error = undefined
    this.#seenAtMs = performance.now()
  }

  #noteFailure(error: ClientError): void {
    this.#outages.failed(error)
    this.#state = isRefusal(error) ? 'refused' : 'away'
    this.#error = error
  }

  #failed(error: ClientError): number {
    this.#failures++
    this.#noteFailure(error)
    return backoffMs(this.#failures, Math.min(BACK_OFF_MS_MAX, this.#settings.refreshMs / 2))
  }
}
