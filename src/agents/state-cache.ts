/**
 * Saves the last good state of one agent to disk (`--cache-dir`), so that the agent can start while the store is unreachable.
 *
 * Only the agent's user can read or replace the file. The file is replaced atomically, so its entries are consistent with each other. The
 * agent defines what the entries contain.
 */

import { createHash } from 'node:crypto'
import { closeSync, constants, fstatSync, mkdirSync, openSync, type Stats, statSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { deserialize, serialize } from 'node:v8'
import { crc32 } from 'node:zlib'
import { pause } from '../platform/backoff.ts'
import { replaceFile } from '../platform/replace-file.ts'
import { readBytes } from '../platform/text-file.ts'
import type { AgentLog } from './log.ts'

/** How long a starting agent waits for the store before it uses the cache. */
export const CACHE_FALLBACK_MS = 2_000
/** The minimum time between two writes of the file. */
const SAVE_INTERVAL_MS_MIN = 1_000
/** A large state is written less often: the interval is this multiple of the time that encoding it took. */
const SAVE_INTERVAL_FACTOR = 50
/**
 * The size limit for the file. It can be large: only data that passes the checksum is deserialized, and an agent has held that data in its
 * heap before.
 */
const FILE_BYTES_MAX = 512 * 1024 * 1024
const CHECKSUM_BYTES = 4
/** The most endpoints that are saved to recognize the cluster. The oldest is dropped. */
const ENDPOINTS_MAX = 64
/** The key of the `CacheOrigin` entry. No agent uses a key with a zero byte. */
const ORIGIN_KEY = '\0origin'

/** Identifies the source of an agent's state. The cache is needed when no member responds, so the cluster id cannot be compared. */
export interface CacheOrigin {
  /** Members come and go, so one endpoint in common counts as the same cluster. */
  readonly endpoints: readonly string[]
  /** The result of `loginName`. */
  readonly login: string | undefined
}

export interface CacheOptions {
  /** The type of agent. The name of the cache file starts with it. */
  readonly kind: string
  /** Distinguishes this agent from others of the same kind that share the directory. */
  readonly identity: unknown
  readonly origin: CacheOrigin
  /** The state is saved, but `get` returns nothing. */
  readonly isWriteOnly?: boolean
}

export class StateCache implements AsyncDisposable {
  readonly #file: string
  readonly #log: AgentLog
  readonly #isWriteOnly: boolean
  #entries = new Map<string, unknown>()
  #savedAt = ''
  #hasLoggedUse = false
  #lastSaveError = ''
  #saveIntervalMs = SAVE_INTERVAL_MS_MIN
  #isDirty = false
  #saving: Promise<void> | undefined
  readonly #closing = new AbortController()

  /** @throws Error if the directory is not safe for secrets. */
  constructor(directory: string, { kind, identity, origin, isWriteOnly = false }: CacheOptions, log: AgentLog) {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    const stats = statSync(directory)
    // A container volume belongs to root and is world-writable. In that case only the owner of the file is checked.
    if (!isOwnedByUs(stats) && stats.uid !== 0)
      throw new Error(`--cache-dir ${directory} belongs to another user: give this one a directory of its own`)
    const hash = createHash('sha256').update(JSON.stringify(identity)).digest('hex').slice(0, 16)
    this.#file = join(directory, `${kind}-${hash}.cache`)
    this.#log = log
    this.#isWriteOnly = isWriteOnly
    try {
      this.#load(origin)
    } catch (error) {
      const { code, message: reason } = error as NodeJS.ErrnoException
      if (code !== 'ENOENT') log.warn({ file: this.#file, reason }, 'cannot use the cache: waiting for the store')
    }
    this.#entries.set(ORIGIN_KEY, origin)
  }

  get<T>(key: string): T | undefined {
    return this.#isWriteOnly ? undefined : (this.#entries.get(key) as T | undefined)
  }

  /** Logs, once, that the application is starting with cached data. */
  logFallbackOnce(): void {
    if (!this.#hasLoggedUse)
      this.#log.warn(
        { file: this.#file, savedAt: this.#savedAt },
        'starting from the cache, until the store can be read',
      )
    this.#hasLoggedUse = true
  }

  /** @param value Plain data and maps. It is not copied before it is written. Undefined removes the entry. */
  set(key: string, value: unknown): void {
    if (value !== undefined) this.#entries.set(key, value)
    else if (!this.#entries.delete(key)) return
    this.#isDirty = true
    this.#saving ??= this.#saveWhileChanged()
  }

  /**
   * Records an endpoint that has responded. All members may be replaced while an agent runs, and its next start then has none of the
   * original endpoints.
   */
  addEndpoint(endpoint: string): void {
    const origin = this.#entries.get(ORIGIN_KEY) as CacheOrigin
    if (origin.endpoints.includes(endpoint)) return
    this.set(ORIGIN_KEY, { ...origin, endpoints: [...origin.endpoints, endpoint].slice(-ENDPOINTS_MAX) })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort()
    await this.#saving
  }

  #load(origin: CacheOrigin): void {
    const descriptor = openSync(this.#file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    try {
      const stats = fstatSync(descriptor)
      if (!isOwnedByUs(stats) || (stats.mode & 0o002) !== 0) throw new Error('another user could have written it')
      const bytes = readBytes(descriptor, FILE_BYTES_MAX)
      const body = bytes.subarray(CHECKSUM_BYTES)
      if (body.length === 0 || bytes.readUInt32BE() !== crc32(body)) throw new Error('it is damaged')
      const entries: Map<string, unknown> = deserialize(body)
      if (!isSameOrigin(entries.get(ORIGIN_KEY) as CacheOrigin | undefined, origin))
        throw new Error('it was not saved with these endpoints and this login')
      this.#entries = entries
      this.#savedAt = stats.mtime.toISOString()
    } finally {
      closeSync(descriptor)
    }
  }

  async #saveWhileChanged(): Promise<void> {
    while (this.#isDirty) {
      try {
        await this.#save()
        this.#lastSaveError = ''
      } catch (error) {
        const reason = (error as Error).message
        if (reason !== this.#lastSaveError) this.#log.warn({ reason }, 'cannot write the cache: trying again')
        this.#lastSaveError = reason
        this.#isDirty = !this.#closing.signal.aborted
      }
      await pause(this.#saveIntervalMs, this.#closing.signal)
    }
    this.#saving = undefined
  }

  async #save(): Promise<void> {
    this.#isDirty = false
    const beganMs = performance.now()
    const body = serialize(this.#entries)
    this.#saveIntervalMs = Math.max(SAVE_INTERVAL_MS_MIN, SAVE_INTERVAL_FACTOR * (performance.now() - beganMs))
    const checksum = Buffer.alloc(CHECKSUM_BYTES)
    checksum.writeUInt32BE(crc32(body))
    await replaceFile(this.#file, [checksum, body], { isInternal: true, draftPath: (file) => `${file}.${process.pid}` })
  }
}

function isSameOrigin(saved: CacheOrigin | undefined, { endpoints, login }: CacheOrigin): boolean {
  return saved !== undefined && saved.login === login && saved.endpoints.some((url) => endpoints.includes(url))
}

function isOwnedByUs({ uid }: Stats): boolean {
  return uid === (process.geteuid?.() ?? uid)
}
