/** The administrator's folder: the description, the CAs, root's connection file, and the record of what `muster init` has written. */
import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { hashToken } from '../../../src/auth/token-text.ts'
import { connectionText, readConnection } from '../../../src/client/transport/connection-file.ts'
import { readTextFile } from '../../../src/platform/text-file.ts'
import type { RootToken } from '../../../src/server/config/member-folder.ts'
import { Authority, newCa } from './authority.ts'
import { Changes, Mode, makeFolder } from './changes.ts'
import {
  CA_NAMES,
  type CaName,
  DESCRIPTION_FILE,
  type Description,
  defaultFiles,
  edited,
  newDescription,
  parseDescription,
  within,
} from './description.ts'
import { ADMIN, clientUrlOf, type Options, type Seat } from './seats.ts'

export const CONNECTION_FILE = 'connection.json'
export const RECORD_FILE = 'cluster.json'

/** The oldest folders have only the first three fields, and no description. */
export interface ClusterRecord {
  readonly clusterToken: string
  readonly rootTokenHash: string
  /** The members that have a folder. */
  readonly seats: readonly Seat[]
  readonly rootTokenSinceMs?: number
  /** The cluster has been seen running, so its members may only join it. */
  readonly isFounded?: boolean
  readonly isPlain?: boolean
  /** As in `PeerRules`. */
  readonly revoked?: Readonly<Record<string, string>>
  /** What was last written, by which edits by hand are recognized. */
  readonly options?: Readonly<Record<string, Options>>
  readonly endpoints: readonly string[]
}

export class AdminFolder {
  readonly path: string
  description: Description
  record: ClusterRecord
  readonly #directory: string
  #text: string
  /** A description that no command has edited keeps its bytes. */
  #isEdited: boolean

  /** @param text of a description that is not in its file yet. */
  private constructor(directory: string, record: ClusterRecord, text?: string) {
    this.#directory = directory
    this.path = join(directory, ADMIN)
    this.record = record
    const file = this.file(DESCRIPTION_FILE)
    this.#text = text ?? within(file, () => readTextFile(file))
    this.#isEdited = text !== undefined
    this.description = within(file, () => parseDescription(this.#text))
  }

  /** @param rootToken is asked for once it is clear that it can be saved. @throws RangeError if any folder of this cluster exists. */
  static async create(
    directory: string,
    seats: readonly Seat[],
    rootToken: () => string | Promise<string>,
  ): Promise<AdminFolder> {
    const path = join(directory, ADMIN)
    const refusal = (taken: string): Error =>
      new RangeError(
        `${taken} exists, and is left as it is: run muster init without members to update it, or use another --dir for another cluster`,
      )
    const taken = [path, ...seats.map(({ name }) => join(directory, name))].find((one) => existsSync(one))
    if (taken !== undefined) throw refusal(taken)
    const token = await rootToken()
    // Of two that run at once, one fails here.
    if (!(await makeFolder(path))) throw refusal(path)
    const changes = new Changes()
    for (const name of CA_NAMES) {
      const [{ cert, key }, files] = [await newCa(name), defaultFiles(name)]
      await changes.set(join(path, files.key), key, Mode.secret)
      await changes.set(join(path, files.cert), cert)
      if (name === 'ca')
        await changes.set(
          join(path, CONNECTION_FILE),
          connectionText({ endpoints: seats.map(clientUrlOf), ca: cert, token }),
          Mode.secret,
        )
    }
    await changes.write()
    const record = {
      clusterToken: randomUUID(),
      rootTokenHash: hashToken(token),
      rootTokenSinceMs: Date.now(),
      seats,
      endpoints: seats.map(clientUrlOf),
    }
    return new AdminFolder(directory, record, newDescription(seats))
  }

  /** @throws RangeError */
  static open(directory: string): AdminFolder {
    const record = within(`${directory} is not a folder of muster init; name the right one with --dir`, () => {
      const read = JSON.parse(readTextFile(join(directory, ADMIN, RECORD_FILE))) as ClusterRecord
      if (typeof read.clusterToken === 'string' && Array.isArray(read.seats))
        return { ...read, endpoints: read.endpoints ?? read.seats.map(clientUrlOf) }
      throw new RangeError(`${RECORD_FILE} is damaged`)
    })
    if (record.options !== undefined || existsSync(join(directory, ADMIN, DESCRIPTION_FILE)))
      return new AdminFolder(directory, record)
    // A folder without a description is migrated. Its operator may have opened the cluster to guests on purpose.
    return new AdminFolder(
      directory,
      record,
      edited(newDescription(record.seats), ['options', 'enforce-login'], 'false'),
    )
  }

  file(name: string): string {
    return join(this.path, name)
  }

  folderOf({ name }: Pick<Seat, 'name'>): string {
    return join(this.#directory, name)
  }

  authority(name: CaName): Promise<Authority> {
    return Authority.read(name, this.path, this.description[name])
  }

  /** Changes the description, until `save` only in memory. Undefined removes the field. */
  edit(path: readonly string[], value: string | object | undefined): void {
    this.#text = edited(this.#text, path, value)
    this.#isEdited = true
    this.description = parseDescription(this.#text)
  }

  note(fields: Partial<ClusterRecord>): void {
    this.record = { ...this.record, ...fields }
  }

  /** Takes the token in root's connection file into the record. That file may be kept elsewhere. */
  noteRootToken(): RootToken {
    const file = this.file(CONNECTION_FILE)
    const token = existsSync(file) ? readConnection(file).token : undefined
    // Only a running cluster hands out another token.
    if (token !== undefined && hashToken(token) !== this.record.rootTokenHash)
      this.note({ rootTokenHash: hashToken(token), rootTokenSinceMs: Date.now(), isFounded: true })
    return { hash: this.record.rootTokenHash, sinceMs: this.record.rootTokenSinceMs ?? 0 }
  }

  /** Writes the changes, and the record last: a run that was interrupted is then repeated. */
  async save(changes: Changes): Promise<void> {
    if (this.#isEdited) await changes.set(this.file(DESCRIPTION_FILE), this.#text)
    await changes.setJson(this.file(RECORD_FILE), this.record, Mode.secret)
    await changes.write()
  }
}
