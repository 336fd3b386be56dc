/**
 * A UDP socket bound to the wildcard address that reports each packet's destination address. Linux only.
 *
 * It is opened through the C library, because Node.js does not support IP_PKTINFO. Node.js cannot wait on such a socket either, so it is
 * polled. It receives only the first packets for each local address, until `udp-listener.ts` has bound a socket to that address.
 */
import { isIPv6, SocketAddress } from 'node:net'
import { networkInterfaces } from 'node:os'
import { type Libc, loadLibc } from '../../platform/supervisor/libc.ts'
import type { DnsAddress } from './settings.ts'

const POLL_MS = 50
/** The most packets read in one poll. The rest wait for the next poll. */
const PACKETS_MAX = 1_024
/** A query holds only one name and some options. Longer packets are truncated, and then rejected as malformed. */
const PACKET_BYTES_MAX = 4_096

/** Source: the headers of Linux. They are the same on x64 and arm64, which are both little-endian. */
const CONSTANTS_BY_FAMILY = {
  4: { domain: 2, level: 0, pktinfoOption: 8, addressBytes: 16 },
  6: { domain: 10, level: 41, pktinfoOption: 49, addressBytes: 28 },
} as const
const SOCK_DGRAM_NONBLOCK_CLOEXEC = 2 | 0o4000 | 0o2000000
const SOL_SOCKET = 1
const SO_REUSEPORT = 15
const IPV6_V6ONLY = 26
/** The offset of the data in a control message. */
const CONTROL_DATA_OFFSET = 16

export interface ReceivedPacket {
  readonly packet: Buffer
  readonly from: DnsAddress
  /** The local address to which the packet was sent. */
  readonly to: string
}

export class CatchAllSocket {
  readonly #libc: Libc
  readonly #socket: number
  readonly #family: 4 | 6
  readonly #timer: NodeJS.Timeout
  /** Unpooled buffers, so that their memory addresses are stable. */
  readonly #buffers = {
    packet: Buffer.allocUnsafeSlow(PACKET_BYTES_MAX),
    sender: Buffer.allocUnsafeSlow(128),
    control: Buffer.allocUnsafeSlow(128),
    vector: Buffer.allocUnsafeSlow(128),
  }

  private constructor(libc: Libc, socket: number, family: 4 | 6, onPacket: (received: ReceivedPacket) => void) {
    this.#libc = libc
    this.#socket = socket
    this.#family = family
    this.#timer = setInterval(() => {
      for (let count = 0; count < PACKETS_MAX; count += 1) {
        const received = this.#receive()
        if (received === undefined) return
        onPacket(received)
      }
    }, POLL_MS)
  }

  /** Returns undefined if such a socket is not available. The caller then binds a plain socket, which works or reports the error. */
  static async open(
    { host, port }: DnsAddress,
    onPacket: (received: ReceivedPacket) => void,
  ): Promise<CatchAllSocket | undefined> {
    const libc = process.arch === 'x64' || process.arch === 'arm64' ? await loadLibc() : undefined
    const family = isIPv6(host) ? 6 : 4
    const { domain, level, pktinfoOption, addressBytes } = CONSTANTS_BY_FAMILY[family]
    const socket = libc?.socket(domain, SOCK_DGRAM_NONBLOCK_CLOEXEC, 0) ?? -1
    if (libc === undefined || socket < 0) return undefined
    const enableOption = (at: number, option: number): boolean =>
      libc.setsockopt(socket, at, option, Buffer.from([1, 0, 0, 0]), 4) === 0
    const address = Buffer.alloc(addressBytes)
    address.writeUInt16LE(domain, 0)
    address.writeUInt16BE(port, 2)
    const isReady = enableOption(SOL_SOCKET, SO_REUSEPORT) && enableOption(level, pktinfoOption)
    if (
      isReady &&
      (family === 4 || enableOption(level, IPV6_V6ONLY)) &&
      libc.bind(socket, address, addressBytes) === 0
    ) {
      return new CatchAllSocket(libc, socket, family, onPacket)
    }
    libc.close(socket)
    return undefined
  }

  /** Must be called only once. */
  close(): void {
    clearInterval(this.#timer)
    this.#libc.close(this.#socket)
  }

  #receive(): ReceivedPacket | undefined {
    const { packet, sender, control, vector } = this.#buffers
    const pointerAndLength = (buffer: Buffer): bigint[] => [this.#libc.addressOf(buffer), BigInt(buffer.length)]
    // struct iovec and struct msghdr, in which every field takes eight bytes.
    vector.set(new Uint8Array(BigUint64Array.from(pointerAndLength(packet)).buffer))
    const header = BigUint64Array.of(
      ...pointerAndLength(sender),
      this.#libc.addressOf(vector),
      1n,
      ...pointerAndLength(control),
      0n,
    )
    const length = Number(this.#libc.recvmsg(this.#socket, new Uint8Array(header.buffer), 0))
    if (length < 0) return undefined
    const target = control.subarray(CONTROL_DATA_OFFSET)
    const [host, to] =
      this.#family === 4
        ? [sender.subarray(4, 8).join('.'), target.subarray(4, 8).join('.')]
        : [formatIPv6(sender.subarray(8, 24), sender.readUInt32LE(24)), formatIPv6(target, target.readUInt32LE(16))]
    return { packet: Buffer.from(packet.subarray(0, length)), from: { host, port: sender.readUInt16BE(2) }, to }
  }
}

/** @param scope Index of the interface, which a link-local address needs. */
function formatIPv6(bytes: Buffer, scope: number): string {
  const groups = Array.from({ length: 8 }, (_, at) => bytes.readUInt16BE(2 * at).toString(16))
  const { address } = new SocketAddress({ address: groups.join(':'), family: 'ipv6' })
  if (!address.startsWith('fe80:')) return address
  const [name] =
    Object.entries(networkInterfaces()).find(([, list]) => list?.some((one) => one.scopeid === scope)) ?? []
  return name === undefined ? address : `${address}%${name}`
}
