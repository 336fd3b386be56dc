/**
 * Takes a request to the balancer of its service, and words the response if no instance gives one.
 *
 * A host name is only ever looked up in the store. So a request cannot reach an address that is not registered.
 */

import { isIP } from 'node:net'
import type { Balancer, Call, CallFailure } from '../balancer.ts'
import { SERVICES_MAX, type Services } from '../services.ts'

/** `NAME` or `NAME.localhost`, with any port. */
const SERVICE_HOST = /^([a-z\d][\w.-]{0,252}?)(?:\.localhost)?\.?(?::\d*)?$/

/** A response of the ambassador itself. */
export interface Refusal {
  readonly status: number
  readonly message: string
}

export interface HttpCall extends Call {
  /** Whether an instance may have acted on the request. */
  readonly mayHaveArrived: boolean
  refuse(refusal: Refusal): void
}

export class Router {
  readonly #services: Services
  readonly #only: Balancer | undefined

  /** @param service Gets all requests. Without it, the host of each request names the service. */
  constructor(services: Services, service: string | undefined) {
    this.#services = services
    this.#only = service === undefined ? undefined : services.keep(service)
  }

  /** Never rejects. */
  async forward(call: HttpCall, host: string): Promise<void> {
    const balancer = this.#only ?? this.#balancerOf(host)
    if ('status' in balancer) return call.refuse(balancer)
    const failure = await balancer.forward(call)
    if (failure !== undefined) call.refuse(refusalOf(balancer, call.mayHaveArrived ? 'instance failed' : failure))
    this.#services.release(balancer)
  }

  #balancerOf(host: string): Balancer | Refusal {
    const service = SERVICE_HOST.exec(host.toLowerCase())?.[1]
    if (service === undefined || service === 'localhost' || isIP(service) !== 0) {
      const message = 'the Host header names no service: call http://NAME.localhost:PORT, or send "Host: NAME"'
      return { status: 421, message }
    }
    const message = `more than ${SERVICES_MAX} services are being called at once: try again, or start another ambassador`
    return this.#services.acquire(service) ?? { status: 503, message }
  }
}

/** Status 503 promises that no instance got the request. */
function refusalOf({ service, instanceList }: Balancer, failure: CallFailure): Refusal {
  if (failure === 'instance failed')
    return { status: 502, message: `an instance of "${service}" did not respond, but may have acted on the request` }
  if (failure === 'too many calls')
    return { status: 503, message: `too many requests to "${service}" are in flight: raise --max-connections` }
  if (instanceList === undefined)
    return {
      status: 503,
      message: `cannot read the instances of "${service}" from the store: see the ambassador's log`,
    }
  if (instanceList.instances.length === 0)
    return { status: 503, message: `"${service}" has no healthy instance: see "muster discover ${service} --all"` }
  return { status: 503, message: `no instance of "${service}" accepted the request: see the ambassador's log` }
}
