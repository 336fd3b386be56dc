/**
 * Forwards queries for names outside our domains to upstream servers, trying one server after another.
 *
 * Packets are forwarded unchanged except for their id, and responses that do not match the query are ignored. `responder.ts` decides which
 * clients may use forwarding.
 */
import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { connect, isIPv6 } from 'node:net'
import { type DnsQuestion, HEADER_BYTES } from './question.ts'
import type { DnsAddress } from './settings.ts'
import { DnsFrameDecoder, encodeFrame } from './tcp-frames.ts'

/** The most forwarded queries in flight, each with its own socket. Further queries get SERVFAIL. */
export const FORWARDED_MAX = 256
/** The timeout for one upstream server. Clients retry after 5 s. */
const UPSTREAM_TIMEOUT_MS = 2_000

export class Forwarder {
  readonly #servers: readonly DnsAddress[]
  readonly #inFlight = new Set<AbortController>()

  constructor(servers: readonly DnsAddress[]) {
    this.#servers = servers
  }

  get isEnabled(): boolean {
    return this.#servers.length > 0
  }

  /** Returns undefined if no server responds or too many queries are in flight. Never rejects. */
  async forward(question: DnsQuestion, isTcp: boolean): Promise<Buffer | undefined> {
    if (this.#inFlight.size >= FORWARDED_MAX) return undefined
    const abortController = new AbortController()
    this.#inFlight.add(abortController)
    try {
      for (const server of this.#servers) {
        const packet = Buffer.from(question.packet)
        // A random id and a separate port for each query keep an off-path attacker from forging a response.
        packet.writeUInt16BE(randomInt(2 ** 16), 0)
        const isResponse = (reply: Buffer): boolean => isResponseTo(reply, packet, question.questionEnd)
        const signal = AbortSignal.any([abortController.signal, AbortSignal.timeout(UPSTREAM_TIMEOUT_MS)])
        const reply = await (isTcp ? overTcp : overUdp)(server, packet, isResponse, signal)
        if (abortController.signal.aborted) return undefined
        if (reply === undefined) continue
        question.packet.copy(reply, 0, 0, 2)
        return reply
      }
      return undefined
    } finally {
      this.#inFlight.delete(abortController)
    }
  }

  close(): void {
    for (const abortController of this.#inFlight) abortController.abort()
  }
}

/** Whether `reply` is a response to the query in `packet`. */
function isResponseTo(reply: Buffer, packet: Buffer, end: number): boolean {
  if (reply.length < HEADER_BYTES || reply.readUInt16BE(0) !== packet.readUInt16BE(0)) return false
  if ((reply.readUInt8(2) & 0x80) === 0) return false
  // Some servers leave the question out when they fail.
  if (reply.readUInt16BE(4) === 0) return (reply.readUInt8(3) & 0xf) !== 0
  const questionText = packet.toString('latin1', HEADER_BYTES, end).toLowerCase()
  return reply.toString('latin1', HEADER_BYTES, end).toLowerCase() === questionText
}

type UpstreamExchange = (
  server: DnsAddress,
  packet: Buffer,
  isResponse: (reply: Buffer) => boolean,
  signal: AbortSignal,
) => Promise<Buffer | undefined>

const overUdp: UpstreamExchange = ({ host, port }, packet, isResponse, signal) => {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4')
  const { promise, resolve } = Promise.withResolvers<Buffer | undefined>()
  const end = (): void => resolve(undefined)
  signal.addEventListener('abort', end, { once: true })
  socket.on('error', end).on('message', (reply) => {
    if (isResponse(reply)) resolve(reply)
  })
  // The socket is connected, so that the kernel drops packets from other senders.
  // If `connect` had a callback, a failure such as a missing route would go to the callback and not be emitted as 'error'.
  socket.once('connect', () => socket.send(packet, (error) => error !== null && end())).connect(port, host)
  return promise.finally(() => {
    signal.removeEventListener('abort', end)
    socket.close()
  })
}

const overTcp: UpstreamExchange = ({ host, port }, packet, isResponse, signal) => {
  const socket = connect({ host, port })
  const { promise, resolve } = Promise.withResolvers<Buffer | undefined>()
  const end = (): void => resolve(undefined)
  signal.addEventListener('abort', end, { once: true })
  const frames = new DnsFrameDecoder()
  socket.on('error', end).on('close', end)
  socket.on('data', (chunk: Buffer) => {
    for (const reply of frames.push(chunk)) if (isResponse(reply)) resolve(reply)
  })
  socket.write(encodeFrame(packet))
  return promise.finally(() => {
    signal.removeEventListener('abort', end)
    socket.destroy()
  })
}
