/**
 * One template and its file.
 *
 * Owns: making the file's text from keys, and what the status and the log say of the template. Leaves to others: when (file-group), putting
 * the file in place (exchange).
 */

import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { messageOf } from '../../platform/coded-error.ts'
import type { Log } from '../../platform/logger.ts'
import { readTextFile, TextError } from '../../platform/text-file.ts'
import { RenderError } from './errors.ts'
import type { Snapshot } from './feed.ts'
import type { GoodFiles } from './good-files.ts'
import type { ReloadPorts } from './reload.ts'
import { parseConfdTemplate, type RenderSettings, renderText } from './render-text.ts'
import type { TemplateResource } from './resource.ts'
import { type StagedFile, stageFile } from './stage.ts'
import type { ParsedTemplate } from './template/nodes.ts'

/** How files are made, the same for all. */
export interface JobSettings {
  /** Change nothing, say what would be. */
  readonly noop: boolean
  /** Neither check nor reload. */
  readonly syncOnly: boolean
  /** Leave the file that was made beside its place. */
  readonly keepStageFile: boolean
  /** The keys are read with a login, so other users of this machine may have no right to them. */
  readonly hasLogin: boolean
  readonly surroundings: Omit<RenderSettings, 'missingIsEmpty'>
  readonly reloadPorts: ReloadPorts
  readonly goodFiles?: GoodFiles | undefined
  readonly isInGroup?: boolean
  readonly log: Log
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

export interface FailureDetails {
  /** The keys with which it failed. Missing: they could not be read. */
  readonly snapshots?: readonly Snapshot[]
  /** What is in place, where it is not simply what was there before. */
  readonly standing?: string | undefined
  /** The template of the same change that is to blame. */
  readonly culprit?: TemplateJob | undefined
}

export class TemplateJob {
  readonly resource: TemplateResource
  readonly state: JobState
  /** A change is known that the file does not show yet, or an attempt is due again. */
  pending = false
  readonly #settings: JobSettings
  #parsed: { readonly source: string; readonly template: ParsedTemplate } | undefined
  /** The keys of the last attempt, if that failed. */
  #failedWith: readonly Snapshot[] | undefined
  #rendered: { readonly snapshots: readonly Snapshot[]; readonly atMs: number } | undefined
  /** Why the file has another owner than the resource names, as it was said. */
  #disowned: string | undefined

  /** @param before What a work that has ended left for this one: above all the reload that it owes. */
  constructor(resource: TemplateResource, settings: JobSettings, before = STATE_AT_FIRST) {
    this.resource = resource
    this.state = { ...before }
    this.#settings = settings
  }

  /** Makes the file, beside its place. @throws RenderError */
  async stage(text: string): Promise<StagedFile> {
    const { resource } = this
    const { noop, hasLogin, log } = this.#settings
    const staged = await stageFile(
      { ...resource, makesFolder: resource.makesFolder && !noop, isPrivate: hasLogin },
      text,
    )
    const fields = { template: resource.name, dest: resource.dest, staged: staged.path }
    if (noop) log.info(fields, staged.same ? 'in sync' : 'would be replaced (noop)')
    else this.#sayOwner(staged)
    return staged
  }

  /** The file is what these keys make, and its readers know. */
  succeeded(snapshots: readonly Snapshot[]): void {
    const { state, resource } = this
    const index = Math.max(0, ...snapshots.map((one) => one.index))
    state.lastIndex = index
    state.lastSuccessMs = Date.now()
    if (state.error !== undefined)
      this.#settings.log.info({ template: resource.name, dest: resource.dest, index }, 'working again')
    state.error = undefined
    this.#failedWith = undefined
  }

