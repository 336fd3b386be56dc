/** Plans the files that make the members' folders and the connection files match the cluster description, and lists what to copy. */
import { join } from 'node:path'
import { CONNECTION_FILE, folderStartCommand, RECORD_FILE } from '../../client/cluster/new-member.ts'
import { parseConnectionFile } from '../../client/transport/connection-file.ts'
import {
  digestsOf,
  FolderFile,
  type Manifest,
  type OptionValues,
  type PeerRules,
  type RootToken,
} from '../../member-folder/files.ts'
import type { Generation } from '../../member-folder/generation.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { DAY_MS } from '../../platform/expiry.ts'
import { isoTimeOf } from '../../platform/iso-time.ts'
import { commandLine } from '../../platform/shell-words.ts'
import type { AdminFolder } from './admin-folder.ts'
import { certificateRequest, lacksKey, NO_KEYS_ADVICE, readCa, revokeMember } from './certificates.ts'
import { answerOf, beginGeneration } from './comparison.ts'
import { FileMode, jsonText } from './draft.ts'
import type { Authority } from './inputs.ts'
import { advertisedPeerUrl, memberOptionsFor, updateOptionsFile } from './member-options.ts'
import { clientUrlOf, type MemberSpec, type MusterdOptions } from './member-spec.ts'

export interface FolderPlanOptions {
  /** Defaults to all members in the description. */
  readonly specs?: readonly MemberSpec[]
  /** Returns the `initial-cluster` of a member that has yet to join. It must match the running cluster. */
  readonly initialClusterToJoin?: (spec: MemberSpec) => readonly string[] | undefined
  /** The URLs at which members currently serve. A member may not have moved to its described address yet. */
  readonly servingUrls?: readonly string[]
}

type CaPair = readonly [client: Authority, peer: Authority]

interface PlannedFolder {
  readonly spec: MemberSpec
  readonly path: string
  /** The options by the description alone. */
  readonly wanted: MusterdOptions
  /** With manual edits. */
  readonly options: OptionValues
  readonly needsRestart: boolean
  readonly joins: boolean
}

/** Also updates the record, which `AdminFolder.save` writes. */
export function planFolders(admin: AdminFolder, planOptions: FolderPlanOptions = {}): void {
  const { description, draft } = admin
  const { specs = description.memberSpecs, servingUrls = [], initialClusterToJoin } = planOptions
  const cas: CaPair = [readCa(admin, 'ca'), readCa(admin, 'peer-ca')]
  if (cas[0].key === cas[1].key)
    draft.notices.add('ca and peer-ca are the same, so a client with a certificate of that CA can pose as a member')
  for (const { name } of admin.record.seats) if (!specs.some((spec) => spec.name === name)) revokeMember(admin, name)
  const initialCluster = specs.map((spec) => `${spec.name}=${advertisedPeerUrl(spec, description.allowsPlainHttp)}`)
  const folders = specs.map((spec): PlannedFolder => {
    const clusterToJoin = initialClusterToJoin?.(spec)
    const wanted = memberOptionsFor(admin, spec, clusterToJoin ?? initialCluster)
    planCredentials(admin, spec, cas)
    const path = admin.memberFolder(spec)
    return { spec, path, wanted, joins: clusterToJoin !== undefined, ...updateOptionsFile(admin, spec, wanted) }
  })
  planManifests(admin, folders)
  draft.instructions.push(...folders.flatMap((folder) => instructionsFor(admin, folder)))
  if (admin.inputs.request.mode.kind === 'renew') {
    const { nowMs } = admin.inputs.fresh
    const days = admin.inputs.request.days ?? description.certificateDays
    const expiresMs = Math.min(nowMs + days * DAY_MS, ...cas.map((ca) => ca.expiresMs))
    draft.instructions.push(`The new certificates are valid until ${isoTimeOf(expiresMs).slice(0, 10)}.`)
  }
  const endpoints = description.endpoints ?? [...new Set([...specs.map(clientUrlOf), ...servingUrls])]
  updateConnectionFiles(admin, endpoints, cas[0])
  const options = Object.fromEntries(folders.map(({ spec, wanted }) => [spec.name, wanted]))
  admin.updateRecord({ seats: specs, options, endpoints, isPlain: description.allowsPlainHttp })
}

