/**
 * Serves DNS over UDP on one address, or on all addresses of the machine.
 *
 * A reply must come from the address that was queried, or the client drops it. A wildcard socket would send from whichever address the
 * routing table selects. So each address gets its own socket when it is first queried (`catch-all.ts`). This also covers floating addresses
 * that are added after startup.
 */
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import { CatchAllSocket, type ReceivedPacket } from './catch-all.ts'
import type { Responder } from './responder.ts'
import { type DnsAddress, isWildcardAddress } from './settings.ts'

/** The most replies in a socket's send queue. Further replies are dropped, and the clients retry. */
const SEND_QUEUE_MAX = 10_000
/** The most addresses with their own socket. Beyond that the oldest socket is closed, and reopened when its address is queried again. */
export const UDP_SOCKETS_MAX = 64

export class UdpListener {
  readonly #port: number
  readonly #responder: Responder
  readonly #sockets = new Map<string, Promise<Socket>>()
  #catchAll: CatchAllSocket | undefined

  private constructor(port: number, responder: Responder) {
    this.#port = port
    this.#responder = responder
  }

  /** @throws If the address cannot be bound. */
  static async open(address: DnsAddress, responder: Responder): Promise<UdpListener> {
    const listener = new UdpListener(address.port, responder)
    if (isWildcardAddress(address.host))
      listener.#catchAll = await CatchAllSocket.open(address, (one) => listener.#onFirstPacket(one))
    if (listener.#catchAll === undefined) await listener.#socketAt(address.host)
    return listener
  }

  async close(): Promise<void> {
    this.#catchAll?.close()
    this.#catchAll = undefined
    await Promise.all([...this.#sockets.keys()].map((host) => this.#closeSocket(host)))
  }

  #onFirstPacket(received: ReceivedPacket): void {
    this.#socketAt(received.to).then(
      (socket) => this.#respond(socket, received),
      // The address has been removed, or is a broadcast or multicast address.
      () => this.#sockets.delete(received.to),
    )
  }

  #socketAt(host: string): Promise<Socket> {
    const socket = this.#sockets.get(host) ?? this.#bind(host)
    this.#sockets.set(host, socket)
    const [oldest = host] = this.#sockets.keys()
    if (this.#sockets.size > UDP_SOCKETS_MAX) void this.#closeSocket(oldest)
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
      // Skip name resolution: the hosts are always IP addresses.
      lookup: (address, _options, done) => done(null, address, family),
    })
    socket.on('error', () => {})
    socket.on('message', (packet, { address, port }) => {
      this.#respond(socket, { packet, from: { host: address, port }, to: host })
    })
    try {
      // 'listening' may be emitted before bind returns.
      const bound = once(socket, 'listening')
      socket.bind(this.#port, host)
      await bound
      return socket
    } catch (error) {
      socket.close()
      throw error
    }
  }

  async #closeSocket(host: string): Promise<void> {
    const opening = this.#sockets.get(host)
    this.#sockets.delete(host)
    const socket = await opening?.catch(() => undefined)
    if (socket !== undefined) await new Promise<void>((done) => socket.close(done))
  }

  #respond(socket: Socket, { packet, from, to }: ReceivedPacket): void {
    const reply = this.#responder.respond(packet, from.host, false, to)
    if (reply instanceof Promise) void reply.then((resolved) => send(socket, resolved, from))
    else send(socket, reply, from)
  }
}

function send(socket: Socket, reply: Buffer | undefined, { host, port }: DnsAddress): void {
  // A reply cannot be sent to port 0.
  if (reply === undefined || port === 0) return
  try {
    if (socket.getSendQueueCount() < SEND_QUEUE_MAX) socket.send(reply, port, host, ignore)
  } catch {
    // The socket has been closed in the meantime.
  }
}

function ignore(): void {}
