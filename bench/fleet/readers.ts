/** Who reads while the fleet runs: a blocking query of Consul's API for each service, and a steady flow of DNS questions. */
import { createSocket } from 'node:dgram'
import { decode, encode } from 'dns-packet'
import { Agent } from 'undici'
import { pause } from '../../src/platform/backoff.ts'
import { type Change, type FleetSpec, nowMs } from './spec.ts'

const DNS_EVERY_MS = 5
const RETRY_MS = 100
const RCODE = 0xf
const SERVFAIL = 2

export class Readers {
  /** DNS answers with addresses, and without. */
  readonly dns = { good: 0, bad: 0 }
  /** By service: its answers, in order. */
  readonly #answers: { readonly index: number; readonly atMs: number }[][]
  readonly #dispatcher: Agent
  readonly #socket = createSocket('udp4')
  readonly #asking: NodeJS.Timeout
  #isClosed = false

  constructor(
    { endpoints, ca }: Pick<FleetSpec, 'endpoints' | 'ca'>,
    token: string,
    dnsPorts: readonly number[],
    services: number,
  ) {
    this.#dispatcher = new Agent({ connect: { ca }, headersTimeout: 0 })
    this.#answers = Array.from({ length: services }, () => [])
    for (let service = 0; service < services; service += 1) void this.#follow(service, endpoints, token)
    this.#socket.on('message', (packet) => {
      const { flags = 0, answers = [] } = decode(packet)
      // A member that has just started sends its clients to the next one.
      if ((flags & RCODE) !== SERVFAIL) this.dns[answers.length > 0 ? 'good' : 'bad'] += 1
    })
    let asked = 0
    this.#asking = setInterval(() => {
      asked += 1
      const name = `service-${Math.floor(Math.random() * services)}.service.muster`
      const packet = encode({ type: 'query', id: asked & 0xffff, questions: [{ type: 'A', name }] })
      this.#socket.send(packet, dnsPorts[asked % dnsPorts.length], '127.0.0.1')
    }, DNS_EVERY_MS)
  }

  get haveAllAnswers(): boolean {
    return this.#answers.every((answers) => answers.length > 0)
  }

  /** From sending a change until an answer that holds it has arrived completely. Infinite: none has. */
  delayMsOf({ service, index, sentMs }: Change): number {
    const answer = this.#answers[service]?.find((one) => one.index >= index && one.atMs >= sentMs)
    return (answer?.atMs ?? Number.POSITIVE_INFINITY) - sentMs
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true
    clearInterval(this.#asking)
    this.#socket.close()
    await this.#dispatcher.destroy()
  }

  async #follow(service: number, endpoints: readonly string[], token: string): Promise<void> {
    for (let index = 0, at = service; !this.#isClosed; ) {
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
        this.#answers[service]?.push({ index, atMs: nowMs() })
      } catch {
        at += 1
        await pause(RETRY_MS)
      }
    }
  }
}
