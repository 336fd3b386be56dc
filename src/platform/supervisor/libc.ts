/**
 * The few functions of the C library that Node.js has no words for.
 *
 * Owns: loading them through `node:ffi`, which Node.js has since 26.1. Leaves to others: what is done without them.
 */
import process from 'node:process'

/** Functions of the C library, with its types and answers. Each fails with a negative number. */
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
  /** Not of the library: where a buffer's bytes are, for structs that point to them. */
  readonly addressOf: (bytes: Uint8Array) => bigint
}

/** Undefined where this Node.js or this system cannot call them. */
export async function loadLibc(): Promise<Libc | undefined> {
  if (process.platform !== 'linux') return undefined
  const emitWarning = process.emitWarning
  try {
    // The module warns on standard error that it is experimental, which tells an operator nothing.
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
