/**
 * A simulated agent. It uses the real heartbeat, member selection and retry code of `muster register`.
 *
 * Its connections, its watch on drain markers and its service instances (which have no health checks) are simulated.
 * `tests/e2e/services/fleet.test.ts` compares its requests with those of a real agent.
 */
import type { SecureContext, TLSSocket } from 'node:tls'
import { createKeyStore, requestTimeoutMs } from '../../src/agents/register/client-store.ts'
import { type Renewable, SharedHeartbeat } from '../../src/agents/register/heartbeat.ts'
import type { KeyStore } from '../../src/agents/register/ports.ts'
import { drainDirectory } from '../../src/catalog/drain.ts'
import { type RegistrationKey, registrationKeysOf } from '../../src/catalog/layouts/keys.ts'
import { type InstanceStatus, makeInstance } from '../../src/catalog/record.ts'
import { resolveRegistrationOptions } from '../../src/catalog/settings.ts'
import { Members } from '../../src/client/cluster/members.ts'
import { ClientError } from '../../src/client/errors.ts'
import { EndpointSync } from '../../src/client/failover/endpoint-sync.ts'
import { isNotFoundError, Keys } from '../../src/client/keys/keys.ts'
import { Prefix } from '../../src/client/keys/prefix.ts'
import type { ClientOptions } from '../../src/client/options.ts'
import { asClientError } from '../../src/client/transport/failures.ts'
import { Http } from '../../src/client/transport/http.ts'
import { POLL_MS_DEFAULT } from '../../src/client/watch/poll.ts'
import { streamTarget } from '../../src/client/watch/stream.ts'
import { backoffMs, pause } from '../../src/platform/backoff.ts'
import { RawTlsTransport } from './raw-transport.ts'
import { type FleetSpec, type HealthChange, INSTANCES_PER_AGENT, nowMs, serviceOf } from './spec.ts'

const SETTINGS = resolveRegistrationOptions({})
const NEVER_ABORTED = new AbortController().signal
const ATTEMPTS_MAX = 20

class SimulatedInstance implements Renewable {
  readonly ttl = SETTINGS.ttl
  readonly service: number
  readonly id: string
  /** The directory that holds the drain markers of the instance's service. */
  readonly drainPath: string
  renewableKeys: readonly RegistrationKey[]
  /** How many times a heartbeat found the instance's keys missing or changed. */
  lostCount = 0
  /** Until this time a failed renewal is not counted, because the heartbeat may have raced with a health change. */
  ignoreMissesUntilMs = 0
  readonly #number: number
  readonly #agent: string

  constructor(number: number, agent: number, instances: number) {
    this.#number = number
    this.#agent = `machine-${agent}`
    this.service = serviceOf(number, instances)
    this.id = `${this.#agent}:service-${this.service}:8080`
    this.drainPath = drainDirectory(SETTINGS.prefix, `service-${this.service}`)
    this.renewableKeys = this.keysForStatus('passing')
  }

  keysForStatus(status: InstanceStatus): readonly RegistrationKey[] {
    const name = `service-${this.service}`
    const agent = this.#agent
    const host = `10.${this.#number >> 16}.${(this.#number >> 8) & 255}.${this.#number & 255}`
    const instance = makeInstance({
      name,
      id: this.id,
      host,
      port: 8080,
      ttl: this.ttl,
      tags: ['v2', 'eu'],
    })
    const since = new Date().toISOString().replace(/\.\d+Z$/, 'Z')
    return registrationKeysOf({ ...instance, agent, status, since }, SETTINGS.layouts, {
      ...SETTINGS,
      exposedPort: 8080,
    })
  }

  /** A lost instance is only counted. It is not registered again. */
  readonly stableKeys = undefined

  onRecovered(): void {}

  onRenewed(): void {}

  onRenewalFailed(): void {}

  refreshOwnKeys(): void {
    if (nowMs() > this.ignoreMissesUntilMs) this.lostCount += 1
  }
}

export class SimulatedAgent {
  readonly instances: readonly SimulatedInstance[]
  readonly #transport: RawTlsTransport
  readonly #http: Http
  readonly #client: Keys
  readonly #store: KeyStore
  readonly #options: ClientOptions
  readonly #disposables = new DisposableStack()
  #stream: TLSSocket | undefined

