/**
 * From a packet that arrived to the packet that goes back.
 *
 * Owns: who is told what: names of ours for everybody, other names only for this machine and the subnets that were named, and how large an answer may be. Whatever
 * arrives, this never throws. Leaves to others: sockets (`server.ts`), records (`zone.ts`).
 */
import type { AgentLog } from '../log.ts'
import { isInSubnet, isOfThisMachine, OWN_NETWORKS } from './client-address.ts'
import type { Forwarder } from './forward.ts'
import { type Question, RCODE, type Refusal, readQuestion } from './question.ts'
import { type Answer, writeRefusal, writeReply } from './reply.ts'
import type { DnsSettings } from './settings.ts'
import type { Zone } from './zone.ts'

/** What every client takes. Source: RFC 1035, 2.3.4. It is also all that strangers get over UDP: their address may be a victim's. */
const UDP_BYTES_ALWAYS = 512
/** What fits into a datagram. Our own networks get what they offer: HAProxy does not ask again over TCP. */
const UDP_BYTES_MAX = 65_507
const TCP_BYTES_MAX = 65_535

export interface ResponderOptions {
  readonly zone: Zone
  readonly forwarder: Forwarder
  readonly settings: Pick<DnsSettings, 'forwardFor' | 'privateInfixes'>
  readonly log: AgentLog
  readonly isTooOld?: (() => boolean) | undefined
}

export class Responder {
  readonly #options: ResponderOptions
  #hasFailed = false
  #hasRefused = false

  constructor(options: ResponderOptions) {
    this.#options = options
  }

  /**
   * Undefined: nothing is said. Never throws or rejects.
   * @param from address of the client.
   * @param to address at which it asked.
   */
  answer(packet: Buffer, from: string, isTcp: boolean, to = ''): Buffer | undefined | Promise<Buffer | undefined> {
    let question: Question | Refusal | undefined
    try {
      question = readQuestion(packet)
      if (question === undefined) return undefined
      if ('rcode' in question) return writeRefusal(question, question.rcode)
      const reply = this.#reply(question, from, isTcp, to)
      return reply instanceof Promise ? reply.catch((error: unknown) => this.#failed(question, error)) : reply
    } catch (error) {
      return this.#failed(question, error)
    }
  }

  #reply(question: Question, from: string, isTcp: boolean, to: string): Buffer | Promise<Buffer> {
    const { zone } = this.#options
    const domain = zone.domainOf(question.name)
    if (domain === undefined) return this.#passOn(question, from, isTcp, to)
    if (this.#options.isTooOld?.() === true) return writeRefusal(question, RCODE.failed)
    const answer = zone.ask({ name: question.name, domain, type: question.type }, to)
    if (answer instanceof Promise) return answer.then((late) => this.#write(question, late, from, isTcp, to))
    return this.#write(question, answer, from, isTcp, to)
  }

  #passOn(question: Question, from: string, isTcp: boolean, to: string): Buffer | Promise<Buffer> {
    const { forwarder, settings, log } = this.#options
    if (!this.#forwardsFor(from, to)) {
      if (forwarder.isOpen && !this.#hasRefused)
        log.warn(
          { client: from },
          'not forwarding for another machine: name its subnet in --forward-for or --dns-forward-for',
        )
      this.#hasRefused = true
      return writeRefusal(question, RCODE.refused)
    }
    // Resolvers append their search domains to a name without addresses. Upstream would learn it, and a wildcard there would answer it.
    if (settings.privateInfixes.some((infix) => question.name.includes(infix)))
      return writeRefusal(question, RCODE.noName)
    return forwarder.ask(question, isTcp).then((reply) => reply ?? writeRefusal(question, RCODE.failed))
  }

  /** A private address is not enough: behind NAT or a container's published port, every client may have one. */
  #forwardsFor(from: string, to: string): boolean {
    const { forwarder, settings } = this.#options
    return forwarder.isOpen && (isOfThisMachine(from, to) || settings.forwardFor.some((one) => isInSubnet(from, one)))
  }

  #write(question: Question, answer: Answer, from: string, isTcp: boolean, to: string): Buffer {
    if (answer.rcode === RCODE.failed) return writeRefusal(question, RCODE.failed)
    return writeReply(question, answer, {
      bytesMax: isTcp ? TCP_BYTES_MAX : udpBytesMax(question, from),
      isCuttable: !isTcp,
      resolvesAll: this.#forwardsFor(from, to),
      chance: Math.random(),
    })
  }

  /** A fault of ours costs one answer. It is told once. */
  #failed(question: Question | Refusal | undefined, error: unknown): Buffer | undefined {
    if (!this.#hasFailed) this.#options.log.warn({ err: error }, 'a DNS query could not be answered')
    this.#hasFailed = true
    return question === undefined ? undefined : writeRefusal(question, RCODE.failed)
  }
}

function udpBytesMax({ edns }: Question, from: string): number {
  if (edns === undefined || edns.bytesMax <= UDP_BYTES_ALWAYS || !isInSubnet(from, OWN_NETWORKS))
    return UDP_BYTES_ALWAYS
  return Math.min(edns.bytesMax, UDP_BYTES_MAX)
}
