/**
 * Renders one template, and tracks its state for the status pages and the log.
 *
 * `file-group.ts` decides when to render, and `file-swap.ts` replaces the file.
 */

import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { messageOf } from '../../platform/coded-error.ts'
import type { Log } from '../../platform/logger.ts'
import { readTextFile, TextError } from '../../platform/text-file.ts'
import type { Snapshot } from '../feeds/feed.ts'
import { RenderError } from './errors.ts'
import type { ReloadPorts } from './reload.ts'
import { parseConfdTemplate, type RenderTextOptions, renderText } from './render-text.ts'
import type { TemplateResource } from './resource.ts'
import { type StagedFile, stageFile } from './stage.ts'
import type { ParsedTemplate } from './template/nodes.ts'

/** The contents of files, by path. */
export type FileTexts = ReadonlyMap<string, string>

/** Files that have crashed the program, and those that were put back. */
export interface FileCrash {
  readonly bad: FileTexts
  readonly good: FileTexts
  readonly error: RenderError
}

/** The settings that all jobs share. */
export interface JobSettings {
  /** Change nothing, and only log what would change. */
  readonly noop: boolean
  /** Neither check nor reload. */
  readonly syncOnly: boolean
  /** Keep the staged file next to the destination. */
  readonly keepStageFile: boolean
  /** The keys are read with a login, so other users of this machine may not be allowed to see them. */
  readonly hasLogin: boolean
  readonly host: Omit<RenderTextOptions, 'missingIsEmpty'>
  readonly reloadPorts: ReloadPorts
  /** Set if a crash within `settleMs` of a restart puts the last good files back. */
  readonly rollback?: { readonly settleMs: number; crash?: FileCrash | undefined } | undefined
  /** Whether the agent takes part in a rollout group (`--group`). */
  readonly isInGroup?: boolean
  readonly log: Log
}

/** The state that the status pages show. Times are in milliseconds since 1970, or undefined for never. */
export interface JobState {
  /** The store index that the file reflects. It advances only when all steps have succeeded. */
  lastIndex: number
  lastSuccessMs: number | undefined
  lastErrorMs: number | undefined
  /** Undefined if the last attempt succeeded. */
  error: { readonly code: string; readonly message: string } | undefined
  /** The number of times that the template was evaluated. */
  renders: number
  /** The number of times that the file was replaced. */
  replaced: number
  /** The number of successful reloads. */
  reloads: number
  failures: number
  /** The file was replaced, and its reload is still pending. */
  isReloadPending: boolean
}

const INITIAL_STATE: Readonly<JobState> = {
  lastIndex: 0,
  lastSuccessMs: undefined,
  lastErrorMs: undefined,
  error: undefined,
  renders: 0,
  replaced: 0,
  reloads: 0,
  failures: 0,
  isReloadPending: false,
}

export interface FailureDetails {
  /** The keys with which the attempt failed. Absent if they could not be read. */
  readonly snapshots?: readonly Snapshot[]
  /** Describes the state of the file, unless it was left untouched. */
  readonly fileState?: string | undefined
  /** The other template of the same change that caused the failure. */
  readonly culprit?: TemplateJob | undefined
}

export class TemplateJob {
  readonly resource: TemplateResource
  readonly state: JobState
  /** The file does not reflect a known change yet, or a retry is due. */
  pending = false
  /** The keys that the template read when it was last rendered, with their full paths. */
  keysRead: readonly string[] = []
  readonly #settings: JobSettings
  #parsed: { readonly source: string; readonly template: ParsedTemplate } | undefined
  /** The keys of the last attempt, if that failed. */
  #failedWith: readonly Snapshot[] | undefined
  #rendered: { readonly snapshots: readonly Snapshot[]; readonly atMs: number } | undefined
  /** The last logged reason why the file's owner could not be set. */
  #loggedOwnerError: string | undefined

  /** @param before The state of the previous job for this file, which may include a pending reload. */
  constructor(resource: TemplateResource, settings: JobSettings, before = INITIAL_STATE) {
    this.resource = resource
    this.state = { ...before }
    this.#settings = settings
  }

  /** Writes the staged file next to the destination. @throws RenderError */
  async stage(text: string): Promise<StagedFile> {
    const { resource } = this
    const { noop, hasLogin, log } = this.#settings
    const staged = await stageFile(
      { ...resource, createsDestDirs: resource.createsDestDirs && !noop, isPrivate: hasLogin },
      text,
    )
    const fields = { template: resource.name, dest: resource.dest, staged: staged.path }
    if (noop) log.info(fields, staged.isUnchanged ? 'in sync' : 'would be replaced (noop)')
    else this.#logOwnerError(staged)
    return staged
  }

