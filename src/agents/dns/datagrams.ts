/**
 * Questions over UDP at one address, or at all of the machine's.
 *
 * Owns: the sockets, and that a reply comes from the address that was asked: clients drop any other. A socket at all addresses would send
 * from the one that the routing table likes. So each address gets a socket of its own when it is first asked (`catch-all.ts`). That also
 * covers floating addresses, which come after the start.
 */
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import { type Arrival, CatchAll } from './catch-all.ts'
import type { Responder } from './responder.ts'
import { type DnsAddress, isAnyAddress } from './settings.ts'

/** Answers that the system has not taken yet; more are dropped, and clients ask again. */
const UNSENT_MAX = 10_000
/** Addresses with a socket of their own. One more: the oldest is closed, and opened again when it is asked. */
export const ADDRESSES_MAX = 64

export class Datagrams {
  readonly #port: number
  readonly #responder: Responder
  readonly #sockets = new Map<string, Promise<Socket>>()
  #catchAll: CatchAll | undefined

  private constructor(port: number, responder: Responder) {
    this.#port = port
    this.#responder = responder
  }

  /** @throws what binding throws. */
  static async open(address: DnsAddress, responder: Responder): Promise<Datagrams> {
    const datagrams = new Datagrams(address.port, responder)
    if (isAnyAddress(address.host)) datagrams.#catchAll = await CatchAll.open(address, (one) => datagrams.#first(one))
    if (datagrams.#catchAll === undefined) await datagrams.#socketAt(address.host)
    return datagrams
  }

  async close(): Promise<void> {
    this.#catchAll?.close()
    this.#catchAll = undefined
    await Promise.all([...this.#sockets.keys()].map((host) => this.#drop(host)))
  }

  #first(arrival: Arrival): void {
    this.#socketAt(arrival.to).then(
      (socket) => this.#answer(socket, arrival),
      // The address is gone again, or is one for many machines.
      () => this.#sockets.delete(arrival.to),
    )
  }

  #socketAt(host: string): Promise<Socket> {
    const socket = this.#sockets.get(host) ?? this.#bind(host)
    this.#sockets.set(host, socket)
    const [oldest = host] = this.#sockets.keys()
    if (this.#sockets.size > ADDRESSES_MAX) void this.#drop(oldest)
    return socket
  }

  async #bind(host: string): Promise<Socket> {
    const family = isIPv6(host) ? 6 : 4
    const socket = createSocket({
      type: `udp${family}`,
      ipv6Only: family === 6,
      // Only processes of the same user can share a port this way.
      reusePort: this.#catchAll !== undefined,
      recvBufferSize: 1024 * 1024,
      // Addresses are never looked up: they are addresses.
      lookup: (address, _options, done) => done(null, address, family),
    })
    socket.on('error', () => {})
    socket.on('message', (packet, { address, port }) => {
      this.#answer(socket, { packet, from: { host: address, port }, to: host })
    })
    try {
      // It may say so before bind returns.
      const bound = once(socket, 'listening')
      socket.bind(this.#port, host)
      await bound
      return socket
    } catch (error) {
      socket.close()
      throw error
    }
  }

  async #drop(host: string): Promise<void> {
    const opening = this.#sockets.get(host)
    this.#sockets.delete(host)
    const socket = await opening?.catch(() => undefined)
    if (socket !== undefined) await new Promise<void>((done) => socket.close(done))
  }

  #answer(socket: Socket, { packet, from, to }: Arrival): void {
    const reply = this.#responder.answer(packet, from.host, false, to)
    if (reply instanceof Promise) void reply.then((late) => send(socket, late, from))
    else send(socket, reply, from)
  }
}

function send(socket: Socket, reply: Buffer | undefined, { host, port }: DnsAddress): void {
  // Nobody can be answered at port 0.
  if (reply === undefined || port === 0) return
  try {
    if (socket.getSendQueueCount() < UNSENT_MAX) socket.send(reply, port, host, ignore)
  } catch {
    // It was closed meanwhile.
  }
}

function ignore(): void {}
