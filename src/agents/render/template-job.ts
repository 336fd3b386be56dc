/**
 * One template and its file, from the first rendering to the last.
 *
 * Owns: the order render, check, replace, reload, and the way back; what is owed after a failure; when it is tried again; what the status
 * shows. Leaves to others: each of these steps, the keys.
 *
 * A file that was replaced owes its readers a reload until one succeeds, whatever happens in between: confd forgets it when the
 * command fails, since the file is the same the next time.
 */
import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { readTextFile, TextError } from '../../platform/text-file.ts'
import { Backoff } from './backoff.ts'
import { Debounce } from './debounce.ts'
import { RenderError, reasonOf } from './errors.ts'
import type { Snapshot } from './feed.ts'
import { type ReloadPorts, runReload, signalReaders } from './reload.ts'
import { looksBeside, parseConfdTemplate, type RenderSettings, renderFields, renderText } from './render-text.ts'
import type { TemplateResource } from './resource.ts'
import { runCommand } from './shell.ts'
import { keepFile, removeFile, type StagedFile, stageFile } from './stage.ts'
import type { ParsedTemplate } from './template/nodes.ts'

/** How long a check or reload that is under way may still take when all ends: half a reload is worse than none. */
const STOP_MS_MAX = 10_000

/** What pino has. */
export interface RenderLog {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}

/** How files are made, the same for all. */
export interface JobSettings {
  /** Change nothing, say what would be. */
  readonly noop: boolean
  /** Neither check nor reload. */
  readonly syncOnly: boolean
  /** Leave the file that was made beside its place. */
  readonly keepStageFile: boolean
  readonly surroundings: Omit<RenderSettings, 'missingIsEmpty'>
  readonly reloadPorts: ReloadPorts
  readonly log: RenderLog
}

/** Where the keys of a template come from. */
export interface Keys {
  /** Called before each attempt. Never rejects. */
  prepare(signal: AbortSignal): Promise<void>
  /** One for each key of the resource; undefined: not known yet. @throws what keeps them from being known. */
  snapshots(): readonly Snapshot[] | undefined
}

/** What an operator sees. Times in milliseconds since 1970; undefined: never. */
export interface JobState {
  /** Index up to which the file follows the store; moves only when everything succeeded. */
  lastIndex: number
  lastSuccessMs: number | undefined
  lastErrorMs: number | undefined
  /** Undefined: the last attempt succeeded. */
  error: { readonly code: string; readonly message: string } | undefined
  renders: number
  replaced: number
  reloads: number
  failures: number
  /** The file is new and its readers have not been told. */
  owesReload: boolean
}

const STATE_AT_FIRST: Readonly<JobState> = {
  lastIndex: 0,
  lastSuccessMs: undefined,
  lastErrorMs: undefined,
  error: undefined,
  renders: 0,
  replaced: 0,
  reloads: 0,
  failures: 0,
  owesReload: false,
}

export class TemplateJob {
  readonly resource: TemplateResource
  readonly state: JobState
  readonly #settings: JobSettings
  readonly #keys: Keys
  readonly #debounce: Debounce
  readonly #over = new AbortController()
  /** Kills what runs. */
  readonly #kill = new AbortController()
  #parsed: { readonly source: string; readonly template: ParsedTemplate } | undefined
  #running: Promise<boolean> | undefined
  #changed = false
  #retryTimer: NodeJS.Timeout | undefined
  readonly #backoff = new Backoff()
  /** What is in place after an attempt that failed, where it is not simply what was there before. */
  #standing: string | undefined
  /** Why the file has another owner than the resource names, as it was said. */
  #disowned: string | undefined
  #listener: () => void = () => undefined

  /** @param before What a work that has ended left for this one: above all the reload that it owes. */
  constructor(resource: TemplateResource, keys: Keys, settings: JobSettings, before = STATE_AT_FIRST) {
    this.resource = resource
    this.state = { ...before }
    this.#keys = keys
    this.#settings = settings
    this.#debounce = new Debounce(resource.wait, () => void this.#begin())
  }

  /** A change is known that the file does not show yet, or an attempt is due again. */
  get pending(): boolean {
    return this.#debounce.waits || this.#running !== undefined || this.#retryTimer !== undefined
  }

  /** Calls back after each attempt. */
  onAttempt(listener: () => void): void {
    this.#listener = listener
  }

