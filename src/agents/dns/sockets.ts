/**
 * One address, listened at over UDP and TCP.
 *
 * Owns: both on one port, the connections over TCP and their bounds, the end. Leaves to others: UDP (`datagrams.ts`), what is answered
 * (`responder.ts`).
 */

import { once } from 'node:events'
import { type AddressInfo, createServer, isIPv6, type Server, type Socket } from 'node:net'
import process from 'node:process'
import { formatAddress } from '../../catalog/names.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { Datagrams } from './datagrams.ts'
import { DnsError } from './errors.ts'
import type { Responder } from './responder.ts'
import type { DnsAddress } from './settings.ts'
import { Frames, framed } from './tcp-frames.ts'

/** Connections over TCP; more are closed at once. */
export const CONNECTIONS_MAX = 128
/** A connection on which nothing happens is closed. Milliseconds. */
const IDLE_MS = 10_000
/** A question is one name; the rest of a packet is options. */
const QUESTION_BYTES_MAX = 4_096
/** Questions of one connection that wait for an answer, and bytes that it has not taken; then it is not read. */
const WAITING_MAX = 64
const UNREAD_BYTES_MAX = 256 * 1024
/** Both sockets need the same port, which may be free for one of them only. */
const TRIES_MAX = 20

export class DnsSockets {
  /** With the true port. */
  readonly address: DnsAddress
  readonly #udp: Datagrams
  readonly #tcp: Server
  readonly #responder: Responder
  readonly #connections = new Set<Socket>()

  private constructor(udp: Datagrams, tcp: Server, responder: Responder) {
    const { address: host, port } = tcp.address() as AddressInfo
    this.address = { host, port }
    this.#udp = udp
    this.#tcp = tcp
    this.#responder = responder
    tcp.on('connection', (socket) => this.#connected(socket))
    tcp.on('error', () => {})
  }

  /** @throws DnsError `MUSTER_DNS_LISTEN` */
  static async open({ host, port }: DnsAddress, responder: Responder): Promise<DnsSockets> {
    for (let tries = 1; ; tries += 1) {
      const tcp = createServer()
      try {
        tcp.listen({ host, port, ipv6Only: isIPv6(host) })
        await once(tcp, 'listening')
        const udp = await Datagrams.open({ host, port: (tcp.address() as AddressInfo).port }, responder)
        return new DnsSockets(udp, tcp, responder)
      } catch (error) {
        tcp.close()
        if (port === 0 && tries < TRIES_MAX && codeOf(error) === 'EADDRINUSE') continue
        throw new DnsError('MUSTER_DNS_LISTEN', whyNot({ host, port }, error), error)
      }
    }
  }

  async close(): Promise<void> {
    for (const socket of this.#connections) socket.destroy()
    await Promise.all([this.#udp.close(), new Promise<void>((done) => this.#tcp.close(() => done()))])
  }

  #connected(socket: Socket): void {
    socket.on('error', () => {})
    if (this.#connections.size >= CONNECTIONS_MAX) {
      socket.destroy()
      return
    }
    this.#connections.add(socket)
    socket.setTimeout(IDLE_MS, () => socket.destroy())
    const from = socket.remoteAddress ?? ''
    const frames = new Frames(QUESTION_BYTES_MAX)
    const questions: Buffer[] = []
    let waiting = 0
    socket.on('close', () => {
      this.#connections.delete(socket)
      questions.length = 0
    })
    const send = (reply: Buffer | undefined): void => {
      waiting -= 1
      if (reply !== undefined && socket.writable) socket.write(framed(reply), goOn)
    }
    /** What has arrived at once may be thousands of questions, each with a large answer. */
    const goOn = (): void => {
      while (waiting < WAITING_MAX && socket.writableLength < UNREAD_BYTES_MAX) {
        const question = questions.shift()
        if (question === undefined) {
          socket.resume()
          return
        }
        waiting += 1
        const reply = this.#responder.answer(question, from, true, socket.localAddress)
        if (reply instanceof Promise) void reply.then(send).then(goOn)
        else send(reply)
      }
      socket.pause()
    }
    socket.on('data', (chunk: Buffer) => {
      try {
        questions.push(...frames.take(chunk))
        goOn()
      } catch {
        // No question is so long.
        socket.destroy()
      }
    })
  }
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined
}

function whyNot(address: DnsAddress, error: unknown): string {
  const code = codeOf(error)
  const at = `cannot serve DNS at ${formatAddress(address)}`
  if (code === 'EACCES')
    return `${at}: this user may not use ports below 1024. Use another port, or grant the capability: under systemd with AmbientCapabilities=CAP_NET_BIND_SERVICE in the unit, elsewhere with "setcap cap_net_bind_service=+ep ${process.execPath}"`
  if (code === 'EADDRINUSE') return `${at}: another program listens there. Stop it, or use another address`
  if (code === 'EADDRNOTAVAIL') return `${at}: this machine does not have that address`
  return `${at}: ${messageOf(error)}`
}
