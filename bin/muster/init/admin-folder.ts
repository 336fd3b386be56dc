/**
 * The `admin` folder of `muster init`. It holds the cluster description (`cluster.yaml`, which the operator edits), the CAs, root's
 * connection file, and a record of what was last written (`cluster.json`). Next to it, each member has a folder with its options and
 * certificates.
 */
import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { hashToken } from '../../../src/auth/token-text.ts'
import { ADMIN_FOLDER } from '../../../src/client/cluster/new-member.ts'
import { formatConnectionFile, readConnectionFile } from '../../../src/client/transport/connection-file.ts'
import { readTextFile } from '../../../src/platform/text-file.ts'
import type { RootToken } from '../../../src/server/config/member-folder.ts'
import { CertificateAuthority, newCa } from './certificate-authority.ts'
import {
  CA_NAMES,
  type CaName,
  type ClusterDescription,
  DESCRIPTION_FILE,
  defaultCaFiles,
  newDescriptionText,
  parseDescription,
  setYamlValue,
  withErrorContext,
} from './cluster-description.ts'
import { clientUrlOf, type MemberSpec, type MusterdOptions } from './member-spec.ts'
import { FileMode, makeFolder, PendingFiles } from './pending-files.ts'

export const CONNECTION_FILE = 'connection.json'
export const RECORD_FILE = 'cluster.json'

/**
 * The contents of `cluster.json`. Folders from the oldest releases have only the first three fields, and no `cluster.yaml`. `isPlain` is
 * true if the members were last configured to serve plain HTTP in addition to TLS.
 */
export interface ClusterRecord {
  readonly clusterToken: string
  readonly rootTokenHash: string
  /** The members that have a folder. `seats` is the field's name in the file. */
  readonly seats: readonly MemberSpec[]
  /** The time at which the root token was created, in milliseconds since 1970. */
  readonly rootTokenSinceMs?: number
  /** The cluster has been bootstrapped and seen running, so members may only join it and must not bootstrap it again. */
  readonly isFounded?: boolean
  readonly isPlain?: boolean
  /** Revoked certificates by member name, as in `PeerRules`. */
  readonly revoked?: Readonly<Record<string, string>>
  /** The options last written for each member, used to detect manual edits. */
  readonly options?: Readonly<Record<string, MusterdOptions>>
  readonly endpoints: readonly string[]
}

export class AdminFolder {
  readonly path: string
  description: ClusterDescription
  record: ClusterRecord
  readonly #clusterDirectory: string
  #descriptionText: string
  /** The description file is rewritten only if a command has edited it. */
  #isDescriptionEdited: boolean

  /** @param text The text of a description that has not been written to its file yet. */
  private constructor(directory: string, record: ClusterRecord, text?: string) {
    this.#clusterDirectory = directory
    this.path = join(directory, ADMIN_FOLDER)
    this.record = record
    const file = this.filePath(DESCRIPTION_FILE)
    this.#descriptionText = text ?? withErrorContext(file, () => readTextFile(file))
    this.#isDescriptionEdited = text !== undefined
    this.description = withErrorContext(file, () => parseDescription(this.#descriptionText))
  }

  /** @param rootToken Called only once it is clear that the token can be saved. @throws RangeError if any folder of this cluster exists. */
  static async create(
    directory: string,
    specs: readonly MemberSpec[],
    rootToken: () => string | Promise<string>,
  ): Promise<AdminFolder> {
    const path = join(directory, ADMIN_FOLDER)
    const existsError = (existing: string): Error =>
      new RangeError(
        `${existing} exists, and is left as it is: run muster init without members to update it, or use another --dir for another cluster`,
      )
    const existing = [path, ...specs.map(({ name }) => join(directory, name))].find((one) => existsSync(one))
    if (existing !== undefined) throw existsError(existing)
    const token = await rootToken()
    // If two runs race, one of them fails here.
    if (!(await makeFolder(path))) throw existsError(path)
    const changes = new PendingFiles()
    for (const name of CA_NAMES) {
      const { cert, key } = await newCa(name)
      const files = defaultCaFiles(name)
      await changes.set(join(path, files.key), key, FileMode.secret)
      await changes.set(join(path, files.cert), cert)
      if (name === 'ca')
        await changes.set(
          join(path, CONNECTION_FILE),
          formatConnectionFile({ endpoints: specs.map(clientUrlOf), ca: cert, token }),
          FileMode.secret,
        )
    }
    await changes.write()
    const record = {
      clusterToken: randomUUID(),
      rootTokenHash: hashToken(token),
      rootTokenSinceMs: Date.now(),
      seats: specs,
      endpoints: specs.map(clientUrlOf),
    }
    return new AdminFolder(directory, record, newDescriptionText(specs))
  }

  /** @throws RangeError */
  static open(directory: string): AdminFolder {
    const record = withErrorContext(
      `${directory} is not a folder of muster init; name the right one with --dir`,
      () => {
        const parsed = JSON.parse(readTextFile(join(directory, ADMIN_FOLDER, RECORD_FILE))) as ClusterRecord
        if (typeof parsed.clusterToken === 'string' && Array.isArray(parsed.seats))
          return { ...parsed, endpoints: parsed.endpoints ?? parsed.seats.map(clientUrlOf) }
        throw new RangeError(`${RECORD_FILE} is damaged`)
      },
    )
    if (record.options !== undefined || existsSync(join(directory, ADMIN_FOLDER, DESCRIPTION_FILE)))
      return new AdminFolder(directory, record)
    // Migrate a folder that has no description. Logins are not enforced, because the operator may have allowed guest access on purpose.
    return new AdminFolder(
      directory,
      record,
      setYamlValue(newDescriptionText(record.seats), ['options', 'enforce-login'], 'false'),
    )
  }

  filePath(name: string): string {
    return join(this.path, name)
  }

  memberFolder({ name }: Pick<MemberSpec, 'name'>): string {
    return join(this.#clusterDirectory, name)
  }

  readCa(name: CaName): Promise<CertificateAuthority> {
    return CertificateAuthority.read(name, this.path, this.description[name])
  }

  /** Changes a field of the description, in memory only until `save`. An undefined value removes the field. */
  editDescription(path: readonly string[], value: string | object | undefined): void {
    this.#descriptionText = setYamlValue(this.#descriptionText, path, value)
    this.#isDescriptionEdited = true
    this.description = parseDescription(this.#descriptionText)
  }

  updateRecord(fields: Partial<ClusterRecord>): void {
    this.record = { ...this.record, ...fields }
  }

  /** Records the hash of the token in root's connection file, if that file exists. The operator may keep it elsewhere. */
  recordRootToken(): RootToken {
    const file = this.filePath(CONNECTION_FILE)
    const token = existsSync(file) ? readConnectionFile(file).token : undefined
    // Only a running cluster can have issued a different token.
    if (token !== undefined && hashToken(token) !== this.record.rootTokenHash)
      this.updateRecord({ rootTokenHash: hashToken(token), rootTokenSinceMs: Date.now(), isFounded: true })
    return { hash: this.record.rootTokenHash, sinceMs: this.record.rootTokenSinceMs ?? 0 }
  }

  /** Writes the changes. The record is written last, so that the next run repeats an interrupted one. */
  async save(changes: PendingFiles): Promise<void> {
    if (this.#isDescriptionEdited) await changes.set(this.filePath(DESCRIPTION_FILE), this.#descriptionText)
    await changes.setJson(this.filePath(RECORD_FILE), this.record, FileMode.secret)
    await changes.write()
  }
}
