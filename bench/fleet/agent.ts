/**
 * One simulated agent. Its heartbeat, its choice of member and its retries are the code of `muster register`.
 *
 * Simulated are its connections, its stream of drains, and its instances, which have no checks. `tests/e2e/services/fleet.test.ts`
 * holds its requests against those of a real agent.
 */
import type { SecureContext, TLSSocket } from 'node:tls'
import { clientStore, requestTimeoutMs } from '../../src/agents/register/client-store.ts'
import { Heartbeat, type Renewable } from '../../src/agents/register/heartbeat.ts'
import type { KeyStore } from '../../src/agents/register/ports.ts'
import { drainDirectory } from '../../src/catalog/drain.ts'
import { keysOf, type PlacedKey } from '../../src/catalog/layouts/keys.ts'
import { type InstanceStatus, makeInstance } from '../../src/catalog/record.ts'
import { resolveAnnounceOptions } from '../../src/catalog/settings.ts'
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
import { BareWire } from './bare-wire.ts'
import { type Change, type FleetSpec, nowMs, PER_AGENT, serviceOf } from './spec.ts'

const SETTINGS = resolveAnnounceOptions({})
const NEVER = new AbortController().signal
const ATTEMPTS_MAX = 20

class Instance implements Renewable {
  readonly ttl = SETTINGS.ttl
  readonly service: number
  readonly id: string
  /** The directory of its service's drains. */
  readonly drains: string
  aliveKeys: readonly PlacedKey[]
  /** How often a heartbeat did not find its keys as they were written. */
  lost = 0
  /** Until then a heartbeat may have crossed a change. */
  doubtedUntilMs = 0
  readonly #number: number

  constructor(number: number, instances: number) {
    this.#number = number
    this.service = serviceOf(number, instances)
    this.id = `machine-${Math.floor(number / PER_AGENT)}:service-${this.service}:8080`
    this.drains = drainDirectory(SETTINGS.prefix, `service-${this.service}`)
    this.aliveKeys = this.keysWhen('passing')
  }

  keysWhen(status: InstanceStatus): readonly PlacedKey[] {
    const [name, agent] = [`service-${this.service}`, `machine-${Math.floor(this.#number / PER_AGENT)}`]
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
    return keysOf({ ...instance, agent, status, since }, SETTINGS.layouts, { ...SETTINGS, exposedPort: 8080 })
  }

  /** An instance that is lost is counted, and stays lost. */
  readonly settledKeys = undefined

  recovered(): void {}

  renewed(): void {}

  missed(): void {}

  refreshAlone(): void {
    if (nowMs() > this.doubtedUntilMs) this.lost += 1
  }
}

export class SimulatedAgent {
  readonly instances: readonly Instance[]
  readonly #wire: BareWire
  readonly #http: Http
  readonly #client: Keys
  readonly #store: KeyStore
  readonly #options: ClientOptions
  readonly #ends = new DisposableStack()
  #stream: TLSSocket | undefined

  constructor(number: number, token: string, trust: SecureContext, { endpoints, instances }: FleetSpec) {
    this.#options = { endpoints, lean: true }
    this.#wire = new BareWire(trust, token)
    this.#http = new Http(this.#options, () => this.#wire)
    this.#client = new Keys(this.#http, new Prefix(''))
    this.#store = clientStore(this.#client, requestTimeoutMs(SETTINGS.refreshMs))
    this.instances = Array.from({ length: PER_AGENT }, (_, at) => new Instance(number * PER_AGENT + at, instances))
  }

  /** The member that it uses. */
  get endpoint(): string {
    return this.#http.endpoints.current
  }

  async begin(): Promise<void> {
    const heartbeat = new Heartbeat(this.#store, SETTINGS.refreshMs)
    let index = 0
    for (const instance of this.instances) {
      await persist(() => this.#store.read(`${instance.drains}/${instance.id}`, NEVER))
      for (const key of instance.aliveKeys) index = await this.#write(key)
      this.#ends.defer(heartbeat.join(instance))
    }
    for (const { drains } of this.instances) {
      await persist(() => this.#client.get(drains, { recursive: true, quorum: true })).catch((error) => {
        if (!isNotFoundError(error)) throw error
      })
    }
    this.#ends.adopt(new EndpointSync(this.#http, new Members(this.#http), this.#options), (sync) => sync.close())
    await new Promise<void>((opened) => void this.#watchDrains(index + 1, opened))
  }

  close(): Promise<void> {
    this.#ends.dispose()
    this.#stream?.destroy()
    return this.#http.close()
  }

  /** As `watchBatches` of the client does, for directories in which nothing happens. */
  async #watchDrains(from: number, opened: () => void): Promise<void> {
    const http = this.#http
    const paths = this.instances.map(({ drains }) => drains)
    for (let next = from, failures = 0; !this.#ends.disposed; ) {
      const endpoint = http.endpoints.pick([])
      const target = streamTarget(paths, { recursive: true, waitIndex: next, pollMs: POLL_MS_DEFAULT }, true)
      const isMoving = (): boolean => http.hasRenewed && http.endpoints.current !== endpoint
      const socket = await this.#wire.open(endpoint, true)
      this.#stream = socket
      socket.on('data', (text: string) => {
        if (/^HTTP\/1.1 [^2]/.test(text) || isMoving()) return void socket.destroy()
        next = Math.max(next, Number(/"index":(\d+)/.exec(text)?.[1] ?? 0) + 1)
        failures = 0
        http.streams.recordAttempt(true)
        opened()
      })
      socket.write(this.#wire.textOf(endpoint, { method: 'GET', target }))
      const endPoll = http.beginPoll()
      if (!socket.destroyed) await new Promise((ended) => socket.on('close', ended))
      endPoll()
      if (isMoving()) continue
      const error = asClientError(new Error('the stream has ended'), endpoint, true)
      http.failOver(endpoint, error)
      await http.backOff({ method: 'GET', target }, ++failures, error)
    }
  }

  /** Makes an instance fail its check, or pass it again, with the requests of a registration. */
  async flip(instance: Instance): Promise<Change> {
    const [, address] = instance.aliveKeys
    const keys = instance.keysWhen(address === undefined ? 'passing' : 'critical')
    const [record] = keys as [PlacedKey]
    const change = { service: instance.service, index: 0, sentMs: 0 }
    instance.doubtedUntilMs = Number.POSITIVE_INFINITY
    await persist(() => this.#store.read(record.path, NEVER))
    for (const key of keys) {
      change.sentMs = nowMs()
      change.index = await this.#write(key)
    }
    if (address !== undefined) await persist(() => this.#store.removeIf(address.path, address.value, NEVER))
    instance.aliveKeys = keys
    instance.doubtedUntilMs = nowMs() + SETTINGS.refreshMs
    return change
  }

  async #write({ path, value }: PlacedKey): Promise<number> {
    return (await persist(() => this.#client.set(path, value, { ttl: SETTINGS.ttl, brief: true }))).index
  }
}

async function persist<T>(send: () => Promise<T>): Promise<T> {
  for (let failures = 1; ; failures += 1) {
    try {
      return await send()
    } catch (error) {
      if (!(error instanceof ClientError && error.retriable) || failures === ATTEMPTS_MAX) throw error
      await pause(backoffMs(failures, 5_000))
    }
  }
}
