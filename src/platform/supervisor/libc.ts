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
  readonly waitpid: (pid: number, status: Uint8Array, options: number) => number
}

/** Undefined where this Node.js or this system cannot call them. */
export async function loadLibc(): Promise<Libc | undefined> {
  if (process.platform !== 'linux') return undefined
  const emitWarning = process.emitWarning
  try {
    // The module announces on standard error that it is experimental, which tells an operator nothing.
    process.emitWarning = () => {}
    const { dlopen } = await import('node:ffi')
    return dlopen(null, {
      socket: { arguments: ['int32', 'int32', 'int32'], return: 'int32' },
      sendto: { arguments: ['int32', 'buffer', 'uint64', 'int32', 'buffer', 'uint32'], return: 'int64' },
      waitpid: { arguments: ['int32', 'buffer', 'int32'], return: 'int32' },
    }).functions
  } catch {
    return undefined
  } finally {
    process.emitWarning = emitWarning
  }
}
