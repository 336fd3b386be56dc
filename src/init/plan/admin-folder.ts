/**
 * The `admin` folder, as a plan sees and changes it. It holds the cluster description (`cluster.yaml`, which the operator edits), the CAs,
 * root's connection file, and a record of what was last written (`cluster.json`). Next to it, each member has a folder.
 */
import { isAbsolute, join } from 'node:path'
import { hashToken } from '../../auth/token-text.ts'
import { ADMIN_FOLDER, CONNECTION_FILE, RECORD_FILE } from '../../client/cluster/new-member.ts'
import { formatConnectionFile, parseConnectionFile } from '../../client/transport/connection-file.ts'
import { FolderFile, generationZero, type OptionValues, optionsIn } from '../../member-folder/files.ts'
import type { Generation } from '../../member-folder/generation.ts'
import { BOOTSTRAP_MARKER } from '../../member-folder/marker.ts'
import {
  type CaName,
  type ClusterDescription,
  DESCRIPTION_FILE,
  newDescriptionText,
  parseDescription,
  setYamlValue,
  withErrorContext,
} from './cluster-description.ts'
import { type Draft, FileMode, jsonText } from './draft.ts'
import type { PlanInputs } from './inputs.ts'
import { clientUrlOf, type MemberSpec, type MusterdOptions } from './member-spec.ts'

/** The contents of `cluster.json`. Folders from the oldest releases have only the first three fields, and no `cluster.yaml`. */
export interface ClusterRecord {
  readonly clusterToken: string
  readonly rootTokenHash: string
  /** The members that have a folder. `seats` is the field's name in the file. */
  readonly seats: readonly MemberSpec[]
  /** The time at which the root token was created, in milliseconds since 1970. */
  readonly rootTokenSinceMs?: number
  /** The cluster has been seen running, so members may only join it and must not bootstrap it again. */
  readonly isFounded?: boolean
  /** The members were last configured to serve plain HTTP in addition to TLS. */
  readonly isPlain?: boolean | undefined
  /** Revoked certificates by member name, as in `PeerRules`. */
  readonly revoked?: Readonly<Record<string, string>>
  /** The options that the description last gave each member, used to detect manual edits. */
  readonly options?: Readonly<Record<string, MusterdOptions>> | undefined
  readonly endpoints: readonly string[]
  readonly generation?: Generation
  /** Each member's `musterd.yaml` of generation 0, which has no manifest to tell what was edited on the machine. */
  readonly optionsOfGenerationZero?: Readonly<Record<string, OptionValues>>
}

/** @throws RangeError */
export function parseRecord(directory: string, text: string | undefined): ClusterRecord {
  const context = `${directory} is not a folder of muster init. Name the right one with --dir, or remove it if its first run was interrupted`
  return withErrorContext(context, () => {
    if (text === undefined) throw new RangeError(`${join(ADMIN_FOLDER, RECORD_FILE)} is missing`)
    const parsed = JSON.parse(text) as ClusterRecord
    if (typeof parsed.clusterToken === 'string' && Array.isArray(parsed.seats))
      return { ...parsed, endpoints: parsed.endpoints ?? parsed.seats.map(clientUrlOf) }
    throw new RangeError(`${RECORD_FILE} is damaged`)
  })
}

export class AdminFolder {
  readonly inputs: PlanInputs
  readonly draft: Draft
  readonly path: string
  description: ClusterDescription
  record: ClusterRecord
  /** The record as the plan found it. */
  #formerRecord: ClusterRecord
  /** The number of file actions that make up a new admin folder. */
  #setUpActions = 0
  #descriptionText: string
  /** The description file is rewritten only if a command has edited it. */
  #isDescriptionEdited: boolean

  /** @param text The text of a description that has not been written to its file yet. */
  private constructor(inputs: PlanInputs, draft: Draft, record: ClusterRecord, text?: string) {
    this.inputs = inputs
    this.draft = draft
    this.path = join(inputs.request.directory, ADMIN_FOLDER)
    this.record = record
    this.#formerRecord = record
    const file = this.filePath(DESCRIPTION_FILE)
    const found = text ?? draft.text(file)
    if (found === undefined) throw new RangeError(`${file} does not exist: put it back from your copy of this folder`)
    this.#descriptionText = found
    this.#isDescriptionEdited = text !== undefined
    this.description = withErrorContext(file, () => parseDescription(found))
  }

  /** The caller adds the CAs, and then calls `finishSetUp`. @throws RangeError if the admin folder or one of `newFolders` exists. */
  static create(inputs: PlanInputs, draft: Draft, specs: readonly MemberSpec[], newFolders = specs): AdminFolder {
    const { clusterToken, rootToken, nowMs } = inputs.fresh
    const record = {
      clusterToken,
      rootTokenHash: hashToken(rootToken),
      rootTokenSinceMs: nowMs,
      seats: specs,
      endpoints: specs.map(clientUrlOf),
    }
    const admin = new AdminFolder(inputs, draft, record, newDescriptionText(specs))
    const existing = [admin.path, ...newFolders.map((spec) => admin.memberFolder(spec))].find((one) =>
      draft.namesIn(one),
    )
    if (existing !== undefined) throw folderExistsError(existing)
    draft.fileActions.push({ kind: 'createFolder', path: admin.path })
    return admin
  }

