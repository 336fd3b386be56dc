/**
 * Listens on one address over both UDP and TCP, and manages the TCP connections and their limits.
 *
 * `udp-listener.ts` handles UDP, and `responder.ts` builds the replies.
 */

import { once } from 'node:events'
import { type AddressInfo, createServer, isIPv6, type Server, type Socket } from 'node:net'
import process from 'node:process'
import { formatAddress } from '../../catalog/names.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { DnsError } from './errors.ts'
import type { Responder } from './responder.ts'
import type { DnsAddress } from './settings.ts'
import { DnsFrameDecoder, encodeFrame } from './tcp-frames.ts'
import { UdpListener } from './udp-listener.ts'

/** The most TCP connections. Further connections are closed immediately. */
export const CONNECTIONS_MAX = 128
/** How long a connection may be idle before it is closed. */
const IDLE_MS = 10_000
/** A query holds only one name and some options. */
const QUESTION_BYTES_MAX = 4_096
/** Reading from a connection pauses at this many pending queries, or at `UNREAD_BYTES_MAX` of unsent replies. */
const PENDING_MAX = 64
const UNREAD_BYTES_MAX = 256 * 1024
/** Attempts to find a port that is free for both TCP and UDP. */
const TRIES_MAX = 20

export class DnsSockets {
  /** The bound address, with the port that was actually assigned. */
  readonly address: DnsAddress
  readonly #udp: UdpListener
  readonly #tcp: Server
  readonly #responder: Responder
  readonly #connections = new Set<Socket>()

  private constructor(udp: UdpListener, tcp: Server, responder: Responder) {
    const { address: host, port } = tcp.address() as AddressInfo
    this.address = { host, port }
    this.#udp = udp
    this.#tcp = tcp
    this.#responder = responder
    tcp.on('connection', (socket) => this.#onConnection(socket))
    tcp.on('error', () => {})
  }

  /** @throws DnsError `MUSTER_DNS_LISTEN` */
  static async open({ host, port }: DnsAddress, responder: Responder): Promise<DnsSockets> {
    for (let tries = 1; ; tries += 1) {
      const tcp = createServer()
      try {
        tcp.listen({ host, port, ipv6Only: isIPv6(host) })
        await once(tcp, 'listening')
        const udp = await UdpListener.open({ host, port: (tcp.address() as AddressInfo).port }, responder)
        return new DnsSockets(udp, tcp, responder)
      } catch (error) {
        tcp.close()
        if (port === 0 && tries < TRIES_MAX && codeOf(error) === 'EADDRINUSE') continue
        throw new DnsError('MUSTER_DNS_LISTEN', listenErrorMessage({ host, port }, error), error)
      }
    }
  }

  async close(): Promise<void> {
    for (const socket of this.#connections) socket.destroy()
    await Promise.all([this.#udp.close(), new Promise<void>((done) => this.#tcp.close(() => done()))])
  }

  #onConnection(socket: Socket): void {
    socket.on('error', () => {})
    if (this.#connections.size >= CONNECTIONS_MAX) {
      socket.destroy()
      return
    }
    this.#connections.add(socket)
    socket.setTimeout(IDLE_MS, () => socket.destroy())
    const from = socket.remoteAddress ?? ''
    const frames = new DnsFrameDecoder(QUESTION_BYTES_MAX)
    const questions: Buffer[] = []
    let pending = 0
    socket.on('close', () => {
      this.#connections.delete(socket)
      questions.length = 0
    })
    const send = (reply: Buffer | undefined): void => {
      pending -= 1
      if (reply !== undefined && socket.writable) socket.write(encodeFrame(reply), processQueue)
    }
    /** Applies backpressure: one chunk may hold thousands of queries, each with a large reply. */
    const processQueue = (): void => {
      while (pending < PENDING_MAX && socket.writableLength < UNREAD_BYTES_MAX) {
        const question = questions.shift()
        if (question === undefined) {
          socket.resume()
          return
        }
        pending += 1
        const reply = this.#responder.respond(question, from, true, socket.localAddress)
        if (reply instanceof Promise) void reply.then(send).then(processQueue)
        else send(reply)
      }
      socket.pause()
    }
    socket.on('data', (chunk: Buffer) => {
      try {
        questions.push(...frames.push(chunk))
        processQueue()
      } catch {
        // The frame is too long to be a query.
        socket.destroy()
      }
    })
  }
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined
}

function listenErrorMessage(address: DnsAddress, error: unknown): string {
  const code = codeOf(error)
  const prefix = `cannot serve DNS at ${formatAddress(address)}`
  if (code === 'EACCES')
    return `${prefix}: this user may not use ports below 1024. Use another port, or grant the capability: under systemd with AmbientCapabilities=CAP_NET_BIND_SERVICE in the unit, elsewhere with "setcap cap_net_bind_service=+ep ${process.execPath}"`
  if (code === 'EADDRINUSE') return `${prefix}: another program listens there. Stop it, or use another address`
  if (code === 'EADDRNOTAVAIL') return `${prefix}: this machine does not have that address`
  return `${prefix}: ${messageOf(error)}`
}
