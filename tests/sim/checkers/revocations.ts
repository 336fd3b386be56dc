/**
 * Checks that once a revocation has returned, no later request with that login changes anything or reads anything written after the
 * revocation. A login is never denied before its revocation has started.
 *
 * The checker does not depend on fences. It uses only the start times of requests, the changes in the log, and the state from which each
 * read was served.
 */
import type { Applied, Checker } from '../checker.ts'
import { wrong } from '../failure.ts'

/** A login is never valid again once it was revoked. */
export interface SimLogin {
  readonly name: string
  /** The header `Authorization`. Empty: a guest. */
  readonly authorization: string
  isBeingRevoked: boolean
  /** The store index of its revocation, once that has returned. */
  revokedAt: number | undefined
}

export class RevocationsChecker implements Checker {
  readonly name = 'revocations'
  /** The values of the writes that began after their login's revocation had returned. */
  readonly #forbidden = new Set<string>()
  /** Requests that a member admitted although their login had been revoked. A run without any proves nothing. */
  lateCount = 0

  /** A member admitted a request that began after the revocation. @param value What it writes, if it does. */
  admittedLate(value?: string): void {
    this.lateCount += 1
    if (value !== undefined) this.#forbidden.add(value)
  }

  applied({ entry, events }: Applied): void {
    for (const { node } of events) {
      if (this.#forbidden.has(node.value ?? ''))
        throw wrong(`entry ${entry.index} wrote ${node.value} for a revoked login`)
    }
  }

  /** @param revokedAt Of the login, when the read began. */
  served({ name }: SimLogin, revokedAt: number | undefined, storeIndex: number): void {
    if (revokedAt !== undefined && storeIndex > revokedAt)
      throw wrong(`${name} was revoked at store index ${revokedAt}, and then read the state at ${storeIndex}`)
  }

  denied({ name, isBeingRevoked }: SimLogin): void {
    if (!isBeingRevoked) throw wrong(`${name} is valid, and was denied after it had been admitted`)
  }
}
