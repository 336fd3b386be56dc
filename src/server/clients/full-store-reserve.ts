/**
 * The room that a full store keeps for registrations, and for users, roles and tokens. An instance that fails a check loses its address, and
 * must be able to get it back. An operator must be able to replace a token.
 *
 * Owns: which writes may use it, and how much is left.
 */
import { readInstance } from '../../catalog/layouts/services.ts'
import type { Command } from '../../store/commands/command.ts'

/** By so much the store may grow after it was found full: some 10,000 addresses. Disk and memory both keep far more free. */
const RESERVE_BYTES = 2 * 1024 * 1024
/** Registrations cannot use up the room for access, which reaches twice as far. */
const ACCESS_RESERVE_BYTES = 2 * RESERVE_BYTES
/** The layouts whose values are neither addresses nor records. */
const PROXY_KEYS = /^\/(?:(?:traefik|vulcand)\/backends\/[^/]+\/servers\/|backends\/[^/]+\/port$)/

export class FullStoreReserve {
  /** The size of the store when it was found full. */
  #fullBytes: number | undefined
  #pendingBytes = 0

  /** Whether a write that was refused for lack of room may go all the same. If so, `release` is due when it is answered. */
  take(command: Command, bytes: number, storeBytes: number): boolean {
    this.#fullBytes ??= storeBytes
    const isAccess = command.kind === 'auth' || command.kind === 'access'
    const leftBytes =
      this.#fullBytes + (isAccess ? ACCESS_RESERVE_BYTES : RESERVE_BYTES) - storeBytes - this.#pendingBytes
    if (bytes > leftBytes || !(isAccess || isRegistration(command))) return false
    this.#pendingBytes += bytes
    return true
  }

  release(bytes: number): void {
    this.#pendingBytes -= bytes
  }

  /** The store takes other writes again. */
  reset(): void {
    this.#fullBytes = undefined
  }
}

function isRegistration(command: Command): boolean {
  if (command.kind === 'transaction') return command.changes.every(isRegistration)
  if (command.kind !== 'set') return false
  const { path, value, ttl } = command
  return PROXY_KEYS.test(path) || (ttl !== undefined && readInstance('', '', value, undefined) !== undefined)
}
