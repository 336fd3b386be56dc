/**
 * Registers the program under `muster run` as a service instance. The agent runs no health check of its own, and relies on the
 * supervisor's.
 */
import type { RegistrationSettingsWithTtl } from '../../catalog/settings.ts'
import { type AgentLog, SILENT_LOG } from '../log.ts'
import { Agent } from '../register/agent.ts'
import type { HealthCheck } from '../register/checks/check.ts'
import { createKeyStore, type KeyStoreClient, requestTimeoutMs } from '../register/client-store.ts'
import { watchAddresses } from '../register/own-address.ts'
import { type Service, withUpdatedAddress } from '../register/service.ts'
import type { SharedStream } from './shared-stream.ts'

export interface OwnInstanceOptions {
  readonly client: KeyStoreClient
  readonly streams: SharedStream
  /** Undefined for a program without a port (a worker), which registers no service. */
  readonly service: Service | undefined
  readonly settings: RegistrationSettingsWithTtl
  /** The timeout for deregistering the instance. */
  readonly shutdownMs: number
  readonly log: AgentLog
}

export class OwnInstance implements Disposable {
  readonly agent: Agent
  /** The check for the supervisor to run. Its target is updated when the machine's address changes. */
  readonly check: HealthCheck | undefined
  #service: Service | undefined
  readonly #stopWatching = watchAddresses(() => {
    this.#service &&= withUpdatedAddress(this.#service, SILENT_LOG) ?? this.#service
    if (this.check !== undefined) Object.assign(this.check, this.#service?.check)
  })

  constructor({ client, streams, service, settings, shutdownMs, log }: OwnInstanceOptions) {
    // If a member hangs, there must be time to try another before the program is stopped.
    const store = createKeyStore(client, () =>
      requestTimeoutMs(this.agent.isRemovingAddresses ? shutdownMs / 2 : settings.refreshMs),
    )
    this.agent = new Agent({
      store,
      settings,
      log,
      shutdownMs,
      followDirectories: streams.followTogether.bind(streams),
    })
    this.#service = service
    this.check = service?.check && { ...service.check }
  }

  /** Whether the instance is registered in the store and not drained. */
  get isRoutable(): boolean {
    return this.agent.status.every(({ status, store }) => status !== 'draining' && store === 'registered')
  }

  /**
   * Registers the instance, but keeps its address out of service discovery until the supervisor publishes it. An address left by a killed
   * predecessor is removed.
   */
  registerUnlisted(): void {
    this.agent.overrideStatus({ status: 'critical', reason: 'waiting for its configuration' })
    if (this.#service !== undefined)
      this.agent.add({ ...this.#service, check: undefined, initialStatus: 'passing', replacesOtherAddress: false })
  }

  [Symbol.dispose](): void {
    this.#stopWatching()
  }
}
