/**
 * Requests that stay open, and whether they would still be let in.
 *
 * Owns: judging them again when users, roles or tokens change, or a token expires. A stream asks before it sends anything, so nothing
 * reaches a client that has lost its right. The idle ones are closed within a second.
 */
import type { OpenAnswer } from '../keys/reply.ts'
import type { Caller } from './caller.ts'

const LOOK_MS = 1000

export interface StandingParts {
  /** Moves with every change of users, roles and tokens. */
  authIndex(): number
  nowMs(): number
  /** The same caller, by the records of this moment. */
  renew(caller: Caller): Caller
}

export class Standings {
  readonly #parts: StandingParts
  /** One for each open response, so the limits on watchers and on backups bound it. */
  readonly #open = new Set<() => boolean>()
  #looking: NodeJS.Timeout | undefined

  constructor(parts: StandingParts) {
    this.#parts = parts
  }

  /**
   * @param caller has been let in at this moment.
   * @returns whether the response may go on. Once it may not, `end` is called, and its client is told why when it comes back.
   */
  attend(
    response: OpenAnswer,
    caller: Caller,
    isAllowed: (caller: Caller) => boolean,
    end: () => void = () => response.destroy(),
  ): () => boolean {
    const { authIndex, nowMs, renew } = this.#parts
    const expiresMs = caller.token?.expiresMs
    let judgedAt = authIndex()
    const holds = (): boolean => {
      const index = authIndex()
      if (index === judgedAt && (expiresMs === undefined || nowMs() < expiresMs)) return true
      if (!isAllowed(renew(caller))) {
        end()
        return false
      }
      judgedAt = index
      return true
    }
    if (response.destroyed) return holds
    this.#open.add(holds)
    this.#looking ??= setInterval(() => this.#look(), LOOK_MS).unref()
    response.on('close', () => this.#open.delete(holds))
    return holds
  }

  #look(): void {
    for (const holds of this.#open) holds()
    if (this.#open.size > 0) return
    clearInterval(this.#looking)
    this.#looking = undefined
  }
}
