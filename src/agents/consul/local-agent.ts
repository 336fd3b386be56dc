/**
 * The operations of Consul's agent: register, deregister, maintenance and heartbeats. It checks the caller's permission, saves a change
 * before it takes effect, and runs the changes of one id in order.
 */

import type { Connect } from '../../client/options.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { resultWithin } from '../../platform/dns-cache.ts'
import type { Log } from '../../platform/logger.ts'
import { CHECKS_MAX } from '../register/agent.ts'
import { Semaphore } from '../register/semaphore.ts'
import { describeInstance } from '../register/service.ts'
import { assertCheckHosts } from './check-hosts.ts'
import { type Machine, parseDefinition } from './definition.ts'
import { CRITICAL_LIMITS, LocalInstance, type LocalInstanceContext } from './local-instance.ts'
import { Logins, SETTINGS } from './logins.ts'
import { quote, Refusal } from './refusal.ts'
import type { CheckStatus } from './running-check.ts'
import { type SavedRegistration, SavedRegistrations } from './saved-registrations.ts'

const AGENT_LIMITS = {
  ...CRITICAL_LIMITS,
  registrationsMax: 1_000,
  /** Changes that wait for their turn, the disk or the cluster. Deregistrations that are retried in an outage count too. */
  changesMax: 4_000,
  /** The wait for a permission: long enough for an election, and shorter than the timeouts of Consul's clients. */
  permissionMsMax: 3_000,
  /** A response waits this long for the store, so that the caller can read its own change. After that the change is written later. */
  storedMsMax: 2_000,
}

export interface LocalAgentOptions extends Pick<Machine, 'node' | 'address'> {
  /** Where the registrations are saved. It is created with the first one. */
  readonly folder: string
  /** Opens a connection to the proxy. */
  readonly connect: Connect
  /** Called when a registration that was accepted during an outage is refused after all. */
  readonly onLateRefusal: (serviceName: string, caller: string, reason: string) => void
  readonly log: Log
  readonly limits?: Partial<typeof AGENT_LIMITS> | undefined
}

export type Caller = Pick<SavedRegistration, 'caller' | 'login'>

/** Every method that takes a caller may throw a `Refusal`. */
export class LocalAgent {
  readonly #options: LocalAgentOptions
  readonly #limits: typeof AGENT_LIMITS
  readonly #files: SavedRegistrations
  readonly #logins: Logins
  readonly #context: LocalInstanceContext
  /** By `keyOf`. */
  readonly #instances = new Map<string, LocalInstance>()
  /** The last change of each key that has one in progress. */
  readonly #lastChanges = new Map<string, Promise<unknown>>()
  #changeCount = 0
  /** Registrations that have been admitted, and wait for the disk. */
  #savingCount = 0
  #isClosed = false

