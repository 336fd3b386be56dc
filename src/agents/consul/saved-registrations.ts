/**
 * Keeps the registrations on disk, one JSON file for each, so that they outlast a restart of the proxy. Most programs register only once.
 *
 * The files hold tokens and the headers of checks, so only their owner may read them.
 */

import { hash } from 'node:crypto'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import * as v from 'valibot'
import { replaceFile, undefinedIfMissing } from '../../platform/replace-file.ts'
import { parseWith } from '../../platform/schema.ts'
import { syncFolder } from '../../platform/sync-folder.ts'
import { readTextFile } from '../../platform/text-file.ts'

const SAVED = v.object({
  /** The address of the caller's machine. Empty for the proxy's own. */
  caller: v.string(),
  /** The caller's token or `USER:PASSWORD`. Empty for the proxy's own login. */
  login: v.string(),
  /** The request as the program sent it. */
  body: v.string(),
  registeredAtMs: v.number(),
  /** It arrived during an outage, and the cluster has yet to confirm the login's permission. */
  isUnconfirmed: v.optional(v.literal(true)),
  /** The reason, while the instance is in maintenance. */
  maintenance: v.optional(v.string()),
  criticalSinceMs: v.optional(v.number()),
})

export type SavedRegistration = Readonly<v.InferOutput<typeof SAVED>>

/** Calls with the same key must not overlap. */
export class SavedRegistrations {
  readonly folder: string

  constructor(folder: string) {
    this.folder = folder
  }

  /** Returns the paths of all files. */
  async list(): Promise<readonly string[]> {
    const names = (await readdir(this.folder).catch(undefinedIfMissing)) ?? []
    return names.filter((name) => name.endsWith('.json')).map((name) => join(this.folder, name))
  }

  /** @throws Error if the file is unreadable or damaged. The message never quotes its text. */
  read(path: string): SavedRegistration {
    return parseWith(v.pipe(v.string(), v.parseJson({}, 'it is not JSON'), SAVED), readTextFile(path))
  }

  async write(key: string, saved: SavedRegistration): Promise<void> {
    await mkdir(this.folder, { recursive: true, mode: 0o700 })
    await replaceFile(this.#pathOf(key), JSON.stringify(saved), { isInternal: true })
  }

  async remove(key: string): Promise<void> {
    await rm(this.#pathOf(key), { force: true })
    await syncFolder(this.folder).catch(undefinedIfMissing)
  }

  /** Callers choose the ids, so they must not become part of a path. */
  #pathOf(key: string): string {
    return join(this.folder, `${hash('sha256', key)}.json`)
  }
}
