/**
 * Replaces the files of one change: all of them, or none.
 *
 * It writes all files, checks them, and runs each distinct reload once. On failure it rolls back. `file-group.ts` selects the files, and
 * handles retries.
 *
 * The reload of a replaced file stays pending until it succeeds. confd drops it when the command fails, since the file is unchanged at the
 * next attempt.
 */
import { checkCommandOf, checksStagedFile } from './check-command.ts'
import { RenderError } from './errors.ts'
import { runReload, signalReaders } from './reload.ts'
import { runCommand } from './shell.ts'
import { removeFile, type StagedFile, stageRollbackCopy } from './stage.ts'
import type { JobSettings, TemplateJob } from './template-job.ts'

/** A template job with its staged file. */
export interface StagedJob {
  readonly job: TemplateJob
  readonly staged: StagedFile
}

interface ReplacedFile {
  readonly job: TemplateJob
  /** The backup of the old file, or undefined if there was none. */
  readonly backup: StagedFile | undefined
  /** Why the file may not survive a power failure. */
  readonly syncError: string | undefined
}

export class FileSwap {
  /** After a failure: the job that caused it, if known. */
  failedJob: TemplateJob | undefined
  /** After a failure: describes the state of each job's file, unless it was left untouched. */
  readonly fileStates = new Map<TemplateJob, string>()
  readonly #settings: JobSettings
  readonly #kill: AbortSignal
  readonly #backups = new Map<TemplateJob, StagedFile | undefined>()
  readonly #replaced: ReplacedFile[] = []

  /** @param kill Kills a running command. */
  constructor(settings: JobSettings, kill: AbortSignal) {
    this.#settings = settings
    this.#kill = kill
  }

  /** @throws RenderError; template errors of `check_cmd`. */
  async run(stagedJobs: readonly StagedJob[]): Promise<void> {
    const { log } = this.#settings
    try {
      await this.#replace(stagedJobs.filter(({ staged }) => !staged.isUnchanged))
      for (const { job } of this.#replaced) {
        job.state.replaced += 1
        job.state.isReloadPending = true
      }
      await this.#reload(stagedJobs.map(({ job }) => job).filter(({ state }) => state.isReloadPending))
    } finally {
      for (const backup of this.#backups.values()) await backup?.discard()
    }
    for (const { job, syncError } of this.#replaced) {
      const { name, dest } = job.resource
      log.info({ template: name, dest }, 'replaced')
      if (syncError !== undefined)
        log.warn({ dest }, `the file is in place, but may be lost in a power failure: ${syncError}`)
    }
  }

  /** A check that uses `{{.src}}` runs before its file is replaced, but after the files without such a check have been replaced. */
  async #replace(stagedJobs: readonly StagedJob[]): Promise<void> {
    const checkOf = ({ job }: StagedJob): string | undefined =>
      this.#settings.syncOnly ? undefined : job.resource.checkCommand
    const checkedWhileStaged = stagedJobs.filter((stagedJob) => checksStagedFile(checkOf(stagedJob) ?? ''))
    const replacedFirst = stagedJobs.filter((stagedJob) => !checkedWhileStaged.includes(stagedJob))
    const checkedInPlace = replacedFirst.filter((stagedJob) => checkOf(stagedJob) !== undefined)
    const hasCommand =
      !this.#settings.syncOnly && stagedJobs.some(({ job }) => job.resource.reload.command !== undefined)
    const mayRollBack = stagedJobs.length > 1 || checkedInPlace.length > 0 || hasCommand
    try {
      // Make the backups first, so that a full disk cannot prevent the rollback.
      for (const { job } of mayRollBack ? stagedJobs : [])
        await this.#runStep(job, async () => this.#backups.set(job, await stageRollbackCopy(job.resource.dest)))
      for (const stagedJob of replacedFirst) await this.#runStep(stagedJob.job, () => this.#replaceFile(stagedJob))
      for (const { job, staged } of checkedWhileStaged)
        await this.#runStep(job, () => this.#check(job, staged.path, new Set()))
      for (const stagedJob of checkedWhileStaged) await this.#runStep(stagedJob.job, () => this.#replaceFile(stagedJob))
      const done = new Set<string>()
      for (const { job } of checkedInPlace) await this.#check(job, job.resource.dest, done)
    } catch (error) {
      await this.#rollBack()
      throw error
    }
  }

