/**
 * The space that a full store reserves for service registrations, and for users, roles and tokens.
 *
 * An instance that fails a health check loses the key with its address, and must be able to write it again. An operator must be able to
 * replace a token.
 */
import { readInstance } from '../../catalog/layouts/services.ts'
import type { Command } from '../../store/commands/command.ts'

/** How much the store may grow after it became full: about 10,000 addresses. Far more than this is kept free on disk and in memory. */
const RESERVE_BYTES = 2 * 1024 * 1024
/** Auth changes may use twice as much, so registrations cannot exhaust their reserve. */
const AUTH_RESERVE_BYTES = 2 * RESERVE_BYTES
/** Keys of the reverse-proxy layouts, whose values are neither addresses nor records. */
const PROXY_KEYS = /^\/(?:(?:traefik|vulcand)\/backends\/[^/]+\/servers\/|backends\/[^/]+\/port$)/

export class FullStoreReserve {
  /** The size of the store when it was found full. */
  #storeBytesWhenFull: number | undefined
  #pendingBytes = 0

  /**
   * Whether a write that was rejected for lack of space may use the reserve. If so, the caller must call `release` when the write
   * completes.
   */
  tryAcquire(command: Command, bytes: number, storeBytes: number): boolean {
    this.#storeBytesWhenFull ??= storeBytes
    const isAuthChange = command.kind === 'auth' || command.kind === 'access'
    const leftBytes =
      this.#storeBytesWhenFull + (isAuthChange ? AUTH_RESERVE_BYTES : RESERVE_BYTES) - storeBytes - this.#pendingBytes
    if (bytes > leftBytes || !(isAuthChange || isRegistration(command))) return false
    this.#pendingBytes += bytes
    return true
  }

  release(bytes: number): void {
    this.#pendingBytes -= bytes
  }

  /** Called when the store accepts ordinary writes again. */
  reset(): void {
    this.#storeBytesWhenFull = undefined
  }
}

function isRegistration(command: Command): boolean {
  if (command.kind === 'transaction') return command.changes.every(isRegistration)
  if (command.kind !== 'set') return false
  const { path, value, ttl } = command
  return PROXY_KEYS.test(path) || (ttl !== undefined && readInstance('', '', value, undefined) !== undefined)
}
