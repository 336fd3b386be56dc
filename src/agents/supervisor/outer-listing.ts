/**
 * The `ServiceListing` of a supervisor that runs under `muster register`. It requests a hold from that outer agent, which keeps the address
 * out of service discovery.
 *
 * A hold lasts as long as its connection, so a supervisor that dies cannot keep the service unlisted.
 */
import { type ClientRequest, request } from 'node:http'
import type { ListingState } from '../../lifecycle/types.ts'
import type { AgentLog } from '../log.ts'
import type { ServiceListing } from './supervisor.ts'

/** The environment variable that gives a program the control socket of the agent that registers it. */
export const AGENT_VARIABLE = 'MUSTER_SERVICE_AGENT'

export class OuterListing implements ServiceListing {
  readonly #socketPath: string
  readonly #log: AgentLog
  #request: ClientRequest | undefined
  #holdGranted: Promise<void> | undefined

  constructor(socketPath: string, log: AgentLog) {
    this.#socketPath = socketPath
    this.#log = log
  }

  /** The outer agent itself initiates a stop and detects a crash, so `deregister` needs no hold. */
  async publish({ kind }: ListingState): Promise<void> {
    if (kind === 'unlist') {
      this.#holdGranted ??= this.#requestHold()
      return this.#holdGranted
    }
    if (kind === 'deregister') return
    this.#request?.destroy()
    this.#request = this.#holdGranted = undefined
  }

  #requestHold(): Promise<void> {
    return new Promise((resolve) => {
      const holdRequest = request({ socketPath: this.#socketPath, method: 'POST', path: '/hold', agent: false })
      this.#request = holdRequest
      holdRequest.on('socket', (socket) => socket.unref())
      holdRequest.on('response', () => resolve())
      holdRequest.on('error', ({ message: reason }) => {
        if (holdRequest === this.#request)
          this.#log.warn(
            { reason },
            'cannot reach muster register, so the address stays listed: use muster run instead',
          )
        resolve()
      })
      holdRequest.end()
    })
  }
}
