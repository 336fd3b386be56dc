/**
 * The last good state of one agent on its disk (`--cache-dir`), for a start while the store is away.
 *
 * Owns: the file, that only its user can read or replace it, and when it may be used. It is replaced whole, so its entries are of one moment.
 * Leaves to others: what the entries are.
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

/** For so long a start waits for the store before it uses the cache. */
export const CACHE_PATIENCE_MS = 2_000
/** Between two writes of the file, at least. */
const REST_MS = 1_000
/** A large state is written more seldom: the rest is so many times as long as encoding it took. */
const REST_FACTOR = 50
/** Only what passes the checksum enters the heap, and an agent has had that in its heap before. */
const FILE_BYTES_MAX = 512 * 1024 * 1024
const CHECKSUM_BYTES = 4
/** Endpoints by which the cluster is known again. The oldest is forgotten. */
const ENDPOINTS_MAX = 64
/** The entry that says whose the others are. No agent has a key with a zero byte. */
const ORIGIN_KEY = '\0origin'

/** Where an agent's state comes from. A cache is needed when no member answers, so the cluster's own id cannot be compared. */
export interface CacheOrigin {
  /** Members come and go, so one in common makes it the same cluster. */
  readonly endpoints: readonly string[]
  /** As `loginName` gives it. */
  readonly login: string | undefined
}

export interface CacheOptions {
  readonly kind: string
  /** What tells this agent from others of its kind that share the directory. */
  readonly identity: unknown
  readonly origin: CacheOrigin
  /** It saves the state, but gives none back. */
  readonly isWriteOnly?: boolean
}

export class StateCache implements AsyncDisposable {
  readonly #file: string
  readonly #log: AgentLog
  readonly #isWriteOnly: boolean
  #entries = new Map<string, unknown>()
  #savedAt = ''
  #isSaid = false
  #problem = ''
  #restMs = REST_MS
  #isChanged = false
  #saving: Promise<void> | undefined
  readonly #closing = new AbortController()

  /** @throws Error when the directory is not fit for secrets. */
  constructor(directory: string, { kind, identity, origin, isWriteOnly = false }: CacheOptions, log: AgentLog) {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    const stats = statSync(directory)
    // A volume of a container belongs to root, and all may write there. The owner of the file is what counts.
    if (!isOurs(stats) && stats.uid !== 0)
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

  /** Says once that the application gets what `get` has given. */
  used(): void {
    if (!this.#isSaid)
      this.#log.warn(
        { file: this.#file, savedAt: this.#savedAt },
        'starting from the cache, until the store can be read',
      )
    this.#isSaid = true
  }

  /** @param value Plain data and maps. It is not copied before it is written. Undefined removes the entry. */
  set(key: string, value: unknown): void {
    if (value !== undefined) this.#entries.set(key, value)
    else if (!this.#entries.delete(key)) return
    this.#isChanged = true
    this.#saving ??= this.#saveWhileChanged()
  }

  /** All members may be replaced while an agent runs. Its next start is then given none of the first endpoints. */
  answeredBy(endpoint: string): void {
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
      if (!isOurs(stats) || (stats.mode & 0o002) !== 0) throw new Error('another user could have written it')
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
    while (this.#isChanged) {
      try {
        await this.#save()
        this.#problem = ''
      } catch (error) {
        const reason = (error as Error).message
        if (reason !== this.#problem) this.#log.warn({ reason }, 'cannot write the cache: trying again')
        this.#problem = reason
        this.#isChanged = !this.#closing.signal.aborted
      }
      await pause(this.#restMs, this.#closing.signal)
    }
    this.#saving = undefined
  }

  async #save(): Promise<void> {
    this.#isChanged = false
    const beganMs = performance.now()
    const body = serialize(this.#entries)
    this.#restMs = Math.max(REST_MS, REST_FACTOR * (performance.now() - beganMs))
    const checksum = Buffer.alloc(CHECKSUM_BYTES)
    checksum.writeUInt32BE(crc32(body))
    await replaceFile(this.#file, [checksum, body], { isInternal: true, draftPath: (file) => `${file}.${process.pid}` })
  }
}

function isSameOrigin(saved: CacheOrigin | undefined, { endpoints, login }: CacheOrigin): boolean {
  return saved !== undefined && saved.login === login && saved.endpoints.some((url) => endpoints.includes(url))
}

function isOurs({ uid }: Stats): boolean {
  return uid === (process.geteuid?.() ?? uid)
}
