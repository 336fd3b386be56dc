/**
 * Turns a received DNS packet into the reply packet. Never throws, whatever the input.
 *
 * Any client may query our own domains. Other names are forwarded only for this machine and the configured subnets. This file also sets the
 * size limit of each reply.
 */
import type { AgentLog } from '../log.ts'
import { isInSubnet, isLocalClient, PRIVATE_NETWORKS } from './client-address.ts'
import type { Forwarder } from './forward.ts'
import { type DnsQuestion, parseQuestion, RCODE, type RejectedQuery } from './question.ts'
import { type DnsAnswer, writeErrorReply, writeReply } from './reply.ts'
import type { DnsSettings } from './settings.ts'
import type { Zone } from './zone.ts'

/** The size that every client accepts (RFC 1035, 2.3.4). It is also the UDP limit for public addresses, which may be spoofed. */
const UDP_BYTES_DEFAULT = 512
/** The largest UDP payload. Private addresses get the size that they advertise, because HAProxy does not retry over TCP. */
const UDP_BYTES_MAX = 65_507
const TCP_BYTES_MAX = 65_535

export interface ResponderOptions {
  readonly zone: Zone
  readonly forwarder: Forwarder
  readonly settings: Pick<DnsSettings, 'forwardFor' | 'unforwardedSubstrings'>
  readonly log: AgentLog
  /** Returns whether the data is out of date. While it is, queries for our domains get SERVFAIL. */
  readonly isStale?: (() => boolean) | undefined
}

export class Responder {
  readonly #options: ResponderOptions
  #hasLoggedError = false
  #hasLoggedRefusal = false

  constructor(options: ResponderOptions) {
    this.#options = options
  }

  /**
   * Returns undefined if no reply must be sent. Never throws or rejects.
   * @param from The client's address.
   * @param to The local address that received the query.
   */
  respond(packet: Buffer, from: string, isTcp: boolean, to = ''): Buffer | undefined | Promise<Buffer | undefined> {
    let question: DnsQuestion | RejectedQuery | undefined
    try {
      question = parseQuestion(packet)
      if (question === undefined) return undefined
      if ('rcode' in question) return writeErrorReply(question, question.rcode)
      const reply = this.#reply(question, from, isTcp, to)
      return reply instanceof Promise ? reply.catch((error: unknown) => this.#onError(question, error)) : reply
    } catch (error) {
      return this.#onError(question, error)
    }
  }

  #reply(question: DnsQuestion, from: string, isTcp: boolean, to: string): Buffer | Promise<Buffer> {
    const { zone } = this.#options
    const domain = zone.domainOf(question.name)
    if (domain === undefined) return this.#forward(question, from, isTcp, to)
    if (this.#options.isStale?.() === true) return writeErrorReply(question, RCODE.SERVFAIL)
    const answer = zone.resolve({ name: question.name, domain, type: question.type }, to)
    if (answer instanceof Promise) return answer.then((resolved) => this.#write(question, resolved, from, isTcp, to))
    return this.#write(question, answer, from, isTcp, to)
  }

  #forward(question: DnsQuestion, from: string, isTcp: boolean, to: string): Buffer | Promise<Buffer> {
    const { forwarder, settings, log } = this.#options
    if (!this.#mayForward(from, to)) {
      if (forwarder.isEnabled && !this.#hasLoggedRefusal)
        log.warn(
          { client: from },
          'not forwarding for another machine: name its subnet in --forward-for or --dns-forward-for',
        )
      this.#hasLoggedRefusal = true
      return writeErrorReply(question, RCODE.REFUSED)
    }
    // Resolvers append their search domains to a name that has no addresses. Forwarding such a name would leak it upstream, where a
    // wildcard might match it.
    if (settings.unforwardedSubstrings.some((infix) => question.name.includes(infix)))
      return writeErrorReply(question, RCODE.NXDOMAIN)
    return forwarder.forward(question, isTcp).then((reply) => reply ?? writeErrorReply(question, RCODE.SERVFAIL))
  }

  /** A private address is not enough: behind NAT or a container's published port, every client may have one. */
  #mayForward(from: string, to: string): boolean {
    const { forwarder, settings } = this.#options
    return forwarder.isEnabled && (isLocalClient(from, to) || settings.forwardFor.some((one) => isInSubnet(from, one)))
  }

  #write(question: DnsQuestion, answer: DnsAnswer, from: string, isTcp: boolean, to: string): Buffer {
    if (answer.rcode === RCODE.SERVFAIL) return writeErrorReply(question, RCODE.SERVFAIL)
    return writeReply(question, answer, {
      bytesMax: isTcp ? TCP_BYTES_MAX : udpBytesMax(question, from),
      maySetTruncated: !isTcp,
      isRecursionAvailable: this.#mayForward(from, to),
      random: Math.random(),
    })
  }

  /** An internal error fails only this query. Only the first such error is logged. */
  #onError(question: DnsQuestion | RejectedQuery | undefined, error: unknown): Buffer | undefined {
    if (!this.#hasLoggedError) this.#options.log.warn({ err: error }, 'a DNS query could not be answered')
    this.#hasLoggedError = true
    return question === undefined ? undefined : writeErrorReply(question, RCODE.SERVFAIL)
  }
}

function udpBytesMax({ edns }: DnsQuestion, from: string): number {
  if (edns === undefined || edns.bytesMax <= UDP_BYTES_DEFAULT || !isInSubnet(from, PRIVATE_NETWORKS))
    return UDP_BYTES_DEFAULT
  return Math.min(edns.bytesMax, UDP_BYTES_MAX)
}
