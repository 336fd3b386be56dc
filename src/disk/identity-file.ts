/**
 * What a member notes beside its database: which cluster it belongs to, as whom, and where the others are.
 *
 * Owns: the file `cluster.json`. It is read when the database cannot be: most members are started again without the options that
 * name the others. That it is there says that there were data once, so a member without any must not begin anew. Never needed while
 * the data are sound, and written again whenever it differs from them.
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

export const NOTE_FILE = 'cluster.json'
/** How often a running member looks whether the list has changed, milliseconds. What is missed for so long is a hint less. */
const LOOK_MS = 1000

/** The store index is noted in such steps. */
const INDEX_STEP = 1_000_000

export interface ClusterNote extends LostMemberInfo {
  /** The store has come at least so far. Missing in what older releases have noted. */
  readonly storeIndex?: number
}

/** Reads the note in `directory`. Undefined: there is none; `unreadable`: it is damaged too. */
export async function readNote(directory: string): Promise<ClusterNote | 'unreadable' | undefined> {
  let text: string
  try {
    text = await readFile(join(directory, NOTE_FILE), 'utf8')
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException
    return ['ENOENT', 'ENOTDIR'].includes(code) ? undefined : 'unreadable'
  }
  try {
    const { sum, note } = JSON.parse(text) as { readonly sum: number; readonly note: ClusterNote }
    return sum === crc32(JSON.stringify(note)) ? { ...note, memberId: memberId(note.memberId) } : 'unreadable'
  } catch {
    return 'unreadable'
  }
}

/** Writes the note whole or not at all. */
export async function writeNote(directory: string, note: ClusterNote): Promise<void> {
  const text = `${JSON.stringify({ sum: crc32(JSON.stringify(note)), note })}\n`
  await replaceFile(join(directory, NOTE_FILE), text, { isInternal: true })
}

export interface IdentityFileParts {
  readonly directory: string
  readonly clusterId: string
  readonly memberId: MemberId
  readonly store: Pick<StateMachine, 'members' | 'storeIndex'>
  readonly roster: Pick<BindingTable, 'data'>
  readonly log: Log
}

/** Keeps the note of a running member true. */
export class IdentityFile {
  readonly #parts: IdentityFileParts
  readonly #looking: NodeJS.Timeout
  #version: string | undefined
  #writing: Promise<void> = Promise.resolve()

  constructor(parts: IdentityFileParts) {
    this.#parts = parts
    this.#looking = setInterval(() => this.#look(), LOOK_MS)
    this.#looking.unref()
    this.#look()
  }

  /** Writes the note again if it is gone. */
  renew(): void {
    this.#version = undefined
    this.#look()
  }

  /** Resolves when nothing is being written any more. */
  stop(): Promise<void> {
    clearInterval(this.#looking)
    return this.#writing
  }

  #look(): void {
    const { directory, clusterId, memberId: self, store, roster, log } = this.#parts
    const { founding } = roster.data
    const storeIndex = store.storeIndex - (store.storeIndex % INDEX_STEP)
    const version = `${store.members.version} ${founding} ${storeIndex}`
    if (version === this.#version) return
    this.#version = version
    const note = { clusterId, memberId: self, founding, members: store.members.list(), storeIndex }
    this.#writing = this.#writing
      .then(async () => {
        const before = await readNote(directory)
        if (JSON.stringify(before) !== JSON.stringify(note)) await writeNote(directory, note)
      })
      .catch((error: unknown) => {
        log.warn(
          { err: error },
          `cannot write ${NOTE_FILE}: after damage to its data this member may not know the others`,
        )
      })
  }
}