  constructor(options: LocalAgentOptions) {
    const { log } = options
    this.#options = options
    this.#limits = { ...AGENT_LIMITS, ...options.limits }
    this.#files = new SavedRegistrations(options.folder)
    this.#logins = new Logins(options.connect, log, this.#limits.permissionMsMax)
    this.#context = {
      ...this.#limits,
      logins: this.#logins,
      probeSemaphore: new Semaphore(CHECKS_MAX),
      onChanged: (instance) => this.#inBackground(instance, (key) => this.#save(key, instance.saved)),
      onCriticalTooLong: (instance) =>
        this.#inBackground(instance, (key) => {
          const what = describeInstance(instance.definition.service.instance)
          log.warn({}, `${what} was critical for too long: forgetting it until it registers again`)
          return this.#remove(key, instance)
        }),
      onDenied: (instance) =>
        this.#inBackground(instance, (key) => {
          const { name } = instance.definition.service.instance
          options.onLateRefusal(name, instance.saved.caller, deniedError(instance).message)
          return this.#remove(key, instance)
        }),
    }
  }

  get size(): number {
    return this.#instances.size
  }

  /** Takes up the saved registrations. Call it once, before anything else. */
  async resume(): Promise<void> {
    // A proxy with a connection file needs no data directory for anything else, so it keeps serving without one.
    const paths = await this.#files.list().catch((error: unknown) => {
      const fields = { folder: this.#files.folder, reason: messageOf(error) }
      this.#options.log.error(
        fields,
        'cannot read the saved registrations: give the proxy a --data-dir that it may use',
      )
      return []
    })
    for (const path of paths) {
      if (this.#isClosed) return
      try {
        const instance = this.#create(this.#files.read(path))
        this.#instances.set(keyOf(instance.saved, instance.definition.id), instance)
        instance.resume()
      } catch (error) {
        const fields = { path, reason: messageOf(error) }
        this.#options.log.error(fields, 'cannot use a saved registration: remove the file, and restart its program')
      }
    }
  }

  async register(caller: Caller, body: string): Promise<void> {
    const instance = this.#create({ ...caller, body, registeredAtMs: Date.now() })
    const { definition } = instance
    const key = keyOf(caller, definition.id)
    await this.#change(key, async () => {
      // A program that starts during an outage is accepted for now. The members refuse its keys if it lacks the permission.
      const permission = await this.#logins.permission(caller.login, 'write', definition.service.instance)
      if (permission === 'denied') throw deniedError(instance)
      await assertCheckHosts(definition, this.#machineOf(caller))
      const previous = this.#instances.get(key)
      if (previous !== undefined) await this.#authorize(caller, previous)
      else if (this.size + this.#savingCount >= this.#limits.registrationsMax)
        throw new Refusal('unavailable', `a proxy takes ${this.#limits.registrationsMax} registrations: start another`)
      const isUnconfirmed = permission === 'unknown' || undefined
      instance.saved = { ...instance.saved, isUnconfirmed, maintenance: previous?.saved.maintenance }
      this.#savingCount++
      await this.#save(key, instance.saved).finally(() => this.#savingCount--)
      if (previous?.sharesKeysWith(instance) === false) await this.#deregister(previous)
      previous?.stop()
      this.#instances.set(key, instance)
      instance.start(previous)
      if (permission === 'granted') await this.#waitForStore(instance.untilStored())
    })
  }

  /** As in Consul, an unknown id is no error. */
  deregister(caller: Caller, id: string): Promise<void> {
    const key = keyOf(caller, id)
    return this.#change(key, async () => {
      const instance = this.#instances.get(key)
      if (instance === undefined) return
      await this.#authorize(caller, instance)
      await this.#remove(key, instance)
    })
  }

  /** @param maintenance The reason, or undefined to end the maintenance. */
  setMaintenance(caller: Caller, id: string, maintenance: string | undefined): Promise<void> {
    const key = keyOf(caller, id)
    return this.#change(key, async () => {
      const instance = this.#instances.get(key)
      if (instance === undefined) throw unknownServiceError(id)
      await this.#authorize(caller, instance)
      await this.#save(key, { ...instance.saved, maintenance })
      instance.setMaintenance(maintenance)
      await this.#waitForStore(instance.untilStored())
    })
  }

  async heartbeat(caller: Caller, checkId: string, status: CheckStatus, note: string): Promise<void> {
    const checkOf = ({ checks }: LocalInstance) =>
      checks.find(({ definition }) => definition.id === checkId && definition.ttlMs !== undefined)
    // A program that has crashed may come back with a new service id and the same check id, so the newest wins. But the caller's own
    // login comes first, or one service could take the heartbeats of another.
    const newestFirst = this.#instancesOf(caller)
      .filter(checkOf)
      .sort((one, other) => other.saved.registeredAtMs - one.saved.registeredAtMs)
    const instance = newestFirst.find(({ saved }) => saved.login === caller.login) ?? newestFirst[0]
    if (instance === undefined) throw new Refusal('unknownCheck', `no TTL check ${quote(checkId)}: register again`)
    await this.#authorize(caller, instance)
    const hasChanged = checkOf(instance)?.result?.status !== status
    checkOf(instance)?.heartbeat(status, note)
    const { storeRefusal } = instance
    if (storeRefusal !== undefined) throw new Refusal('denied', `the cluster refuses this instance: ${storeRefusal}`)
    if (hasChanged) await this.#waitForStore(instance.untilStored())
  }

  /** The instances of the caller's machine that it has registered itself, or may read. */
  async list(caller: Caller): Promise<readonly LocalInstance[]> {
    const visible: LocalInstance[] = []
    const mayRead = new Map<string, boolean>()
    for (const each of this.#instancesOf(caller)) {
      const { instance } = each.definition.service
      const isOwn = each.saved.login === caller.login
      if (!isOwn && !mayRead.has(instance.name)) {
        const permission = await this.#logins.permission(caller.login, 'read', instance)
        if (permission === 'unknown') throw unconfirmedError()
        mayRead.set(instance.name, permission === 'granted')
      }
      if (isOwn || mayRead.get(instance.name)) visible.push(each)
    }
    return visible
  }

  /** Leaves the instances in the store, so that a restart within their TTL changes nothing. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.#lastChanges.values())
    for (const instance of this.#instances.values()) instance.stop()
    await this.#logins.close()
  }

  #create(saved: SavedRegistration): LocalInstance {
    return new LocalInstance(saved, parseDefinition(saved.body, this.#machineOf(saved), SETTINGS.ttl), this.#context)
  }

  #machineOf({ caller }: Caller): Machine {
    const { node, address } = this.#options
    return caller === '' ? { node, address, isRemote: false } : { node: caller, address: caller, isRemote: true }
  }

  #instancesOf({ caller }: Caller): LocalInstance[] {
    return [...this.#instances.values()].filter(({ saved }) => saved.caller === caller)
  }

  /** The login that registered an instance needs no request to the cluster, so heartbeats are cheap and work in an outage. */
  async #authorize({ login }: Caller, instance: LocalInstance): Promise<void> {
    if (login === instance.saved.login) return
    const permission = await this.#logins.permission(login, 'write', instance.definition.service.instance)
    if (permission !== 'granted') throw permission === 'denied' ? deniedError(instance) : unconfirmedError()
  }

  async #remove(key: string, instance: LocalInstance): Promise<void> {
    await this.#files.remove(key).catch((error) => this.#throwDiskError(error))
    this.#instances.delete(key)
    await this.#deregister(instance)
  }

  async #deregister(instance: LocalInstance): Promise<void> {
    // An agent removes only keys that it has written. Just after a restart, it has yet to take over the old ones.
    await this.#waitForStore(instance.untilStored())
    this.#changeCount++
    await this.#waitForStore(instance.deregister().finally(() => this.#changeCount--))
  }

  #waitForStore(work: Promise<void>): Promise<void> {
    return resultWithin(this.#limits.storedMsMax, work)
  }

  #save(key: string, saved: SavedRegistration): Promise<void> {
    return this.#files.write(key, saved).catch((error) => this.#throwDiskError(error))
  }

  #throwDiskError(error: unknown): never {
    this.#options.log.error({ folder: this.#files.folder, reason: messageOf(error) }, 'cannot save a registration')
    throw new Refusal('unavailable', 'the proxy cannot write to its disk: check its --data-dir and its log')
  }

  /** Runs `work` after the earlier changes of this key. */
  async #change(key: string, work: () => Promise<void>): Promise<void> {
    if (this.#isClosed) throw new Refusal('unavailable', 'the proxy is stopping: try again')
    if (this.#changeCount >= this.#limits.changesMax)
      throw new Refusal('unavailable', 'too many changes are waiting: try again later')
    const result = Promise.resolve(this.#lastChanges.get(key)).then(work)
    const ended = result.catch(() => {})
    this.#changeCount++
    this.#lastChanges.set(key, ended)
    await ended
    this.#changeCount--
    if (this.#lastChanges.get(key) === ended) this.#lastChanges.delete(key)
    return result
  }

  /** Runs a change that no caller waits for, unless the instance has been replaced by then. A failure of the disk is logged already. */
  #inBackground(instance: LocalInstance, work: (key: string) => Promise<void>): void {
    const key = keyOf(instance.saved, instance.definition.id)
    this.#change(key, async () => (this.#instances.get(key) === instance ? work(key) : undefined)).catch((error) => {
      if (!(error instanceof Refusal)) throw error
    })
  }
}

/** Ids are unique only on one machine, and several machines may share a proxy. */
function keyOf({ caller }: Caller, id: string): string {
  return `${caller} ${id}`
}

export function unknownServiceError(id: string): Refusal {
  return new Refusal('unknownService', `no service with the id ${quote(id)} is registered here`)
}

/** Consul's clients look for the first two words. */
function deniedError({ definition }: LocalInstance): Refusal {
  return new Refusal(
    'denied',
    `Permission denied: use a token of the service ${quote(definition.service.instance.name)}`,
  )
}

function unconfirmedError(): Refusal {
  return new Refusal('unavailable', 'the cluster cannot confirm this token now: try again later')
}
