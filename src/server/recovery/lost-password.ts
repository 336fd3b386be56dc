/**
 * Polls the data directory for a request to reset root's password, and applies it. `auth/lost-password.ts` defines the request file.
 *
 * The change goes through the Raft log like any other, so all members get it. The file is removed afterwards. If the member stops in
 * between, the change is repeated, which is harmless.
 */

import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { AuthAdministration, type AuthChangeResult, type AuthWriter } from '../../auth/administration.ts'
import { decideRootPasswordReset, parseResetRequest, RESET_REQUEST_FILE } from '../../auth/lost-password.ts'
import type { AuthSource } from '../../auth/ports.ts'
import { AuthRecords } from '../../auth/records.ts'
import { runEvery } from '../../platform/every.ts'
import type { Log } from '../../platform/logger.ts'
import type { Clock } from '../../replica/ports.ts'

const POLL_INTERVAL_MS = 1000

export interface RootPasswordResetParts {
  readonly directory: string
  readonly member: AuthWriter & { readonly store: { readonly auth: AuthSource } }
  readonly clock: Pick<Clock, 'wallMs'>
  readonly log: Log
  /** A reset that is in progress at shutdown is repeated at the next start. */
  readonly stopping: AbortSignal
}

export class RootPasswordReset {
  readonly #parts: RootPasswordResetParts
  readonly #authRecords: AuthRecords
  #isBusy = false
  /** The reason why the current request is still pending has been logged. */
  #hasWarned = false

  constructor(parts: RootPasswordResetParts) {
    this.#parts = parts
    this.#authRecords = new AuthRecords(() => parts.member.store.auth)
    runEvery(POLL_INTERVAL_MS, parts.stopping, () => this.#poll())
    this.#poll()
  }

  #poll(): void {
    if (this.#isBusy) return
    this.#isBusy = true
    this.#processRequest()
      .catch((error: unknown) => {
        this.#warnOnce(
          `cannot take on ${RESET_REQUEST_FILE} in the data directory, which asks for a new password of root: ${error}`,
        )
      })
      .finally(() => {
        this.#isBusy = false
      })
  }

  async #processRequest(): Promise<void> {
    const { directory, clock, log } = this.#parts
    const file = join(directory, RESET_REQUEST_FILE)
    const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined
      throw error
    })
    if (text === undefined) {
      this.#hasWarned = false
      return
    }
    const request = parseResetRequest(text, clock.wallMs())
    if (request === undefined)
      log.warn({}, `${RESET_REQUEST_FILE} is too old or damaged, and is removed: ask for a new password again`)
    else {
      const result = await this.#change(request.hash)
      if (result === 'failed' || result === 'busy') {
        this.#warnOnce('a new password of root was asked for, and counts once a majority of the members can be reached')
        return
      }
      if (result.kind === 'change') {
        log.warn(
          {},
          'root has a new password: somebody who may write to the data directory of this member asked for it',
        )
      }
    }
    await rm(file)
  }

  #change(hash: string): Promise<AuthChangeResult> {
    const decide = () => decideRootPasswordReset(this.#authRecords, hash)
    return new Promise((done) => new AuthAdministration(this.#authRecords, this.#parts.member).change({ decide }, done))
  }

  #warnOnce(message: string): void {
    if (!this.#hasWarned && !this.#parts.stopping.aborted) this.#parts.log.warn({}, message)
    this.#hasWarned = true
  }
}