  /** Its keys have changed: looks at them when they have settled. */
  change(): void {
    if (this.#over.signal.aborted) return
    if (this.#running !== undefined) this.#changed = true
    else this.#debounce.change()
  }

  /**
   * One attempt, now; none when it was stopped. True: the file is as it should be, and its readers know. Never rejects.
   */
  async attempt(): Promise<boolean> {
    if (this.#over.signal.aborted) return false
    this.#running = this.#guarded()
    const ok = await this.#running
    this.#running = undefined
    this.#listener()
    return ok
  }

  /** Ends it; resolves when nothing is under way. What runs is given a while. */
  async stop(): Promise<void> {
    this.#over.abort()
    this.#debounce.stop()
    clearTimeout(this.#retryTimer)
    this.#retryTimer = undefined
    const timer = setTimeout(() => this.#kill.abort(), STOP_MS_MAX)
    await this.#running
    clearTimeout(timer)
  }

  async #begin(): Promise<void> {
    // A retry and a change may fall together: side by side, the one that saw less could be the last to replace the file.
    if (this.#running !== undefined) {
      this.#changed = true
      return
    }
    clearTimeout(this.#retryTimer)
    this.#retryTimer = undefined
    const ok = await this.attempt()
    if (this.#over.signal.aborted) return
    if (ok) this.#backoff.reset()
    else this.#retryTimer = setTimeout(() => void this.#begin(), this.#backoff.next())
    if (this.#changed) this.#debounce.change()
    this.#changed = false
  }

  async #guarded(): Promise<boolean> {
    const { state, resource } = this
    const { log } = this.#settings
    this.#standing = undefined
    try {
      await this.#keys.prepare(this.#over.signal)
      if (this.#over.signal.aborted) return false
      const snapshots = this.#keys.snapshots()
      if (snapshots === undefined) return true
      const index = Math.max(0, ...snapshots.map((one) => one.index))
      await this.#bring(snapshots)
      state.lastIndex = index
      state.lastSuccessMs = Date.now()
      if (state.error !== undefined) log.info({ template: resource.name, dest: resource.dest, index }, 'working again')
      state.error = undefined
      return true
    } catch (error) {
      // That we killed it says nothing about it. What fails by itself in its last while is told like all else.
      if (this.#kill.signal.aborted) return false
      const code = error instanceof Error && 'code' in error ? String(error.code) : 'unexpected'
      const message = reasonOf(error)
      state.failures += 1
      state.lastErrorMs = Date.now()
      // Said once, and again when it changes: an attempt a minute would fill the log.
      if (state.error?.message !== message) {
        const rest = code === 'unexpected' && error instanceof Error ? { stack: error.stack } : {}
        const standing =
          this.#standing ?? (existsSync(resource.dest) ? 'the last good file stays' : 'there is no file yet')
        log.error({ template: resource.name, dest: resource.dest, code, ...rest }, `${standing}: ${message}`)
      }
      state.error = { code, message }
      return false
    }
  }

  async #bring(snapshots: readonly Snapshot[]): Promise<void> {
    const { resource, state } = this
    const { noop, log } = this.#settings
    const text = await this.#render(snapshots)
    state.renders += 1
    const staged = await stageFile(resource, text)
    try {
      if (noop) {
        log.info(
          { template: resource.name, dest: resource.dest, staged: staged.path },
          staged.same ? 'in sync' : 'would be replaced (noop)',
        )
        return
      }
      this.#sayOwner(staged)
      if (!staged.same) await this.#exchange(staged)
      else if (state.owesReload) await this.#reload(undefined)
    } finally {
      if (this.#settings.keepStageFile) log.info({ staged: staged.path }, 'keeping the temporary file')
      else await staged.discard()
    }
  }

  /** Said once: nothing can be done about it here, and the file is good. */
  #sayOwner({ disowned }: StagedFile): void {
    const { name, dest } = this.resource
    if (disowned !== undefined && disowned !== this.#disowned)
      this.#settings.log.warn({ template: name, dest }, `cannot set the owner of the file: ${disowned}`)
    this.#disowned = disowned
  }

  /** Puts the new file in place, or leaves the old one there when the new one proves to be no good. */
  async #exchange(staged: StagedFile): Promise<void> {
    const { resource, state } = this
    const { syncOnly, log } = this.#settings
    const check = syncOnly ? undefined : resource.checkCommand
    const checksPlace = check !== undefined && !looksBeside(check)
    if (check !== undefined && !checksPlace) await this.#check(staged.path, check)
    const mayGoBack = checksPlace || (!syncOnly && resource.reload.command !== undefined)
    const before = mayGoBack ? await keepFile(resource.dest) : undefined
    try {
      const unsafety = await staged.replace()
      if (checksPlace) await this.#checkPlace(check, before)
      state.replaced += 1
      state.owesReload = true
      await this.#reload(before)
      log.info({ template: resource.name, dest: resource.dest }, 'replaced')
      if (unsafety !== undefined) {
        log.warn({ dest: resource.dest }, `the file is in place, but may be lost in a power failure: ${unsafety}`)
      }
    } finally {
      await before?.discard()
    }
  }

  /** A command that looks at the files in place, as `nginx -t` does, sees the new one only there. */
  async #checkPlace(command: string, before: StagedFile | undefined): Promise<void> {
    const { dest } = this.resource
    try {
      await this.#check(dest, command)
    } catch (error) {
      this.#standing = 'the new file is still in place'
      if (before === undefined) await removeFile(dest)
      else await before.replace()
      this.#standing = before === undefined ? 'there is no file yet' : 'the last good file is back in place'
      throw error
    }
  }

  /**
   * Tells the readers of the file.
   * @param before What was in place until now: it comes back when the command says no. Undefined: the new file stays, and is owed.
   */
  async #reload(before: StagedFile | undefined): Promise<void> {
    const { resource, state } = this
    const { syncOnly, log, reloadPorts } = this.#settings
    const { command } = resource.reload
    if (!syncOnly) {
      this.#standing = 'the file is in place, but its readers may not have noticed'
      if (command !== undefined) {
        const output = await this.#runReload(command, before)
        if (output !== '') log.debug({ template: resource.name, output }, 'reload_cmd said')
      }
      const told = await signalReaders(resource.reload, reloadPorts)
      if (told || command !== undefined) state.reloads += 1
    }
    state.owesReload = false
  }

  async #runReload(command: string, before: StagedFile | undefined): Promise<string> {
    const { commandMs } = this.resource
    const { signal } = this.#kill
    try {
      return await runReload(command, commandMs, signal)
    } catch (error) {
      if (before === undefined) throw error
      await before.replace()
      this.#standing = 'the last good file is back in place'
      // A restart that failed may have left nobody running.
      try {
        await runReload(command, commandMs, signal)
        this.state.owesReload = false
      } catch {
        this.#standing += ', but its readers may not have noticed'
      }
      throw error
    }
  }

  /** @param path The new file. */
  async #check(path: string, command: string): Promise<void> {
    const { resource } = this
    const words = renderFields('check_cmd', command, { src: path, dest: resource.dest })
    const result = await runCommand(words, resource.commandMs, this.#kill.signal)
    if (result.ok) return
    // Under the name of the place it is for: the staged one is another each time.
    const said = result.output === '' ? '' : `: ${result.output.replaceAll(path, resource.dest)}`
    throw new RenderError('MUSTER_RENDER_CHECK', `check_cmd ${result.how}${said}`)
  }

  async #render(snapshots: readonly Snapshot[]): Promise<string> {
    const { resource } = this
    snapshots.forEach(({ missing }, at) => {
      if (!missing || !resource.errorOnMissingKey) return
      throw new RenderError('MUSTER_RENDER_KEY_MISSING', `${resource.keys[at]} does not exist`)
    })
    const template = await this.#template()
    const values = new Map<string, string>()
    for (const snapshot of snapshots) {
      for (const [key, value] of snapshot.values) values.set(withoutPrefix(key, resource.prefix), value)
    }
    const missingIsEmpty = !resource.errorOnMissingKey
    return renderText(template, values, { ...this.#settings.surroundings, missingIsEmpty })
  }

  /** Read each time, so that a mended template counts at the next attempt; parsed when it is another. */
  async #template(): Promise<ParsedTemplate> {
    const { src } = this.resource
    let source: string
    try {
      source = readTextFile(src)
    } catch (error) {
      const problem =
        error instanceof TextError ? `${src} ${reasonOf(error)}` : `cannot read ${src}: ${reasonOf(error)}`
      throw new RenderError('MUSTER_RENDER_CONFIG', problem, error)
    }
    // What a disk that was full left of it, or an editor that is just writing.
    if (source === '') throw new RenderError('MUSTER_RENDER_CONFIG', `${src} is empty`)
    if (this.#parsed?.source !== source) {
      this.#parsed = { source, template: parseConfdTemplate(basename(src), source) }
      for (const warning of this.#parsed.template.warnings)
        this.#settings.log.warn({ template: this.resource.name }, warning)
    }
    return this.#parsed.template
  }
}

/** As confd takes it off: the text, not the directory. */
function withoutPrefix(key: string, prefix: string): string {
  if (prefix === '/' || !key.startsWith(prefix)) return key
  return `/${key.slice(prefix.length).replace(/^\/+/, '')}`
}
