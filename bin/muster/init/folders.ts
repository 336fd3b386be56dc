/**
 * Plans the file changes that make the members' folders and the connection files match the description, and lists what the operator has to
 * copy.
 */

import { X509Certificate } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { readConnection } from '../../../src/client/transport/connection-file.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { FolderFile, type PeerRules } from '../../../src/server/config/member-folder.ts'
import { formatError, printNotice } from '../cli/exit.ts'
import { hint } from '../cli/hints.ts'
import { type AdminFolder, CONNECTION_FILE, RECORD_FILE } from './admin-folder.ts'
import { BACKDATED_MS, type CertificateAuthority } from './certificate-authority.ts'
import type { CaName } from './description.ts'
import { advertisedPeerUrl, optionsFor, updateOptions } from './member-options.ts'
import { clientUrlOf, type MemberSpec, type MusterdOptions } from './member-spec.ts'
import { Mode, PendingFiles, readIfExists } from './pending-files.ts'

/** Certificate times have a resolution of one second. */
const SECOND_MS = 1000

export interface InitPlan {
  readonly changes: PendingFiles
  /** Instructions for the operator, to follow once the files are written. */
  readonly steps: readonly string[]
}

export interface FolderPlanOptions {
  readonly days?: number | undefined
  /** Defaults to all members in the description. */
  readonly specs?: readonly MemberSpec[]
  /** Returns the `initial-cluster` of a member that has yet to join. It must match the running cluster. */
  readonly clusterToJoin?: (spec: MemberSpec) => readonly string[] | undefined
  /** The URLs at which members currently serve. A member may not have moved to its described address yet. */
  readonly servingUrls?: readonly string[]
}

/** Also updates the record in memory. `AdminFolder.save` writes both the files and the record. */
export async function planFolders(admin: AdminFolder, planOptions: FolderPlanOptions): Promise<InitPlan> {
  const { description } = admin
  const { specs = description.specs, servingUrls = [] } = planOptions
  const [changes, cas, rootToken] = [new PendingFiles(), await readCas(admin), admin.recordRootToken()]
  for (const { name } of admin.record.seats) if (!specs.some((spec) => spec.name === name)) revoke(admin, name)
  const cluster = specs.map((spec) => `${spec.name}=${advertisedPeerUrl(spec, description.isPlain)}`)
  const options: Record<string, MusterdOptions> = {}
  const steps: string[] = []
  for (const spec of specs) {
    const folder = admin.folderOf(spec)
    const wanted = optionsFor(admin, spec, planOptions.clusterToJoin?.(spec) ?? cluster)
    options[spec.name] = wanted
    await updateCertificates(admin, spec, cas, changes, planOptions)
    await changes.setJson(join(folder, FolderFile.rootToken), rootToken)
    const restarts = await updateOptions(admin, spec, wanted, changes)
    const files = changes.pathsIn(folder).map((path) => basename(path))
    if (!admin.record.seats.some(({ name }) => name === spec.name)) {
      const expected =
        planOptions.clusterToJoin?.(spec) === undefined ? `${spec.name} is new` : `The cluster expects ${spec.name}`
      steps.push(
        `${expected}. Copy its folder to ${spec.host}, and start it there:`,
        `  ${commandLine(['musterd', '--config-file', folder])}`,
      )
    } else if (files.length > 0) {
      const restartAdvice = restarts ? 'and restart the member when all others are healthy' : 'which needs no restart'
      steps.push(`Copy ${folder} to ${spec.host}, ${restartAdvice}. Changed: ${files.join(', ')}`)
    }
  }
  const endpoints = description.endpoints ?? [...new Set([...specs.map(clientUrlOf), ...servingUrls])]
  steps.push(...(await updateConnections(admin, endpoints, cas[0], changes)))
  admin.updateRecord({ seats: specs, options, endpoints, isPlain: description.isPlain })
  return { changes, steps }
}

/** Plans new certificates without touching the options, because a folder may have been moved to its machine and edited there. */
export async function planRenewal(admin: AdminFolder, days: number | undefined): Promise<InitPlan> {
  const [changes, cas] = [new PendingFiles(), await readCas(admin)]
  const steps: string[] = []
  const otherFiles = new Set<string>()
  for (const spec of admin.record.seats) {
    const folder = admin.folderOf(spec)
    const end = new Date(await updateCertificates(admin, spec, cas, changes, { days, renews: true }))
    steps.push(`${folder} has a new server.pem and peer.pem, valid until ${end.toISOString().slice(0, 10)}.`)
    for (const path of changes.pathsIn(folder))
      if (!/^(server|peer)\.pem$/.test(basename(path))) otherFiles.add(basename(path))
  }
  steps.push(
    "Copy both files into each member's folder on its machine. Members take them up within seconds, without a restart.",
  )
  if (otherFiles.size > 0) steps.push(`Before that, copy these to all members: ${[...otherFiles].join(', ')}`)
  steps.push(...(await updateConnections(admin, undefined, cas[0], changes)))
  return { changes, steps }
}