  /** Records that the file reflects these keys, and has been reloaded. */
  recordSuccess(snapshots: readonly Snapshot[]): void {
    const { state, resource } = this
    const index = Math.max(0, ...snapshots.map((one) => one.index))
    state.lastIndex = index
    state.lastSuccessMs = Date.now()
    if (state.error !== undefined)
      this.#settings.log.info({ template: resource.name, dest: resource.dest, index }, 'working again')
    state.error = undefined
    this.#failedWith = undefined
  }

  recordFailure(error: unknown, { snapshots, fileState, culprit }: FailureDetails): void {
    const { state, resource } = this
    const code = error instanceof Error && 'code' in error ? String(error.code) : 'unexpected'
    const message = `${culprit === undefined ? '' : `it belongs with ${culprit.resource.name}: `}${messageOf(error)}`
    state.failures += 1
    state.lastErrorMs = Date.now()
    // Log an error only when it changes. One retry a minute would fill the log.
    if (state.error?.message !== message) {
      const stackField = code === 'unexpected' && error instanceof Error ? { stack: error.stack } : {}
      const outcome = fileState ?? (existsSync(resource.dest) ? 'the last good file stays' : 'there is no file yet')
      this.#settings.log.error(
        { template: resource.name, dest: resource.dest, code, ...stackField },
        `${outcome}: ${message}`,
      )
    }
    state.error = { code, message }
    this.#failedWith = snapshots
  }

  /** Whether its last attempt failed with the same keys and values. */
  lastFailedWith(snapshots: readonly Snapshot[]): boolean {
    return this.#failedWith !== undefined && haveSameValues(this.#failedWith, snapshots)
  }

  /** Logs the error only once: the agent cannot fix it, and the file's contents are correct. */
  #logOwnerError({ chownError }: StagedFile): void {
    const { name, dest } = this.resource
    if (chownError !== undefined && chownError !== this.#loggedOwnerError)
      this.#settings.log.warn({ template: name, dest }, `cannot set the owner of the file: ${chownError}`)
    this.#loggedOwnerError = chownError
  }

  /** @param snapshots One for each key of the resource. @throws RenderError; template errors. */
  async render(snapshots: readonly Snapshot[]): Promise<string> {
    const { resource } = this
    snapshots.forEach(({ missing }, at) => {
      if (!missing || !resource.errorOnMissingKey) return
      throw new RenderError('MUSTER_RENDER_KEY_MISSING', `${resource.keys[at]} does not exist`)
    })
    const template = await this.#loadTemplate()
    const values = new Map<string, string>()
    for (const snapshot of snapshots) {
      for (const [key, value] of snapshot.values) values.set(withoutPrefix(key, resource.prefix), value)
    }
    const missingIsEmpty = !resource.errorOnMissingKey
    const followed = resource.keys.map((key) => withoutPrefix(key, resource.prefix))
    const expiring = snapshots.flatMap((one) => [...(one.expiring ?? [])])
    const scope = { followed, expiring: () => new Set(expiring.map((key) => withoutPrefix(key, resource.prefix))) }
    const nowMs = this.#clockFor(snapshots)
    const read = new Set<string>()
    const onRead = (key: string): void => void read.add(key)
    const text = await renderText(template, values, { ...this.#settings.host, missingIsEmpty, scope, nowMs, onRead })
    this.keysRead = snapshots.flatMap((one) =>
      [...one.values.keys()].filter((key) => read.has(withoutPrefix(key, resource.prefix))),
    )
    this.state.renders += 1
    return text
  }

  /**
   * Freezes the template's clock while its keys are unchanged. Otherwise a timestamp would make the file look new, which would restart all
   * instances in a rollout group, or retry a file that crashes the program for ever.
   */
  #clockFor(snapshots: readonly Snapshot[]): () => number {
    const { host, isInGroup, rollback } = this.#settings
    if (isInGroup !== true && rollback === undefined) return host.nowMs
    const last = isInGroup === true || rollback?.crash !== undefined ? this.#rendered : undefined
    const atMs = last !== undefined && haveSameValues(last.snapshots, snapshots) ? last.atMs : host.nowMs()
    this.#rendered = { snapshots, atMs }
    return () => atMs
  }

  /** Reads the template each time, so that a fix takes effect at the next attempt. It is parsed only if it has changed. */
  async #loadTemplate(): Promise<ParsedTemplate> {
    const { src } = this.resource
    let source: string
    try {
      source = readTextFile(src)
    } catch (error) {
      const problem =
        error instanceof TextError ? `${src} ${messageOf(error)}` : `cannot read ${src}: ${messageOf(error)}`
      throw new RenderError('MUSTER_RENDER_CONFIG', problem, error)
    }
    // An empty template may be the result of a full disk, or of an editor that is still writing.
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

/** Removes the prefix as confd does: as a string, ignoring path boundaries. */
function withoutPrefix(key: string, prefix: string): string {
  if (prefix === '/' || !key.startsWith(prefix)) return key
  return `/${key.slice(prefix.length).replace(/^\/+/, '')}`
}