  async #runStep(job: TemplateJob, step: () => Promise<unknown>): Promise<void> {
    this.failedJob = job
    await step()
    this.failedJob = undefined
  }

  async #replaceFile({ job, staged }: StagedJob): Promise<void> {
    this.#replaced.push({ job, syncError: await staged.replace(), backup: this.#backups.get(job) })
    this.fileStates.set(job, 'the new file is still in place')
  }

  /** @param path The new file. @param done The commands that have already run. */
  async #check({ resource }: TemplateJob, path: string, done: Set<string>): Promise<void> {
    const source = resource.checkCommand ?? ''
    const { line, variables } = checkCommandOf(source, { src: path, dest: resource.dest })
    const run = source.includes('{{') ? JSON.stringify([line, variables]) : line
    if (done.has(run)) return
    done.add(run)
    const result = await runCommand(line, resource.commandTimeoutMs, this.#kill, source, variables)
    if (result.ok) return
    // Show the destination in the output, because the staged path differs each time.
    const outputSuffix = result.output === '' ? '' : `: ${result.output.replaceAll(path, () => resource.dest)}`
    throw new RenderError('MUSTER_RENDER_CHECK', `check_cmd ${result.exitDescription}${outputSuffix}`)
  }

  /** Tries to restore every file, even if some fail. */
  async #rollBack(): Promise<void> {
    const results = await Promise.allSettled(
      this.#replaced.map(async ({ job, backup }) => {
        await (backup === undefined ? removeFile(job.resource.dest) : backup.replace())
        this.fileStates.set(job, backup === undefined ? 'there is no file yet' : 'the last good file is back in place')
      }),
    )
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  async #reload(jobs: readonly TemplateJob[]): Promise<void> {
    const { syncOnly, reloadPorts } = this.#settings
    if (!syncOnly) {
      for (const job of jobs) this.fileStates.set(job, 'the file is in place, but its readers may not have noticed')
      await this.#runCommands(jobs)
      const signalled = new Map<string, boolean>()
      for (const { resource, state } of jobs) {
        const wasSignalled = await signalReaders(resource.reload, reloadPorts, signalled)
        if (wasSignalled || resource.reload.command !== undefined) state.reloads += 1
      }
    }
    for (const { state } of jobs) state.isReloadPending = false
  }

  /** If a command fails, the old files are restored. If there were none, the new files stay, and their reload stays pending. */
  async #runCommands(jobs: readonly TemplateJob[]): Promise<void> {
    const startedJobs: TemplateJob[] = []
    try {
      for (const job of jobs) {
        const { command } = job.resource.reload
        if (command === undefined || startedJobs.some(({ resource }) => resource.reload.command === command)) continue
        startedJobs.push(job)
        await this.#runCommand(job)
      }
    } catch (error) {
      if (this.#replaced.every(({ backup }) => backup === undefined)) throw error
      await this.#rollBack()
      await this.#reloadAfterRollback(startedJobs)
      throw error
    }
  }

  /** Reloads again after a rollback. Some programs have loaded the new files by now, and a failed restart may have left a program stopped. */
  async #reloadAfterRollback(startedJobs: readonly TemplateJob[]): Promise<void> {
    let isReloaded = true
    for (const job of startedJobs) {
      await this.#runCommand(job).catch(() => {
        isReloaded = false
      })
    }
    for (const { job } of this.#replaced) {
      if (isReloaded) job.state.isReloadPending = false
      else this.fileStates.set(job, `${this.fileStates.get(job)}, but its readers may not have noticed`)
    }
  }

  async #runCommand({ resource }: TemplateJob): Promise<void> {
    const output = await runReload(resource.reload.command ?? '', resource.commandTimeoutMs, this.#kill)
    if (output !== '') this.#settings.log.debug({ template: resource.name, output }, 'reload_cmd said')
  }
}
