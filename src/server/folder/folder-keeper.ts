/**
 * Stands between a member and its folder from `muster init`. TLS gets its files from here, and so never sees a folder that is refused.
 *
 * The accepted files are also saved in the data directory, so that a restart does not undo a refusal.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { FolderPort } from '../../http/muster/folder.ts'
import type { Folder, FolderRefusal } from '../../member-folder/acceptance.ts'
import { FolderFile } from '../../member-folder/files.ts'
import type { Log } from '../../platform/logger.ts'
import { examineFolder, readKeptFolder, startsFromKept, writeKeptFolder } from '../config/member-folder.ts'
import { type PinnedFiles, stampOf, type TlsFile } from '../tls/certificates.ts'
import { TLS_LIMITS } from '../tls/settings.ts'
import { hostsIn, isSignedPair } from './pair-check.ts'

/** Changed files are read once they have stayed the same for this long, since a copy arrives one file at a time. */
const SETTLE_MS = 200
/** A refusal is reported once it has lasted this long, so that a slow copy raises no warning. */
const REPORT_AFTER_MS = 1500

export class FolderKeeper implements FolderPort, PinnedFiles {
  readonly #path: string
  readonly #dataDir: string
  readonly #log: Log
  readonly #watched: readonly TlsFile[]
  readonly #timer: NodeJS.Timeout
  /** Undefined if the folder has never been readable. */
  #accepted: Folder | undefined
  #refusal: FolderRefusal | undefined
  /** Monotonic time. A refusal at the start is reported at once. */
  #refusedSinceMs = Number.NEGATIVE_INFINITY
  /** The files that the data directory holds. */
  #saved: Folder | undefined
  /** Set once the data are known to belong to this folder. Nothing is saved before that. */
  #dataClusterId: string | undefined
  #saveFailure: string | undefined
  #onChange: (() => Promise<unknown>) | undefined
  #stamp = ''
  #checking: Promise<void> | undefined
  #saving = Promise.resolve()

  constructor(path: string, dataDir: string, log: Log) {
    this.#path = path
    this.#dataDir = dataDir
    this.#log = log
    this.#watched = Object.values(FolderFile).map((name) => ({ flag: '--config-file', path: join(path, name) }))
    const kept = readKeptFolder(dataDir)
    const { offered, refusal } = examineFolder(path, kept, isSignedPair)
    this.#accepted = startsFromKept(refusal) ? (kept ?? offered) : offered
    this.#refusal = startsFromKept(refusal) ? refusal : undefined
    this.#timer = setInterval(() => void this.checkNow(), TLS_LIMITS.pollIntervalMs).unref()
  }

  /** A sentence for the operator while the folder is not in use as it stands. */
  get problem(): string | undefined {
    if (this.#refusal === undefined || performance.now() - this.#refusedSinceMs < REPORT_AFTER_MS)
      return this.#saveFailure
    return `this member keeps its present files, and refuses the folder ${this.#path}: ${this.#refusal.reason}`
  }

  pinned(path: string): { readonly text: string | undefined } | undefined {
    const name = Object.values(FolderFile).find((one) => join(this.#path, one) === path)
    return name && this.#accepted && { text: this.#accepted.files[name] }
  }

  onChange(listener: () => Promise<unknown>): void {
    this.#onChange = listener
  }

  /** Saves the accepted files for the data with this cluster id, now and after each change. */
  async bindTo(dataClusterId: string): Promise<void> {
    await this.#checking
    this.#dataClusterId = dataClusterId
    this.#saved = undefined
    await this.#save()
  }

  async getIdentity(): Promise<object> {
    // `muster init` may run right after a copy.
    await this.checkNow()
    const { cluster = '', member = '', generation } = this.#accepted ?? {}
    return { cluster, member, generation, isRefusing: this.#refusal !== undefined }
  }

  getContents(): object {
    const { [FolderFile.serverPair]: serverPair, [FolderFile.peerPair]: _, ...files } = this.#accepted?.files ?? {}
    return { files, hosts: hostsIn(serverPair ?? '') }
  }

  /** Never rejects. */
  checkNow(): Promise<void> {
    this.#checking ??= this.#check().finally(() => {
      this.#checking = undefined
    })
    return this.#checking
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    await this.#checking
  }

  async #check(): Promise<void> {
    const stamp = await stampOf(this.#watched)
    if (stamp !== this.#stamp) {
      await sleep(SETTLE_MS)
      const { offered, refusal } = examineFolder(this.#path, this.#accepted, isSignedPair)
      if ((await stampOf(this.#watched)) !== stamp) return
      // A read error can pass without any change to the files, so they are read again.
      this.#stamp = offered === undefined ? '' : stamp
      if (this.#refusal === undefined) this.#refusedSinceMs = performance.now()
      this.#refusal = refusal
      if (offered !== undefined && refusal === undefined) await this.#accept(offered)
    }
    await this.#save()
  }

  async #accept(folder: Folder): Promise<void> {
    if (JSON.stringify(folder.files) === JSON.stringify(this.#accepted?.files)) return
    this.#accepted = folder
    this.#log.info({ generation: folder.generation?.number }, "the changed files in the member's folder are accepted")
    await this.#onChange?.()
  }

  /** Never rejects. Saves take turns, because they write the same draft file. */
  #save(): Promise<void> {
    this.#saving = this.#saving.then(() => this.#saveNow())
    return this.#saving
  }

  async #saveNow(): Promise<void> {
    const [folder, dataClusterId] = [this.#accepted, this.#dataClusterId]
    if (folder === undefined || dataClusterId === undefined || folder === this.#saved) return
    try {
      await writeKeptFolder(this.#dataDir, { ...folder, dataClusterId })
      this.#saved = folder
      this.#saveFailure = undefined
    } catch (error) {
      const { message, code = message } = error as NodeJS.ErrnoException
      this.#saveFailure = `cannot save the member's folder in ${this.#dataDir} (${code}), so a restart could accept an older one. Check that disk`
    }
  }
}