  failed(error: unknown, { snapshots, standing, culprit }: FailureDetails): void {
    const { state, resource } = this
    const code = error instanceof Error && 'code' in error ? String(error.code) : 'unexpected'
    const message = `${culprit === undefined ? '' : `it belongs with ${culprit.resource.name}: `}${messageOf(error)}`
    state.failures += 1
    state.lastErrorMs = Date.now()
    // Said once, and again when it changes: an attempt a minute would fill the log.
    if (state.error?.message !== message) {
      const rest = code === 'unexpected' && error instanceof Error ? { stack: error.stack } : {}
      const there = standing ?? (existsSync(resource.dest) ? 'the last good file stays' : 'there is no file yet')
      this.#settings.log.error({ template: resource.name, dest: resource.dest, code, ...rest }, `${there}: ${message}`)
    }
    state.error = { code, message }
    this.#failedWith = snapshots
  }

  /** Whether its last attempt failed with the same keys and values. */
  failedWith(snapshots: readonly Snapshot[]): boolean {
    return this.#failedWith !== undefined && haveSameValues(this.#failedWith, snapshots)
  }

  /** Said once: nothing can be done about it here, and the file is good. */
  #sayOwner({ disowned }: StagedFile): void {
    const { name, dest } = this.resource
    if (disowned !== undefined && disowned !== this.#disowned)
      this.#settings.log.warn({ template: name, dest }, `cannot set the owner of the file: ${disowned}`)
    this.#disowned = disowned
  }

  /** @param snapshots One for each key of the resource. @throws RenderError; errors of templates. */
  async render(snapshots: readonly Snapshot[]): Promise<string> {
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
    const followed = resource.keys.map((key) => withoutPrefix(key, resource.prefix))
    const expiring = snapshots.flatMap((one) => [...(one.expiring ?? [])])
    const scope = { followed, expiring: () => new Set(expiring.map((key) => withoutPrefix(key, resource.prefix))) }
    const nowMs = this.#clockFor(snapshots)
    const text = await renderText(template, values, { ...this.#settings.surroundings, missingIsEmpty, scope, nowMs })
    this.state.renders += 1
    return text
  }

  /** A timestamp must not make a file look new while its keys are held back: that would restart all copies, or retry a fatal file for ever. */
  #clockFor(snapshots: readonly Snapshot[]): () => number {
    const { surroundings, isInGroup, goodFiles } = this.#settings
    if (isInGroup !== true && goodFiles === undefined) return surroundings.nowMs
    const last = isInGroup === true || goodFiles?.error !== undefined ? this.#rendered : undefined
    const atMs = last !== undefined && haveSameValues(last.snapshots, snapshots) ? last.atMs : surroundings.nowMs()
    this.#rendered = { snapshots, atMs }
    return () => atMs
  }

  /** Read each time, so that a mended template counts at the next attempt; parsed when it is another. */
  async #template(): Promise<ParsedTemplate> {
    const { src } = this.resource
    let source: string
    try {
      source = readTextFile(src)
    } catch (error) {
      const problem =
        error instanceof TextError ? `${src} ${messageOf(error)}` : `cannot read ${src}: ${messageOf(error)}`
      throw new RenderError('MUSTER_RENDER_CONFIG', problem, error)
    }
    // What a disk that was full left of it, or an editor that is just writing.
    if (source === '') throw new RenderError('MUSTER_RENDER_CONFIG', `${src} is empty`)
    if (this.#parsed?.source !== source) this.#parsed = { source, template: parseConfdTemplate(basename(src), source) }
    return this.#parsed.template
  }
}

function haveSameValues(before: readonly Snapshot[], after: readonly Snapshot[]): boolean {
  return before.every(({ values }, at) => {
    const now = after[at]?.values
    return now?.size === values.size && [...values].every(([key, value]) => now.get(key) === value)
  })
}

/** As confd takes it off: the text, not the directory. */
function withoutPrefix(key: string, prefix: string): string {
  if (prefix === '/' || !key.startsWith(prefix)) return key
  return `/${key.slice(prefix.length).replace(/^\/+/, '')}`
}
