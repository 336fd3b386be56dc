/**
 * Maintains `cluster.json`, a file next to the database that records the cluster id, this member's id and the other members' addresses.
 *
 * The file is read when the database is unreadable, because most members are restarted without the options that name their peers. Its
 * presence also shows that the member once had data, so a member without data must not bootstrap again. It is not needed while the data are
 * intact, and is rewritten whenever it differs from them.
 */

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Log } from '../platform/logger.ts'
import { replaceFile } from '../platform/replace-file.ts'
import { type MemberId, memberId } from '../raft/types.ts'
import type { LostMemberInfo } from '../replica/admission/enroll.ts'
import type { BindingTable } from '../replica/membership/binding-table.ts'
import type { StateMachine } from '../store/state-machine.ts'

export const IDENTITY_FILE = 'cluster.json'
/** How often a running member checks whether the member list has changed. A change that is missed only costs one address hint. */
const POLL_INTERVAL_MS = 1000

/** The recorded store index is rounded down to a multiple of this. */
const INDEX_STEP = 1_000_000

export interface IdentityRecord extends LostMemberInfo {
  /** A lower bound of the store index. Missing in files from older releases. */
  readonly storeIndex?: number
}

/** Returns undefined if there is no file, and `unreadable` if it is damaged or cannot be read. */
export async function readIdentityFile(directory: string): Promise<IdentityRecord | 'unreadable' | undefined> {
  let text: string
  try {
    text = await readFile(join(directory, IDENTITY_FILE), 'utf8')
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException
    return ['ENOENT', 'ENOTDIR'].includes(code) ? undefined : 'unreadable'
  }
  try {
    const { sum: checksum, note: record } = JSON.parse(text) as { readonly sum: number; readonly note: IdentityRecord }
    return checksum === crc32(JSON.stringify(record))
      ? { ...record, memberId: memberId(record.memberId) }
      : 'unreadable'
  } catch {
    return 'unreadable'
  }
}

/** Writes the file atomically. */
export async function writeIdentityFile(directory: string, record: IdentityRecord): Promise<void> {
  const text = `${JSON.stringify({ sum: crc32(JSON.stringify(record)), note: record })}\n`
  await replaceFile(join(directory, IDENTITY_FILE), text, { isInternal: true })
}

export interface IdentityFileParts {
  readonly directory: string
  readonly clusterId: string
  readonly memberId: MemberId
  readonly store: Pick<StateMachine, 'members' | 'storeIndex'>
  readonly bindingTable: Pick<BindingTable, 'data'>
  readonly log: Log
}

/** Keeps the `cluster.json` of a running member up to date. */
export class IdentityFile {
  readonly #parts: IdentityFileParts
  readonly #timer: NodeJS.Timeout
  #version: string | undefined
  #writing: Promise<void> = Promise.resolve()

  constructor(parts: IdentityFileParts) {
    this.#parts = parts
    this.#timer = setInterval(() => this.#writeIfChanged(), POLL_INTERVAL_MS)
    this.#timer.unref()
    this.#writeIfChanged()
  }

  /** Rewrites the file if it was deleted. */
  ensureExists(): void {
    this.#version = undefined
    this.#writeIfChanged()
  }

  /** Resolves when pending writes have finished. */
  stop(): Promise<void> {
    clearInterval(this.#timer)
    return this.#writing
  }

  #writeIfChanged(): void {
    const { directory, clusterId, memberId: self, store, bindingTable, log } = this.#parts
    const { founding: incarnation } = bindingTable.data
    const storeIndex = store.storeIndex - (store.storeIndex % INDEX_STEP)
    const version = `${store.members.version} ${incarnation} ${storeIndex}`
    if (version === this.#version) return
    this.#version = version
    const record = { clusterId, memberId: self, founding: incarnation, members: store.members.list(), storeIndex }
    this.#writing = this.#writing
      .then(async () => {
        const existing = await readIdentityFile(directory)
        if (JSON.stringify(existing) !== JSON.stringify(record)) await writeIdentityFile(directory, record)
      })
      .catch((error: unknown) => {
        log.warn(
          { err: error },
          `cannot write ${IDENTITY_FILE}: after damage to its data this member may not know the others`,
        )
      })
  }
}