  constructor(number: number, token: string, secureContext: SecureContext, spec: FleetSpec) {
    const { endpoints, instances, instancesPerAgent = INSTANCES_PER_AGENT } = spec
    this.#options = { endpoints, lean: true }
    this.#transport = new RawTlsTransport(secureContext, token)
    this.#http = new Http(this.#options, () => this.#transport)
    this.#client = new Keys(this.#http, new Prefix(''))
    this.#store = createKeyStore(this.#client, requestTimeoutMs(SETTINGS.refreshMs))
    this.instances = Array.from(
      { length: instancesPerAgent },
      (_, at) => new SimulatedInstance(number * instancesPerAgent + at, number, instances),
    )
  }

  /** The URL of the member that the agent currently uses. */
  get endpoint(): string {
    return this.#http.endpoints.current
  }

  async start(): Promise<void> {
    const heartbeat = new SharedHeartbeat(this.#store, SETTINGS.refreshMs)
    let index = 0
    for (const instance of this.instances) {
      await withRetry(() => this.#store.read(`${instance.drainPath}/${instance.id}`, NEVER_ABORTED))
      for (const key of instance.renewableKeys) index = await this.#write(key)
      this.#disposables.defer(heartbeat.add(instance))
    }
    for (const { drainPath } of this.instances) {
      await withRetry(() => this.#client.get(drainPath, { recursive: true, quorum: true })).catch((error) => {
        if (!isNotFoundError(error)) throw error
      })
    }
    this.#disposables.adopt(new EndpointSync(this.#http, new Members(this.#http), this.#options), (sync) =>
      sync.close(),
    )
    await new Promise<void>((onOpened) => void this.#watchDrains(index + 1, onOpened))
  }

  close(): Promise<void> {
    this.#disposables.dispose()
    this.#stream?.destroy()
    return this.#http.close()
  }

  /** Imitates the client's `watchBatches` for directories that have no events. */
  async #watchDrains(from: number, onOpened: () => void): Promise<void> {
    const http = this.#http
    const paths = this.instances.map(({ drainPath }) => drainPath)
    for (let next = from, failures = 0; !this.#disposables.disposed;) {
      const endpoint = http.endpoints.pick([])
      const target = streamTarget(paths, { recursive: true, waitIndex: next, pollMs: POLL_MS_DEFAULT }, true)
      const shouldSwitchMember = (): boolean => http.isRenewingLeanClient && http.endpoints.current !== endpoint
      const socket = await this.#transport.open(endpoint, true)
      this.#stream = socket
      socket.on('data', (text: string) => {
        if (/^HTTP\/1.1 [^2]/.test(text) || shouldSwitchMember()) return void socket.destroy()
        next = Math.max(next, Number(/"index":(\d+)/.exec(text)?.[1] ?? 0) + 1)
        failures = 0
        http.streamSupport.recordAttempt(true)
        onOpened()
      })
      socket.write(this.#transport.serializeRequest(endpoint, { method: 'GET', target }))
      const endPoll = http.acquireWatchSlot()
      if (!socket.destroyed) await new Promise((ended) => socket.on('close', ended))
      endPoll()
      if (shouldSwitchMember()) continue
      const error = asClientError(new Error('the stream has ended'), endpoint, true)
      http.failOver(endpoint, error)
      await http.backOff({ method: 'GET', target }, ++failures, error)
    }
  }

  /** Switches an instance between passing and critical, with the same requests as a real registration. */
  async toggleHealth(instance: SimulatedInstance): Promise<HealthChange> {
    const [, address] = instance.renewableKeys
    const keys = instance.keysForStatus(address === undefined ? 'passing' : 'critical')
    const [record] = keys as [RegistrationKey]
    const change = { service: instance.service, index: 0, sentMs: 0 }
    instance.ignoreMissesUntilMs = Number.POSITIVE_INFINITY
    await withRetry(() => this.#store.read(record.path, NEVER_ABORTED))
    for (const key of keys) {
      change.sentMs = nowMs()
      change.index = await this.#write(key)
    }
    if (address !== undefined)
      await withRetry(() => this.#store.removeIfValue(address.path, address.value, NEVER_ABORTED))
    instance.renewableKeys = keys
    instance.ignoreMissesUntilMs = nowMs() + SETTINGS.refreshMs
    return change
  }

  async #write({ path, value }: RegistrationKey): Promise<number> {
    return (await withRetry(() => this.#client.set(path, value, { ttl: SETTINGS.ttl, brief: true }))).index
  }
}

async function withRetry<T>(send: () => Promise<T>): Promise<T> {
  for (let failures = 1; ; failures += 1) {
    try {
      return await send()
    } catch (error) {
      if (!(error instanceof ClientError && error.retriable) || failures === ATTEMPTS_MAX) throw error
      await pause(backoffMs(failures, 5_000))
    }
  }
}
