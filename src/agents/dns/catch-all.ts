/**
 * A UDP socket at all addresses of the machine that tells to which of them each packet was sent. Linux only.
 *
 * Owns: the socket, by the C library, since Node.js cannot tell that (IP_PKTINFO). Leaves to others: answering (`datagrams.ts`).
 *
 * Node.js cannot wait for such a socket either, so it is polled. It gets only the first packets for each address.
 */
import { isIPv6, SocketAddress } from 'node:net'
import { networkInterfaces } from 'node:os'
import { type Libc, loadLibc } from '../../platform/supervisor/libc.ts'
import type { DnsAddress } from './settings.ts'

const POLL_MS = 50
/** Packets that one poll takes; the rest waits for the next. */
const PACKETS_MAX = 1_024
/** A question is one name; the rest of a packet is options. Longer ones are cut, and refused as malformed. */
const PACKET_BYTES_MAX = 4_096

/** Source: the headers of Linux. They are the same on x64 and arm64, which are both little-endian. */
const OF_FAMILY = {
  4: { domain: 2, level: 0, tellsTarget: 8, addressBytes: 16 },
  6: { domain: 10, level: 41, tellsTarget: 49, addressBytes: 28 },
} as const
const SOCK_DGRAM_NONBLOCK_CLOEXEC = 2 | 0o4000 | 0o2000000
const SOL_SOCKET = 1
const SO_REUSEPORT = 15
const IPV6_V6ONLY = 26
/** Where the data begin in a control message. */
const CONTROL_DATA = 16

export interface Arrival {
  readonly packet: Buffer
  readonly from: DnsAddress
  /** The address of this machine that was asked. */
  readonly to: string
}

export class CatchAll {
  readonly #libc: Libc
  readonly #socket: number
  readonly #family: 4 | 6
  readonly #timer: NodeJS.Timeout
  /** Each has memory of its own, which does not move. */
  readonly #buffers = {
    packet: Buffer.allocUnsafeSlow(PACKET_BYTES_MAX),
    sender: Buffer.allocUnsafeSlow(128),
    control: Buffer.allocUnsafeSlow(128),
    vector: Buffer.allocUnsafeSlow(128),
  }

  private constructor(libc: Libc, socket: number, family: 4 | 6, onArrival: (arrival: Arrival) => void) {
    this.#libc = libc
    this.#socket = socket
    this.#family = family
    this.#timer = setInterval(() => {
      for (let count = 0; count < PACKETS_MAX; count += 1) {
        const arrival = this.#receive()
        if (arrival === undefined) return
        onArrival(arrival)
      }
    }, POLL_MS)
  }

  /** Undefined: it cannot be had here. A plain socket then works, or fails with the reason. */
  static async open({ host, port }: DnsAddress, onArrival: (arrival: Arrival) => void): Promise<CatchAll | undefined> {
    const libc = process.arch === 'x64' || process.arch === 'arm64' ? await loadLibc() : undefined
    const family = isIPv6(host) ? 6 : 4
    const { domain, level, tellsTarget, addressBytes } = OF_FAMILY[family]
    const socket = libc?.socket(domain, SOCK_DGRAM_NONBLOCK_CLOEXEC, 0) ?? -1
    if (libc === undefined || socket < 0) return undefined
    const turnOn = (at: number, option: number): boolean =>
      libc.setsockopt(socket, at, option, Buffer.from([1, 0, 0, 0]), 4) === 0
    const address = Buffer.alloc(addressBytes)
    address.writeUInt16LE(domain, 0)
    address.writeUInt16BE(port, 2)
    const isReady = turnOn(SOL_SOCKET, SO_REUSEPORT) && turnOn(level, tellsTarget)
    if (isReady && (family === 4 || turnOn(level, IPV6_V6ONLY)) && libc.bind(socket, address, addressBytes) === 0) {
      return new CatchAll(libc, socket, family, onArrival)
    }
    libc.close(socket)
    return undefined
  }

  /** Call it once. */
  close(): void {
    clearInterval(this.#timer)
    this.#libc.close(this.#socket)
  }

  #receive(): Arrival | undefined {
    const { packet, sender, control, vector } = this.#buffers
    const span = (buffer: Buffer): bigint[] => [this.#libc.addressOf(buffer), BigInt(buffer.length)]
    // struct iovec and struct msghdr, in which every field takes eight bytes.
    vector.set(new Uint8Array(BigUint64Array.from(span(packet)).buffer))
    const header = BigUint64Array.of(...span(sender), this.#libc.addressOf(vector), 1n, ...span(control), 0n)
    const length = Number(this.#libc.recvmsg(this.#socket, new Uint8Array(header.buffer), 0))
    if (length < 0) return undefined
    const target = control.subarray(CONTROL_DATA)
    const [host, to] =
      this.#family === 4
        ? [sender.subarray(4, 8).join('.'), target.subarray(4, 8).join('.')]
        : [textOf6(sender.subarray(8, 24), sender.readUInt32LE(24)), textOf6(target, target.readUInt32LE(16))]
    return { packet: Buffer.from(packet.subarray(0, length)), from: { host, port: sender.readUInt16BE(2) }, to }
  }
}

/** @param scope Index of the interface, which a link-local address needs. */
function textOf6(bytes: Buffer, scope: number): string {
  const groups = Array.from({ length: 8 }, (_, at) => bytes.readUInt16BE(2 * at).toString(16))
  const { address } = new SocketAddress({ address: groups.join(':'), family: 'ipv6' })
  if (!address.startsWith('fe80:')) return address
  const [name] =
    Object.entries(networkInterfaces()).find(([, list]) => list?.some((one) => one.scopeid === scope)) ?? []
  return name === undefined ? address : `${address}%${name}`
}
