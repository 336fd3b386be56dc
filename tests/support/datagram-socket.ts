/**
 * A Unix datagram socket, like systemd's `NOTIFY_SOCKET`. Node.js does not support these, so it calls the C library.
 */
import { dlopen } from 'node:ffi'
import { rmSync } from 'node:fs'

const AF_UNIX = 1
const SOCK_DGRAM = 2
const MSG_DONTWAIT = 0x40

export interface DatagramSocket {
  /** What came since the last call. */
  take(): readonly string[]
  close(): void
}

/** Listens at `name`, a path or `@` and an abstract name. */
export function openDatagramSocket(name: string): DatagramSocket {
  const { functions } = dlopen(null, {
    socket: { arguments: ['int32', 'int32', 'int32'], return: 'int32' },
    bind: { arguments: ['int32', 'buffer', 'uint32'], return: 'int32' },
    recv: { arguments: ['int32', 'buffer', 'uint64', 'int32'], return: 'int64' },
    close: { arguments: ['int32'], return: 'int32' },
  })
  const socket = functions.socket(AF_UNIX, SOCK_DGRAM, 0)
  const address = Buffer.from(`\u0001\0${name.replace(/^@/, '\0')}`)
  if (functions.bind(socket, address, address.length) !== 0) throw new Error(`cannot listen at ${name}`)
  const bytes = Buffer.alloc(4096)
  return {
    take: () => {
      const taken: string[] = []
      for (;;) {
        const length = Number(functions.recv(socket, bytes, BigInt(bytes.length), MSG_DONTWAIT))
        if (length < 0) return taken
        taken.push(bytes.toString('utf8', 0, length))
      }
    },
    close: () => {
      functions.close(socket)
      if (!name.startsWith('@')) rmSync(name)
    },
  }
}
