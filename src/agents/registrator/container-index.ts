/**
 * Indexes the services of all containers, and picks one container if several have the same service name and id.
 *
 * That happens in a rollout that starts the new container before it stops the old one. A healthy container wins over an unhealthy one.
 * Otherwise the one that started last wins.
 */
import type { CheckResult } from '../register/checks/result.ts'
import { keyOfInstance, type Service } from '../register/service.ts'

/** The services and health of a container. */
export interface IndexedContainer {
  readonly services: readonly Service[]
  /** The health that the engine reports, for services with `checkedElsewhere`. Undefined if it reports none. */
  readonly health: CheckResult | undefined
  /** The HEALTHCHECK has no result yet. A healthy container takes precedence over this one, whose services have their initial status. */
  readonly isStarting: boolean
  /** Unix time in milliseconds. NaN if unknown. */
  readonly startedAtMs: number
}

export interface ChosenService {
  readonly service: Service
  readonly health: CheckResult | undefined
}

export class ContainerIndex {
  readonly #containers = new Map<string, IndexedContainer>()
  /** Maps each instance key (`name/id`) to the ids of the containers that offer that instance. */
  readonly #byKey = new Map<string, Set<string>>()

  /** The ids of all known containers. */
  get ids(): readonly string[] {
    return [...this.#containers.keys()]
  }

  get(id: string): IndexedContainer | undefined {
    return this.#containers.get(id)
  }

  /** Stores a container, or removes it if undefined. Returns the instance keys whose winner may have changed. */
  set(id: string, container: IndexedContainer | undefined): ReadonlySet<string> {
    const before = keysOf(this.#containers.get(id))
    const after = keysOf(container)
    for (const key of before) {
      const ids = this.#byKey.get(key)
      ids?.delete(id)
      if (ids?.size === 0) this.#byKey.delete(key)
    }
    for (const key of after) this.#byKey.set(key, (this.#byKey.get(key) ?? new Set()).add(id))
    if (container === undefined) this.#containers.delete(id)
    else this.#containers.set(id, container)
    return new Set([...before, ...after])
  }

  /** The winning service for an instance key. Undefined if no container offers it. */
  chosenFor(key: string): ChosenService | undefined {
    let best: IndexedContainer | undefined
    for (const id of this.#byKey.get(key) ?? []) {
      const other = this.#containers.get(id)
      if (other !== undefined && (best === undefined || isBetter(other, best))) best = other
    }
    const service = best?.services.find(({ instance }) => keyOfInstance(instance) === key)
    if (service === undefined || best === undefined) return undefined
    const { health, isStarting } = best
    return { service, health: health && isStarting ? { ...health, status: service.initialStatus } : health }
  }
}

function keysOf(container: IndexedContainer | undefined): readonly string[] {
  return (container?.services ?? []).map(({ instance }) => keyOfInstance(instance))
}

function isBetter(one: IndexedContainer, other: IndexedContainer): boolean {
  const [isHealthy, isOtherHealthy] = [one, other].map(({ health }) => health?.status !== 'critical')
  return isHealthy === isOtherHealthy ? !(one.startedAtMs < other.startedAtMs) : isHealthy === true
}
