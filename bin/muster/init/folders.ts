/**
 * Plans the file changes that make the members' folders and the connection files match the cluster description (`admin/cluster.yaml`), and
 * lists what the operator has to copy.
 *
 * A member's folder holds its options and certificates. The record (`admin/cluster.json`) stores what was last written. Its field `seats`
 * lists the members that have a folder.
 */

import { X509Certificate } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { folderStartCommand } from '../../../src/client/cluster/new-member.ts'
import { readConnectionFile } from '../../../src/client/transport/connection-file.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { FolderFile, type PeerRules } from '../../../src/server/config/member-folder.ts'
import { formatError, printNotice } from '../cli/exit.ts'
import { printHint } from '../cli/hints.ts'
import { type AdminFolder, CONNECTION_FILE, RECORD_FILE } from './admin-folder.ts'
import { BACKDATED_MS, type CertificateAuthority } from './certificate-authority.ts'
import type { CaName } from './cluster-description.ts'
import { advertisedPeerUrl, memberOptionsFor, updateOptionsFile } from './member-options.ts'
import { clientUrlOf, type MemberSpec, type MusterdOptions } from './member-spec.ts'
import { FileMode, PendingFiles, readIfExists } from './pending-files.ts'

/** Certificate times have a resolution of one second. */
const SECOND_MS = 1000

export interface InitPlan {
  readonly changes: PendingFiles
  /** Instructions for the operator, to follow once the files are written. */
  readonly instructions: readonly string[]
}

export interface FolderPlanOptions {
  /** The validity period of new certificates, in days. If undefined, the cluster description sets it. */
  readonly days?: number | undefined
  /** Defaults to all members in the description. */
  readonly specs?: readonly MemberSpec[]
  /** Returns the `initial-cluster` of a member that has yet to join. It must match the running cluster. */
  readonly initialClusterToJoin?: (spec: MemberSpec) => readonly string[] | undefined
  /** The URLs at which members currently serve. A member may not have moved to its described address yet. */
  readonly servingUrls?: readonly string[]
}

/** Also updates the record in memory. `AdminFolder.save` writes both the files and the record. */
export async function planFolders(adminFolder: AdminFolder, planOptions: FolderPlanOptions): Promise<InitPlan> {
  const { description } = adminFolder
  const { specs = description.memberSpecs, servingUrls = [] } = planOptions
  const changes = new PendingFiles()
  const cas = await readCas(adminFolder)
  const rootToken = adminFolder.recordRootToken()
  for (const { name } of adminFolder.record.seats)
    if (!specs.some((spec) => spec.name === name)) revokeMember(adminFolder, name)
  const initialCluster = specs.map((spec) => `${spec.name}=${advertisedPeerUrl(spec, description.allowsPlainHttp)}`)
  const options: Record<string, MusterdOptions> = {}
  const instructions: string[] = []
  for (const spec of specs) {
    const folder = adminFolder.memberFolder(spec)
    const wanted = memberOptionsFor(adminFolder, spec, planOptions.initialClusterToJoin?.(spec) ?? initialCluster)
    options[spec.name] = wanted
    await updateCertificates(adminFolder, spec, cas, changes, planOptions)
    await changes.setJson(join(folder, FolderFile.rootToken), rootToken)
    const needsRestart = await updateOptionsFile(adminFolder, spec, wanted, changes)
    const files = changes.pathsIn(folder).map((path) => basename(path))
    if (!adminFolder.record.seats.some(({ name }) => name === spec.name)) {
      const introduction =
        planOptions.initialClusterToJoin?.(spec) === undefined
          ? `${spec.name} is new`
          : `The cluster expects ${spec.name}`
      instructions.push(
        `${introduction}. Copy its folder to ${spec.host}, and start it there:`,
        `  ${commandLine(folderStartCommand(folder))}`,
      )
    } else if (files.length > 0) {
      const restartAdvice = needsRestart
        ? 'and restart the member when all others are healthy'
        : 'which needs no restart'
      instructions.push(`Copy ${folder} to ${spec.host}, ${restartAdvice}. Changed: ${files.join(', ')}`)
    }
  }
  const endpoints = description.endpoints ?? [...new Set([...specs.map(clientUrlOf), ...servingUrls])]
  instructions.push(...(await updateConnectionFiles(adminFolder, endpoints, cas[0], changes)))
  adminFolder.updateRecord({ seats: specs, options, endpoints, isPlain: description.allowsPlainHttp })
  return { changes, instructions }
}

/** Plans new certificates without touching the options, because a folder may have been moved to its machine and edited there. */
export async function planRenewal(adminFolder: AdminFolder, days: number | undefined): Promise<InitPlan> {
  const changes = new PendingFiles()
  const cas = await readCas(adminFolder)
  const instructions: string[] = []
  const otherFiles = new Set<string>()
  for (const spec of adminFolder.record.seats) {
    const folder = adminFolder.memberFolder(spec)
    const expiry = new Date(await updateCertificates(adminFolder, spec, cas, changes, { days, forcesRenewal: true }))
    instructions.push(`${folder} has a new server.pem and peer.pem, valid until ${expiry.toISOString().slice(0, 10)}.`)
    for (const path of changes.pathsIn(folder))
      if (!/^(server|peer)\.pem$/.test(basename(path))) otherFiles.add(basename(path))
  }
  instructions.push(
    "Copy both files into each member's folder on its machine. Members take them up within seconds, without a restart.",
  )
  if (otherFiles.size > 0) instructions.push(`Before that, copy these to all members: ${[...otherFiles].join(', ')}`)
  instructions.push(...(await updateConnectionFiles(adminFolder, undefined, cas[0], changes)))
  return { changes, instructions }
}

