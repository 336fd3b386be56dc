/**
 * The last resort when a restarted program crashes: puts back the files with which it last ran for the settle time.
 *
 * A rollout goes first, but it can only return to old keys. That does not help against a typo in a template, or a list of service instances
 * that has become empty.
 */
import { isDeepStrictEqual } from 'node:util'
import { readBytes } from '../../platform/text-file.ts'
import type { RenderAgent } from '../render/agent.ts'
import { RenderError } from '../render/errors.ts'
import { targetsChild } from '../render/reload.ts'
import { EXISTING_BYTES_MAX } from '../render/stage.ts'
import type { FileTexts } from '../render/template-job.ts'
import type { Supervisor } from '../supervisor/supervisor.ts'

export class FileRollback {
  readonly #supervisor: Supervisor
  readonly #settleMs: number
  #good: FileTexts | undefined
  /** The files of the running program. `isProven`: they need no settle time, as the initial or the last good files. */
  #current: { readonly texts: FileTexts | undefined; readonly isProven: boolean } | undefined
  #isTrusted = true

  /** @param isOnTrial Whether a rollout rolls the program back if it fails now. */
  constructor(supervisor: Supervisor, files: RenderAgent, settleMs: number, isOnTrial: () => boolean) {
    this.#supervisor = supervisor
    this.#settleMs = settleMs
    supervisor.on('start', () => {
      const texts = readFiles(files)
      this.#current = { texts, isProven: supervisor.startCount === 1 || isDeepStrictEqual(texts, this.#good) }
    })
    supervisor.tryRecoverFromCrash = (status) => {
      const bad = this.#current?.texts
      const isSettled = this.#isSettled
      this.endRun()
      // A rollout group keeps the agent alive even if the last good files fail. They can then no longer be used for a rollback.
      if (isDeepStrictEqual(bad, this.#good)) this.#good = undefined
      if (isSettled || bad === undefined || this.#good === undefined || isOnTrial()) return false
      const error = new RenderError(
        'MUSTER_RENDER_RELOAD',
        `the command exited with status ${status} after its restart`,
      )
      void files.restore({ bad, good: this.#good, error }).then(() => supervisor.start())
      return true
    }
  }

  /** Call this before a restart. If the first start was on trial, files that have worked are better than none. */
  endRun(): void {
    const { uptimeMs, check } = this.#supervisor.vitals
    const hasWorked = uptimeMs >= this.#settleMs && (check === 'passing' || check === 'none')
    if (this.#isTrusted ? this.#isSettled : this.#good === undefined && hasWorked) this.#keep()
    this.#current = undefined
  }

  /** Pass false while a rollout is trying an unconfirmed version. The files of such a version do not replace the last good ones. */
  setTrusted(isTrusted: boolean): void {
    if (this.#isTrusted && this.#isSettled) this.#keep()
    this.#isTrusted = isTrusted
  }

  get #isSettled(): boolean {
    const { uptimeMs, check, hasPassed } = this.#supervisor.vitals
    // A slow program may still be starting when the settle time is over.
    return this.#current?.isProven === true || (uptimeMs >= this.#settleMs && (check === 'none' || hasPassed))
  }

  #keep(): void {
    this.#good = this.#current?.texts ?? this.#good
  }
}

/** Returns undefined if a file cannot be read. */
function readFiles({ jobs }: RenderAgent): FileTexts | undefined {
  const paths = jobs.flatMap(({ resource }) => (targetsChild(resource.reload) ? [resource.dest] : []))
  try {
    return new Map(paths.map((path) => [path, String(readBytes(path, EXISTING_BYTES_MAX))]))
  } catch {
    return undefined
  }
}
