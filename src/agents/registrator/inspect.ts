/**
 * Inspects one container and derives the services to register for it.
 *
 * Invalid services are logged and skipped, so that one container cannot stop the agent for all others.
 */
import { RegisterError } from '../../catalog/errors.ts'
import type { AgentLog } from '../log.ts'
import { resolveService, type Service } from '../register/service.ts'
import { type Container, isRunning } from './container.ts'
import type { ContainerEngine } from './engine.ts'
import { type ContainerRules, servicesOf } from './metadata.ts'

export interface InspectedContainer {
  readonly container: Container
  /** Empty unless the container is running. */
  readonly services: readonly Service[]
}

export interface InspectRules {
  readonly rules: ContainerRules
  /** Whole seconds. */
  readonly ttl: number
  /** Gets messages about ignored ports and settings. */
  readonly log: AgentLog
}

/** Returns undefined if the container does not exist. @throws RegisterError `MUSTER_REGISTER_ENGINE`; the signal's reason. */
export async function inspectContainer(
  engine: ContainerEngine,
  id: string,
  { rules, ttl, log }: InspectRules,
  signal: AbortSignal,
): Promise<InspectedContainer | undefined> {
  const container = await engine.inspect(id, signal)
  if (container === undefined) return undefined
  if (!isRunning(container)) return { container, services: [] }
  const networkOwnerId = /^container:(.+)$/.exec(container.HostConfig?.NetworkMode ?? '')?.[1]
  const networkOwner = networkOwnerId === undefined ? undefined : await engine.inspect(networkOwnerId, signal)
  const { services, notes } = servicesOf(container, rules, networkOwner)
  for (const note of notes) log.info({ container: container.Name }, note)
  const resolved = services.flatMap((options) => {
    try {
      return [resolveService(options, ttl, rules.hostName)]
    } catch (error) {
      if (!(error instanceof RegisterError)) throw error
      log.warn({ err: error, container: container.Name }, 'not registered')
      return []
    }
  })
  return { container, services: resolved }
}
