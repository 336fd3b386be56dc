/** The part of the pipeline that registers the program's services, and lists them as the supervisor decides. */
import { once } from 'node:events'
import { isIP } from 'node:net'
import type { FeedSource } from '../../../src/agents/feeds/feed.ts'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import type { Agent } from '../../../src/agents/register/agent.ts'
import type { HealthCheck } from '../../../src/agents/register/checks/check.ts'
import { watchAddresses } from '../../../src/agents/register/own-address.ts'
import { type Service, withUpdatedAddress } from '../../../src/agents/register/service.ts'
import { agentListing, serviceVariables } from '../../../src/agents/supervisor/agent-listing.ts'
import { activationSockets } from '../../../src/agents/supervisor/launch.ts'
import { isInUse } from '../../../src/agents/supervisor/orphans.ts'
import { unlistAroundSignal } from '../../../src/agents/supervisor/quit-signal.ts'
import type { ServiceListing, Supervisor } from '../../../src/agents/supervisor/supervisor.ts'
import { formatAddress, type HostPort } from '../../../src/catalog/names.ts'
import type { RegistrationSettingsWithTtl } from '../../../src/catalog/settings.ts'
import type { MusterClient } from '../../../src/client/client.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { unitWillSignalAll } from '../../../src/platform/supervisor/systemd-unit.ts'
import type { CommandLog } from '../cli/log.ts'
import type { AgentFlags } from '../services/agent-flags.ts'
import { createAgent } from '../services/agent-run.ts'
import { openStatusInterfaces } from '../services/agent-status-interfaces.ts'
import { FileServices } from '../services/file-services.ts'
import type { SignalHandlers, SignalRules } from './signals.ts'

/** The time for a program to fail on a port that is in use. Until then, the port's other owner would pass the check. */
const BIND_MS = 5_000

/** What the pipeline provides. */
export interface RegistrationContext {
  readonly client: MusterClient
  readonly streams: FeedSource
  /** The supervisor's check. Its target is updated when the machine's address changes. */
  readonly check: HealthCheck | undefined
  readonly log: CommandLog
}

interface RegistrationPart extends RegistrationContext {
  readonly flags: AgentFlags
  readonly settings: RegistrationSettingsWithTtl
  readonly services: readonly Service[]
  /** Reads the services again, on SIGHUP. */
  readonly reread?: (() => Promise<readonly Service[]>) | undefined
  /**
   * The supervisor's check stands for the service's own. The instance is then registered before the program starts, which removes an
   * address that a killed predecessor has left, and its listing is reported to systemd as readiness.
   */
  readonly isCheckedBySupervisor?: boolean
}

export class ProgramRegistration implements AsyncDisposable {
  readonly listing: ServiceListing
  readonly #part: RegistrationPart
  readonly #agent: Agent
  readonly #stack = new AsyncDisposableStack()
  #socketPath: string | undefined

  constructor(part: RegistrationPart) {
    const { check } = part
    this.#part = part
    this.#agent = createAgent(part).agent
    this.listing = agentListing(this.#agent, part.flags.deregisterOnExit !== false, check)
    let [service] = part.services
    if (check === undefined || service === undefined) return
    this.#stack.defer(
      watchAddresses(() => {
        service = withUpdatedAddress(service as Service, SILENT_LOG) ?? service
        Object.assign(check, service?.check)
      }),
    )
  }

  /** The TCP address that the program will open itself, if that is known. A file may list the services of other programs too. */
  get address(): HostPort | undefined {
    const { services, reread } = this.#part
    const { instance } = services[0] ?? {}
    const isOwn = reread === undefined && activationSockets().length === 0
    return isOwn && instance?.proto === 'tcp' && isIP(instance.host) !== 0 ? instance : undefined
  }

  /** The variables that describe the instance to the program. Its id may have changed, if another instance had it. */
  get variables(): NodeJS.ProcessEnv {
    const { status } = this.#agent
    const instances = status.length > 0 ? status : this.#part.services.map(({ instance }) => instance)
    // Kubernetes sets this variable too, in each pod beside a Service named muster. An outer agent's comes with an address.
    const { MUSTER_SERVICE_ADDRESS: outerAddress } = process.env
    const foreign = outerAddress === undefined && { MUSTER_SERVICE_PORT: undefined }
    return { ...foreign, ...serviceVariables(instances, this.#socketPath) }
  }

  /** Whether the instance is registered in the store and not drained. `unknown`: the store has not answered. */
  get isRoutable(): boolean | 'unknown' {
    const all = this.#agent.status
    if (all.some(({ status }) => status === 'draining')) return false
    if (all.some(({ store }) => store === 'pending' || store === 'away')) return 'unknown'
    return all.every(({ store }) => store === 'registered')
  }

  get readyAgent(): Agent | undefined {
    return this.#part.isCheckedBySupervisor === true ? this.#agent : undefined
  }

  whileUnlisted(supervisor: Supervisor): SignalRules['whileUnlisted'] {
    if (this.#part.services.length === 0 || this.#part.flags.deregisterOnExit === false) return undefined
    return (send) => void unlistAroundSignal(supervisor, this.#agent, send)
  }

  /** Call this before the program starts. @param onStatus Called when an instance has a new status. */
  async open(supervisor: Supervisor, signals: SignalHandlers, onStatus: () => void): Promise<void> {
    const { flags, services, reread, isCheckedBySupervisor, log } = this.#part
    const agent = this.#agent
    agent.onStatus = onStatus
    this.#socketPath = await openStatusInterfaces(this.#stack, flags, agent, supervisor, log)
    if (services.length > 0 && unitWillSignalAll())
      log.warn({}, 'systemd will stop the program while it is still listed: set KillMode=mixed in the unit')
    const registered = new FileServices(agent, log)
    if (reread !== undefined) signals.on(['SIGHUP'], () => void (supervisor.isRunning && registered.reload(reread)))
    if (isCheckedBySupervisor !== true)
      return void supervisor.once('start', () => supervisor.isRunning && registered.replace(services))
    agent.overrideStatus({ status: 'critical', reason: 'waiting for its configuration', isStarting: true })
    registered.replace(
      services.map((one) => ({ ...one, check: undefined, initialStatus: 'passing', replacesOtherAddress: false })),
    )
  }

  /** Delays the listing if another process has the port. That may be meant, as with a proxy in front, so the program starts anyway. */
  async guardPort(supervisor: Supervisor): Promise<void> {
    const { address } = this
    if (address === undefined || !(await isInUse(address))) return
    this.#part.log.warn(
      {},
      `another process already listens on ${formatAddress(address)}: the listing waits for ${BIND_MS / 1000} s`,
    )
    const release = new AbortController()
    void supervisor.keepUnlisted(release.signal)
    void once(supervisor, 'start')
      .then(() => pause(BIND_MS, supervisor.shutdownSignal))
      .then(() => release.abort())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync()
  }
}