/** Removes a member from the record, and revokes all certificates that it has had. */
export function revokeMember(adminFolder: AdminFolder, name: string): void {
  const { revoked, seats: specs } = adminFolder.record
  const revokedUpToMs = Math.max(
    notBeforeMinMsOf(adminFolder, name),
    Math.floor((Date.now() - BACKDATED_MS) / SECOND_MS) * SECOND_MS,
  )
  adminFolder.updateRecord({
    revoked: { ...revoked, [name]: new Date(revokedUpToMs).toISOString() },
    seats: specs.filter((spec) => spec.name !== name),
  })
}

function notBeforeMinMsOf({ record }: AdminFolder, name: string): number {
  return Date.parse(record.revoked?.[name] ?? '') + SECOND_MS || 0
}

export function certificateHosts(
  { description }: AdminFolder,
  { host, peerHost = host, names = [] }: MemberSpec,
  ca: CaName,
): readonly string[] {
  return ca === 'ca' ? [host, ...names, ...description.extraClientHosts] : [peerHost]
}

type CaPair = readonly [client: CertificateAuthority, peer: CertificateAuthority]

async function readCas(adminFolder: AdminFolder): Promise<CaPair> {
  const clientCa = await adminFolder.readCa('ca')
  const peerCa = await adminFolder.readCa('peer-ca')
  if (clientCa.key === peerCa.key)
    printNotice('ca and peer-ca are the same, so a client with a certificate of that CA can pose as a member')
  return [clientCa, peerCa]
}

/** @returns the time at which the first of the member's two certificates expires. */
async function updateCertificates(
  adminFolder: AdminFolder,
  spec: MemberSpec,
  [clientCa, peerCa]: CaPair,
  changes: PendingFiles,
  {
    days = adminFolder.description.certificateDays,
    forcesRenewal = false,
  }: { readonly days?: number | undefined; readonly forcesRenewal?: boolean },
): Promise<number> {
  const folder = adminFolder.memberFolder(spec)
  const rules: PeerRules = { revoked: adminFolder.record.revoked ?? {}, issuers: peerCa.issuers }
  await changes.setJson(join(folder, FolderFile.peerRules), rules)
  let expiryMs = Number.POSITIVE_INFINITY
  for (const ca of [clientCa, peerCa]) {
    const file = ca === clientCa ? 'server.pem' : 'peer.pem'
    const caPath = join(folder, `${ca.name}.pem`)
    if ((await readIfExists(caPath))?.includes(String(ca.signer)) === false)
      printHint(
        `members do not know this ${ca.name} yet. If they run, new connections fail until all files are copied; --replace-ca trust avoids that`,
      )
    await changes.set(caPath, ca.trusted.join(''))
    const request = {
      name: spec.name,
      hosts: certificateHosts(adminFolder, spec, ca.name),
      days,
      notBeforeMinMs: notBeforeMinMsOf(adminFolder, spec.name),
    }
    const current = (await readIfExists(join(folder, file))) ?? ''
    const pem = !forcesRenewal && ca.isUpToDate(current, request) ? current : await ca.issue(request)
    await changes.set(join(folder, file), pem, FileMode.secret)
    expiryMs = Math.min(expiryMs, new X509Certificate(pem).validToDate.getTime())
  }
  return expiryMs
}

/** Updates the connection files in the `admin` folder. Endpoints that were added by hand are kept. */
async function updateConnectionFiles(
  adminFolder: AdminFolder,
  wanted: readonly string[] | undefined,
  clientCa: CertificateAuthority,
  changes: PendingFiles,
): Promise<readonly string[]> {
  const previousEndpoints = adminFolder.record.endpoints
  const instructions: string[] = []
  for (const name of (await readdir(adminFolder.path)).filter((one) => one.endsWith('.json') && one !== RECORD_FILE)) {
    const file = adminFolder.filePath(name)
    try {
      const current = readConnectionFile(file)
      const manualEndpoints = current.endpoints.filter((url) => !previousEndpoints.includes(url))
      const endpoints =
        wanted === undefined || manualEndpoints.length === current.endpoints.length
          ? current.endpoints
          : [...new Set([...wanted, ...manualEndpoints])]
      const fields = { ...JSON.parse(readTextFile(file)), endpoints, ca: current.ca && clientCa.trusted.join('') }
      if (!(await changes.setJson(file, fields, FileMode.secret))) continue
      instructions.push(
        name === CONNECTION_FILE
          ? `The endpoints or the CA have changed. Keep connection files in ${adminFolder.path}, and muster init updates them.`
          : `Copy ${file} to the machines that use it.`,
      )
    } catch (error) {
      printNotice(`not updated: ${formatError(error as Error)}`)
    }
  }
  return instructions
}