function planCredentials(admin: AdminFolder, spec: MemberSpec, [clientCa, peerCa]: CaPair): void {
  const { draft, record, inputs } = admin
  const folder = admin.memberFolder(spec)
  const rules: PeerRules = { revoked: record.revoked ?? {}, issuers: peerCa.issuers }
  const rootToken: RootToken = { hash: record.rootTokenHash, sinceMs: record.rootTokenSinceMs ?? 0 }
  draft.write(join(folder, FolderFile.peerRules), jsonText(rules))
  draft.write(join(folder, FolderFile.rootToken), jsonText(rootToken))
  const isRenewal = inputs.request.mode.kind === 'renew'
  const sides = [
    [clientCa, FolderFile.ca, FolderFile.serverPair],
    [peerCa, FolderFile.peerCa, FolderFile.peerPair],
  ] as const
  for (const [ca, caFile, pairFile] of sides) {
    const knownCas = draft.bytes(join(folder, caFile))?.toString()
    draft.write(join(folder, caFile), ca.trusted.join(''))
    if (lacksKey(admin, ca.name)) {
      if (isRenewal || !record.seats.some(({ name }) => name === spec.name)) throw new RangeError(NO_KEYS_ADVICE)
      continue
    }
    if (knownCas?.includes(ca.chain[0]) === false)
      draft.notices.add(
        `members do not know this ${ca.name} yet. If they run, new connections fail until all files are copied; --replace-ca trust avoids that`,
      )
    const path = join(folder, pairFile)
    const request = certificateRequest(admin, spec, ca.name)
    if (isRenewal || !inputs.parsers.isUpToDate(ca, draft.bytes(path)?.toString() ?? '', request, inputs.fresh.nowMs))
      draft.fileActions.push({ kind: 'issue', path, ca, request })
  }
}

/** If any folder changes, all get a new generation. */
function planManifests(admin: AdminFolder, folders: readonly PlannedFolder[]): void {
  const { draft, record } = admin
  const manifestText = ({ path, options }: PlannedFolder, generation: Generation): string => {
    const digests = digestsOf((name) => draft.text(join(path, name)))
    return jsonText({ generation, options, digests } satisfies Manifest)
  }
  const { generation: current } = record
  const isUnchanged = (folder: PlannedFolder): boolean =>
    current !== undefined &&
    draft.changedNamesIn(folder.path).length === 0 &&
    draft.bytes(join(folder.path, FolderFile.manifest))?.toString() === manifestText(folder, current)
  if (admin.inputs.request.force !== true && folders.every(isUnchanged)) return
  const generation = beginGeneration(admin)
  for (const folder of folders) draft.write(join(folder.path, FolderFile.manifest), manifestText(folder, generation))
}

function instructionsFor(admin: AdminFolder, { spec, path, needsRestart, joins }: PlannedFolder): readonly string[] {
  if (!admin.record.seats.some(({ name }) => name === spec.name)) {
    const introduction = joins ? `The cluster expects ${spec.name}` : `${spec.name} is new`
    return [
      `${introduction}. Copy its folder to ${spec.host}, and start it there:`,
      `  ${commandLine(folderStartCommand(path))}`,
    ]
  }
  const files = admin.draft.changedNamesIn(path)
  if (files.length > 0) {
    const restartAdvice = needsRestart ? 'and restart the member when all others are healthy' : 'which needs no restart'
    return [`Copy ${path} to ${spec.host}, ${restartAdvice}. Changed: ${files.join(', ')}`]
  }
  const identity = answerOf(admin, spec.name)?.identity
  const isBehind =
    identity !== undefined && (identity.isRefusing || identity.generation?.id !== admin.record.generation?.id)
  return isBehind ? [`Copy ${path} to ${spec.host}. The member does not have this folder yet.`] : []
}

/** Updates the connection files in the `admin` folder. Endpoints that were added by hand are kept. */
function updateConnectionFiles(admin: AdminFolder, wanted: readonly string[], clientCa: Authority): void {
  const { draft, record } = admin
  for (const name of (draft.namesIn(admin.path) ?? []).filter((one) => one.endsWith('.json') && one !== RECORD_FILE)) {
    const file = admin.filePath(name)
    try {
      const text = draft.text(file) ?? ''
      const current = parseConnectionFile(file, text)
      const manualEndpoints = current.endpoints.filter((url) => !record.endpoints.includes(url))
      const endpoints =
        manualEndpoints.length === current.endpoints.length
          ? current.endpoints
          : [...new Set([...wanted, ...manualEndpoints])]
      const fields = { ...JSON.parse(text), endpoints, ca: current.ca && clientCa.trusted.join('') }
      if (!draft.write(file, jsonText(fields), FileMode.secret)) continue
      draft.instructions.push(
        name === CONNECTION_FILE
          ? `The endpoints or the CA have changed. Keep connection files in ${admin.path}, and muster init updates them.`
          : `Copy ${file} to the machines that use it.`,
      )
    } catch (error) {
      draft.notices.add(`not updated: ${messageOf(error)}`)
    }
  }
}
