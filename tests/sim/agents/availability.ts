/** Checks rule 0 of docs/rollouts.md each time muster stops a program: enough copies keep serving, and no start is interrupted. */
import { LINGER_MS } from './host.ts'
import { now } from './scheduler.ts'

/** A health check needs two failures, and a liveness check counts for three seconds. No agent can know of a fault sooner. */
const NOTICE_MS = 3_500

export class Availability {
  readonly #world
  /** When each host last served, unless muster has stopped it since. */
  readonly #servedMs = new Map<object, number>()
  /** When each host last did not serve. */
  readonly #failedMs = new Map<object, number>()
  /** The hosts that the store has had time to learn of. */
  readonly #known = new Set<object>()
  /** The most copies that each service has had at once. One that comes while another is away looks like its replacement. */
  readonly #peaks = new Map<object, number>()

  constructor(world) {
    this.#world = world
  }

  tick(): void {
    for (const host of this.#world.hosts) {
      ;(isServing(host) ? this.#servedMs : this.#failedMs).set(host, now())
      if (this.#hasServedSteadily(host) && host.isReporting) this.#known.add(host)
    }
    const reporting = this.#world.copies.filter(({ isReporting }) => isReporting)
    for (const [service, hosts] of Map.groupBy(reporting, ({ service }) => service))
      this.#peaks.set(service, Math.max(hosts.length, this.#peaks.get(service) ?? 0))
  }

  restored(): void {
    this.#known.clear()
  }

  /** Call this when an agent signals its program to restart it. @returns how that breaks the rule, if it does. */
  restarting(host): string | false {
    const { service, program } = host
    const wasServing = this.#hasServedSteadily(host)
    this.#servedMs.delete(host)
    if (service.hasCheck && service.command !== 'render' && program.isStarting)
      return `${host.name} was stopped in the middle of its start`
    const copies = this.#world.copies.filter((one) => one.service === service && (one === host || this.#known.has(one)))
    const size = Math.min(copies.length, this.#peaks.get(service) ?? 1)
    if (service.command !== 'run' || !wasServing || size === 1) return false
    // The decision was taken before the address was removed.
    const decidedMs = now() - (service.hasCheck ? LINGER_MS : 0)
    const others = this.#world.hosts.filter(
      (one) =>
        one !== host &&
        one.service === service &&
        !one.isOnlyVoter &&
        (isServing(one) || this.#servedMs.get(one) > decidedMs - NOTICE_MS),
    )
    const min = service.minHealthy < 1 ? Math.max(1, Math.floor(service.minHealthy * size)) : service.minHealthy
    return others.length < min && `${host.name} was stopped, and ${others.length} of ${size} copies serve`
  }

  #hasServedSteadily(host): boolean {
    return host.isHealthy && now() > this.#failedMs.get(host) + LINGER_MS
  }
}

function isServing({ isHealthy, agent, program }): boolean {
  return isHealthy && !agent.isStopping && !program.isStopping
}