/** Removes a member from the record, and revokes all certificates that it has had. */
export function revoke(admin: AdminFolder, name: string): void {
  const { revoked, seats: specs } = admin.record
  const limitMs = Math.max(earliestMs(admin, name), Math.floor((Date.now() - BACKDATED_MS) / SECOND_MS) * SECOND_MS)
  admin.updateRecord({
    revoked: { ...revoked, [name]: new Date(limitMs).toISOString() },
    seats: specs.filter((spec) => spec.name !== name),
  })
}

function earliestMs({ record }: AdminFolder, name: string): number {
  return Date.parse(record.revoked?.[name] ?? '') + SECOND_MS || 0
}

export function hostsFor(
  { description }: AdminFolder,
  { host, peerHost = host, names = [] }: MemberSpec,
  ca: CaName,
): readonly string[] {
  return ca === 'ca' ? [host, ...names, ...description.names] : [peerHost]
}

type CaPair = readonly [client: CertificateAuthority, peer: CertificateAuthority]

async function readCas(admin: AdminFolder): Promise<CaPair> {
  const [client, peer] = [await admin.readCa('ca'), await admin.readCa('peer-ca')]
  if (client.key === peer.key)
    printNotice('ca and peer-ca are the same, so a client with a certificate of that CA can pose as a member')
  return [client, peer]
}

/** @returns the time at which the first of the member's two certificates expires. */
async function updateCertificates(
  admin: AdminFolder,
  spec: MemberSpec,
  [client, peer]: CaPair,
  changes: PendingFiles,
  { days = admin.description.days, renews = false }: { readonly days?: number | undefined; readonly renews?: boolean },
): Promise<number> {
  const folder = admin.folderOf(spec)
  const rules: PeerRules = { revoked: admin.record.revoked ?? {}, issuers: peer.issuers }
  await changes.setJson(join(folder, FolderFile.peerRules), rules)
  let endMs = Number.POSITIVE_INFINITY
  for (const ca of [client, peer]) {
    const file = ca === client ? 'server.pem' : 'peer.pem'
    const caPath = join(folder, `${ca.name}.pem`)
    if ((await readIfExists(caPath))?.includes(String(ca.signer)) === false)
      hint(
        `members do not know this ${ca.name} yet. If they run, new connections fail until all files are copied; --replace-ca trust avoids that`,
      )
    await changes.set(caPath, ca.trusted.join(''))
    const request = {
      name: spec.name,
      hosts: hostsFor(admin, spec, ca.name),
      days,
      earliestMs: earliestMs(admin, spec.name),
    }
    const current = (await readIfExists(join(folder, file))) ?? ''
    const pem = !renews && ca.isUpToDate(current, request) ? current : await ca.issue(request)
    await changes.set(join(folder, file), pem, Mode.secret)
    endMs = Math.min(endMs, new X509Certificate(pem).validToDate.getTime())
  }
  return endMs
}

/** Updates the connection files in the `admin` folder. Endpoints that were added by hand are kept. */
async function updateConnections(
  admin: AdminFolder,
  wanted: readonly string[] | undefined,
  client: CertificateAuthority,
  changes: PendingFiles,
): Promise<readonly string[]> {
  const earlier = admin.record.endpoints
  const steps: string[] = []
  for (const name of (await readdir(admin.path)).filter((one) => one.endsWith('.json') && one !== RECORD_FILE)) {
    const file = admin.file(name)
    try {
      const current = readConnection(file)
      const manualEndpoints = current.endpoints.filter((url) => !earlier.includes(url))
      const endpoints =
        wanted === undefined || manualEndpoints.length === current.endpoints.length
          ? current.endpoints
          : [...new Set([...wanted, ...manualEndpoints])]
      const fields = { ...JSON.parse(readTextFile(file)), endpoints, ca: current.ca && client.trusted.join('') }
      if (!(await changes.setJson(file, fields, Mode.secret))) continue
      steps.push(
        name === CONNECTION_FILE
          ? `The endpoints or the CA have changed. Keep connection files in ${admin.path}, and muster init updates them.`
          : `Copy ${file} to the machines that use it.`,
      )
    } catch (error) {
      printNotice(`not updated: ${formatError(error as Error)}`)
    }
  }
  return steps
}
