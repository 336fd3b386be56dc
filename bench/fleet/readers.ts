/** The read load during the fleet benchmark: one Consul blocking query per service, and DNS queries at a steady rate. */
import { createSocket } from 'node:dgram'
import { decode, encode } from 'dns-packet'
import { Agent } from 'undici'
import { pause } from '../../src/platform/backoff.ts'
import { type FleetSpec, type HealthChange, nowMs } from './spec.ts'

const DNS_INTERVAL_MS = 5
const RETRY_MS = 100
const RCODE_MASK = 0xf
const SERVFAIL = 2

export class FleetReaders {
  /** Counts of DNS responses with addresses (`good`) and without (`bad`). */
  readonly dnsResponses = { good: 0, bad: 0 }
  /** The responses to the blocking queries of each service, in order. */
  readonly #responses: { readonly index: number; readonly atMs: number }[][]
  readonly #dispatcher: Agent
  readonly #socket = createSocket('udp4')
  readonly #dnsTimer: NodeJS.Timeout
  #isClosed = false

  constructor(
    { endpoints, ca }: Pick<FleetSpec, 'endpoints' | 'ca'>,
    token: string,
    dnsPorts: readonly number[],
    services: number,
  ) {
    this.#dispatcher = new Agent({ connect: { ca }, headersTimeout: 0 })
    this.#responses = Array.from({ length: services }, () => [])
    for (let service = 0; service < services; service += 1) void this.#follow(service, endpoints, token)
    this.#socket.on('message', (packet) => {
      const { flags = 0, answers = [] } = decode(packet)
      // A member that has just started returns SERVFAIL, so that clients try the next member. This is not counted.
      if ((flags & RCODE_MASK) !== SERVFAIL) this.dnsResponses[answers.length > 0 ? 'good' : 'bad'] += 1
    })
    let queryCount = 0
    this.#dnsTimer = setInterval(() => {
      queryCount += 1
      const name = `service-${Math.floor(Math.random() * services)}.service.muster`
      const packet = encode({ type: 'query', id: queryCount & 0xffff, questions: [{ type: 'A', name }] })
      this.#socket.send(packet, dnsPorts[queryCount % dnsPorts.length], '127.0.0.1')
    }, DNS_INTERVAL_MS)
  }

  get haveAllResponded(): boolean {
    return this.#responses.every((answers) => answers.length > 0)
  }

  /** The time from sending a change until a response that includes it has fully arrived. Infinity if none has. */
  delayMsOf({ service, index, sentMs }: HealthChange): number {
    const response = this.#responses[service]?.find((one) => one.index >= index && one.atMs >= sentMs)
    return (response?.atMs ?? Number.POSITIVE_INFINITY) - sentMs
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true
    clearInterval(this.#dnsTimer)
    this.#socket.close()
    await this.#dispatcher.destroy()
  }

  async #follow(service: number, endpoints: readonly string[], token: string): Promise<void> {
    for (let index = 0, at = service; !this.#isClosed;) {
      try {
        const { statusCode, headers, body } = await this.#dispatcher.request({
          origin: endpoints[at % endpoints.length] as string,
          path: `/v1/health/service/service-${service}?index=${index}`,
          method: 'GET',
          headers: { authorization: `Bearer ${token}` },
        })
        for await (const _ of body);
        if (statusCode !== 200) throw new Error(`status ${statusCode}`)
        index = Number(headers['x-consul-index'])
        this.#responses[service]?.push({ index, atMs: nowMs() })
      } catch {
        at += 1
        await pause(RETRY_MS)
      }
    }
  }
}