  /** @throws RangeError */
  static open(inputs: PlanInputs, draft: Draft): AdminFolder {
    const { directory } = inputs.request
    const record = parseRecord(directory, draft.text(join(directory, ADMIN_FOLDER, RECORD_FILE)))
    const hasDescription =
      record.options !== undefined || draft.bytes(join(directory, ADMIN_FOLDER, DESCRIPTION_FILE)) !== undefined
    // Migrate a folder that has no description. Logins are not enforced, because the operator may have allowed guest access on purpose.
    const text = hasDescription
      ? undefined
      : setYamlValue(newDescriptionText(record.seats), ['options', 'enforce-login'], 'false')
    const admin = new AdminFolder(inputs, draft, record, text)
    if (record.generation === undefined) admin.#recordGenerationZero()
    admin.#recordRootToken()
    const folders = [admin.path, ...record.seats.map((spec) => admin.memberFolder(spec))]
    if (folders.some((folder) => draft.text(join(folder, BOOTSTRAP_MARKER))?.trim() === record.clusterToken))
      admin.updateRecord({ isFounded: true })
    return admin
  }

  /** Writes root's connection file and the description of a new admin folder. */
  finishSetUp(): void {
    const connection = {
      endpoints: this.record.endpoints,
      ca: this.trustedCas('ca').join(''),
      token: this.inputs.fresh.rootToken,
    }
    this.draft.write(this.filePath(CONNECTION_FILE), formatConnectionFile(connection), FileMode.secret)
    this.draft.write(this.filePath(DESCRIPTION_FILE), this.#descriptionText)
    this.#formerRecord = this.record
    this.#setUpActions = this.draft.fileActions.length
  }

  filePath(name: string): string {
    return isAbsolute(name) ? name : join(this.path, name)
  }

  memberFolder({ name }: Pick<MemberSpec, 'name'>): string {
    return join(this.inputs.request.directory, name)
  }

  /** Empty if the file is missing. */
  trustedCas(name: CaName): readonly string[] {
    const path = this.filePath(this.description[name].cert)
    return this.draft.bytes(path) === undefined
      ? []
      : this.inputs.parsers.certificatesIn(name, this.draft.pemFile(path))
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

  /**
   * Writes the description and the record around the other files. A member must never get a generation or a revocation that the record
   * lacks, so those go first. What was last written goes last, so that the next run repeats an interrupted one.
   */
  save(): void {
    const { seats, options, endpoints, isPlain, generation } = this.#formerRecord
    const write = (name: string, text: string, mode: number) =>
      ({ kind: 'write', path: this.filePath(name), text, mode }) as const
    const isNewGeneration = generation !== this.record.generation && this.record.generation?.number !== 0
    const ahead = isNewGeneration
      ? [write(RECORD_FILE, jsonText({ ...this.record, seats, options, endpoints, isPlain }), FileMode.secret)]
      : []
    const isDescriptionDue =
      this.#isDescriptionEdited && this.draft.text(this.filePath(DESCRIPTION_FILE)) !== this.#descriptionText
    if (isDescriptionDue) ahead.push(write(DESCRIPTION_FILE, this.#descriptionText, FileMode.public))
    this.draft.fileActions.splice(this.#setUpActions, 0, ...ahead)
    this.draft.write(this.filePath(RECORD_FILE), jsonText(this.record), FileMode.secret)
  }

  #recordGenerationZero(): void {
    const { revoked = {}, seats } = this.record
    const options = seats.flatMap((spec) => {
      const path = join(this.memberFolder(spec), FolderFile.options)
      const text = this.draft.text(path)
      const found =
        text === undefined ? this.record.options?.[spec.name] : withErrorContext(path, () => optionsIn(text))
      return found === undefined ? [] : [[spec.name, found] as const]
    })
    this.updateRecord({
      generation: generationZero(this.trustedCas('ca').join(''), this.trustedCas('peer-ca').join(''), revoked),
      optionsOfGenerationZero: Object.fromEntries(options),
    })
  }

  /** Records the hash of the token in root's connection file, if that file exists. The operator may keep it elsewhere. */
  #recordRootToken(): void {
    const file = this.filePath(CONNECTION_FILE)
    const text = this.draft.text(file)
    const token = text === undefined ? undefined : parseConnectionFile(file, text).token
    // Only a running cluster can have issued a different token.
    if (token !== undefined && hashToken(token) !== this.record.rootTokenHash)
      this.updateRecord({ rootTokenHash: hashToken(token), rootTokenSinceMs: this.inputs.fresh.nowMs, isFounded: true })
  }
}

export function folderExistsError(path: string): RangeError {
  return new RangeError(
    `${path} exists, and is left as it is: run muster init without members to update it, or use another --dir for another cluster`,
  )
}
