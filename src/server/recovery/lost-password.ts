/**
 * Takes on a new password for root that was asked for in the data directory.
 *
 * Owns: looking for the file while the member runs, having the cluster make the change, removing the file, what the log says. Leaves to
 * others: what the file says and what comes of it (`auth/lost-password.ts`).
 *
 * The change goes through the log like any other, so all members have it. The file is removed once that is done: where the member ends
 * in between it is made again, which changes nothing.
 */

import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Administration, type AuthChangeResult, type AuthWriter } from '../../auth/administration.ts'
import { decideRootHash, parseResetRequest, REQUEST_FILE } from '../../auth/lost-password.ts'
import type { AuthSource } from '../../auth/ports.ts'
import { AuthRecords } from '../../auth/records.ts'
import { every } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { Clock } from '../../replica/ports.ts'

const POLL_INTERVAL_MS = 1000

export interface LostPasswordParts {
  readonly directory: string
  readonly member: AuthWriter & { readonly store: { readonly auth: AuthSource } }
  readonly clock: Pick<Clock, 'wallMs'>
  readonly log: Log
  /** What is under way then is done again at the next start. */
  readonly stopping: AbortSignal
}

export class LostPassword {
  readonly #parts: LostPasswordParts
  readonly #records: AuthRecords
  #isBusy = false
  /** What keeps the present request waiting was said. */
  #isSaid = false

  constructor(parts: LostPasswordParts) {
    this.#parts = parts
    this.#records = new AuthRecords(() => parts.member.store.auth)
    every(POLL_INTERVAL_MS, parts.stopping, () => this.#poll())
    this.#poll()
  }

  #poll(): void {
    if (this.#isBusy) return
    this.#isBusy = true
    this.#takeOn()
      .catch((error: unknown) => {
        this.#sayOnce(
          `cannot take on ${REQUEST_FILE} in the data directory, which asks for a new password of root: ${error}`,
        )
      })
      .finally(() => {
        this.#isBusy = false
      })
  }

  async #takeOn(): Promise<void> {
    const { directory, clock, log } = this.#parts
    const file = join(directory, REQUEST_FILE)
    const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined
      throw error
    })
    if (text === undefined) {
      this.#isSaid = false
      return
    }
    const request = parseResetRequest(text, clock.wallMs())
    if (request === undefined)
      log.warn({}, `${REQUEST_FILE} is too old or damaged, and is removed: ask for a new password again`)
    else {
      const end = await this.#change(request.hash)
      if (end === 'failed' || end === 'busy') {
        this.#sayOnce('a new password of root was asked for, and counts once a majority of the members can be reached')
        return
      }
      if (end.kind === 'change') {
        log.warn(
          {},
          'root has a new password: somebody who may write to the data directory of this member asked for it',
        )
      }
    }
    await rm(file)
  }

  #change(hash: string): Promise<AuthChangeResult> {
    const decide = () => decideRootHash(this.#records, hash)
    return new Promise((done) => new Administration(this.#records, this.#parts.member).change({ decide }, done))
  }

  #sayOnce(sentence: string): void {
    if (!this.#isSaid && !this.#parts.stopping.aborted) this.#parts.log.warn({}, sentence)
    this.#isSaid = true
  }
}
