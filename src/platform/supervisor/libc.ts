/**
 * Loads the few C library functions that Node.js has no API for, through `node:ffi` (Node.js 26.9 and later).
 */
import process from 'node:process'

/** C library functions, with their C types and return values. Each returns a negative number on failure. */
export interface Libc {
  readonly socket: (domain: number, type: number, protocol: number) => number
  readonly sendto: (
    socket: number,
    bytes: Uint8Array,
    length: bigint,
    flags: number,
    address: Uint8Array,
    addressLength: number,
  ) => bigint
  readonly setsockopt: (socket: number, level: number, option: number, value: Uint8Array, length: number) => number
  readonly bind: (socket: number, address: Uint8Array, length: number) => number
  readonly recvmsg: (socket: number, header: Uint8Array, flags: number) => bigint
  readonly close: (descriptor: number) => number
  readonly waitpid: (pid: number, status: Uint8Array, options: number) => number
  /** Not a C library function. Returns a buffer's address, for structs that point to it. */
  readonly addressOf: (bytes: Uint8Array) => bigint
}

/** Returns undefined if this Node.js or this system cannot call the functions. */
export async function loadLibc(): Promise<Libc | undefined> {
  if (process.platform !== 'linux') return undefined
  const emitWarning = process.emitWarning
  try {
    // The module prints a warning that it is experimental, which is of no use to an operator.
    process.emitWarning = () => {}
    const { dlopen, getRawPointer } = await import('node:ffi')
    const { functions } = dlopen(null, {
      socket: { arguments: ['int32', 'int32', 'int32'], return: 'int32' },
      sendto: { arguments: ['int32', 'buffer', 'uint64', 'int32', 'buffer', 'uint32'], return: 'int64' },
      setsockopt: { arguments: ['int32', 'int32', 'int32', 'buffer', 'uint32'], return: 'int32' },
      bind: { arguments: ['int32', 'buffer', 'uint32'], return: 'int32' },
      recvmsg: { arguments: ['int32', 'buffer', 'int32'], return: 'int64' },
      close: { arguments: ['int32'], return: 'int32' },
      waitpid: { arguments: ['int32', 'buffer', 'int32'], return: 'int32' },
    })
    return { ...functions, addressOf: getRawPointer }
  } catch {
    return undefined
  } finally {
    process.emitWarning = emitWarning
  }
}
