/**
 * The new files of one change take the place of the old ones: all of them, or none.
 *
 * Owns: the order (write all, check, run each distinct reload once) and the way back. Leaves to others: which files these are, and what is
 * done after a failure (`file-group.ts`).
 *
 * A file that was replaced owes its readers a reload until one succeeds, whatever happens in between: confd forgets it when the command
 * fails, since the file is the same the next time.
 */
import { checkCommandOf, looksBeside } from './check-command.ts'
import { RenderError } from './errors.ts'
import { runReload, signalReaders } from './reload.ts'
import { runCommand } from './shell.ts'
import { keepFile, removeFile, type StagedFile } from './stage.ts'
import type { JobSettings, TemplateJob } from './template-job.ts'

/** A template with the file that it has made. */
export interface Draft {
  readonly job: TemplateJob
  readonly staged: StagedFile
}

interface Placed {
  readonly job: TemplateJob
  /** Undefined: there was no file. */
  readonly before: StagedFile | undefined
  /** Why the file may not outlast a loss of power. */
  readonly unsafety: string | undefined
}

export class Exchange {
  /** After a failure: the template that alone was to blame, where that is known. */
  blamed: TemplateJob | undefined
  /** After a failure: what is in place of a template, where it is not simply what was there before. */
  readonly standings = new Map<TemplateJob, string>()
  readonly #settings: JobSettings
  readonly #kill: AbortSignal
  readonly #copies = new Map<TemplateJob, StagedFile | undefined>()
  readonly #placed: Placed[] = []

  /** @param kill ends a command that runs. */
  constructor(settings: JobSettings, kill: AbortSignal) {
    this.#settings = settings
    this.#kill = kill
  }

  /** @throws RenderError; what a template of a check throws. */
  async run(drafts: readonly Draft[]): Promise<void> {
    const { log } = this.#settings
    try {
      await this.#replace(drafts.filter(({ staged }) => !staged.same))
      for (const { job } of this.#placed) {
        job.state.replaced += 1
        job.state.owesReload = true
      }
      await this.#reload(drafts.map(({ job }) => job).filter(({ state }) => state.owesReload))
    } finally {
      for (const copy of this.#copies.values()) await copy?.discard()
    }
    for (const { job, unsafety } of this.#placed) {
      const { name, dest } = job.resource
      log.info({ template: name, dest }, 'replaced')
      if (unsafety !== undefined)
        log.warn({ dest }, `the file is in place, but may be lost in a power failure: ${unsafety}`)
    }
  }

  /** A check by `{{.src}}` judges its file before that is in place, and beside those that need no such check. */
  async #replace(drafts: readonly Draft[]): Promise<void> {
    const checkOf = ({ job }: Draft): string | undefined =>
      this.#settings.syncOnly ? undefined : job.resource.checkCommand
    const early = drafts.filter((draft) => looksBeside(checkOf(draft) ?? ''))
    const others = drafts.filter((draft) => !early.includes(draft))
    const checked = others.filter((draft) => checkOf(draft) !== undefined)
    const hasCommand = !this.#settings.syncOnly && drafts.some(({ job }) => job.resource.reload.command !== undefined)
    const mayGoBack = drafts.length > 1 || checked.length > 0 || hasCommand
    try {
      // Beforehand, so that a disk that is full afterwards keeps nobody from going back.
      for (const { job } of mayGoBack ? drafts : [])
        await this.#for(job, async () => this.#copies.set(job, await keepFile(job.resource.dest)))
      for (const draft of others) await this.#for(draft.job, () => this.#place(draft))
      for (const { job, staged } of early) await this.#for(job, () => this.#check(job, staged.path, new Set()))
      for (const draft of early) await this.#for(draft.job, () => this.#place(draft))
      const done = new Set<string>()
      for (const { job } of checked) await this.#check(job, job.resource.dest, done)
    } catch (error) {
      await this.#putBack()
      throw error
    }
  }

  async #for(job: TemplateJob, step: () => Promise<unknown>): Promise<void> {
    this.blamed = job
    await step()
    this.blamed = undefined
  }

  async #place({ job, staged }: Draft): Promise<void> {
    this.#placed.push({ job, unsafety: await staged.replace(), before: this.#copies.get(job) })
    this.standings.set(job, 'the new file is still in place')
  }

  /** @param path The new file. @param done The commands that have run already. */
  async #check({ resource }: TemplateJob, path: string, done: Set<string>): Promise<void> {
    const source = resource.checkCommand ?? ''
    const { line, variables } = checkCommandOf(source, { src: path, dest: resource.dest })
    const run = source.includes('{{') ? JSON.stringify([line, variables]) : line
    if (done.has(run)) return
    done.add(run)
    const result = await runCommand(line, resource.commandMs, this.#kill, source, variables)
    if (result.ok) return
    // Under the name of the place it is for: the staged one is another each time.
    const said = result.output === '' ? '' : `: ${result.output.replaceAll(path, () => resource.dest)}`
    throw new RenderError('MUSTER_RENDER_CHECK', `check_cmd ${result.how}${said}`)
  }

  /** Each file gets its turn, whatever becomes of the others. */
  async #putBack(): Promise<void> {
    const ends = await Promise.allSettled(
      this.#placed.map(async ({ job, before }) => {
        await (before === undefined ? removeFile(job.resource.dest) : before.replace())
        this.standings.set(job, before === undefined ? 'there is no file yet' : 'the last good file is back in place')
      }),
    )
    for (const end of ends) if (end.status === 'rejected') throw end.reason
  }

  async #reload(jobs: readonly TemplateJob[]): Promise<void> {
    const { syncOnly, reloadPorts } = this.#settings
    if (!syncOnly) {
      for (const job of jobs) this.standings.set(job, 'the file is in place, but its readers may not have noticed')
      await this.#runCommands(jobs)
      const told = new Map<string, boolean>()
      for (const { resource, state } of jobs) {
        const isTold = await signalReaders(resource.reload, reloadPorts, told)
        if (isTold || resource.reload.command !== undefined) state.reloads += 1
      }
    }
    for (const { state } of jobs) state.owesReload = false
  }

  /** If one says no, the old files come back. Where there were none, the new ones stay, and their reload is owed. */
  async #runCommands(jobs: readonly TemplateJob[]): Promise<void> {
    const begun: TemplateJob[] = []
    try {
      for (const job of jobs) {
        const { command } = job.resource.reload
        if (command === undefined || begun.some(({ resource }) => resource.reload.command === command)) continue
        begun.push(job)
        await this.#runCommand(job)
      }
    } catch (error) {
      if (this.#placed.every(({ before }) => before === undefined)) throw error
      await this.#putBack()
      await this.#reloadOld(begun)
      throw error
    }
  }

  /** Some readers have the new files by now, and a restart that failed may have left nobody running. */
  async #reloadOld(begun: readonly TemplateJob[]): Promise<void> {
    let isNoticed = true
    for (const job of begun) {
      await this.#runCommand(job).catch(() => {
        isNoticed = false
      })
    }
    for (const { job } of this.#placed) {
      if (isNoticed) job.state.owesReload = false
      else this.standings.set(job, `${this.standings.get(job)}, but its readers may not have noticed`)
    }
  }

  async #runCommand({ resource }: TemplateJob): Promise<void> {
    const output = await runReload(resource.reload.command ?? '', resource.commandMs, this.#kill)
    if (output !== '') this.#settings.log.debug({ template: resource.name, output }, 'reload_cmd said')
  }
}
