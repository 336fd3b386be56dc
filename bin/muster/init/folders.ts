/** Works out the files that make the members' folders and the connection files agree with the description, and what to copy where. */

import { X509Certificate } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { readConnection } from '../../../src/client/transport/connection-file.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { FolderFile, type PeerRules } from '../../../src/server/config/member-folder.ts'
import { failureText, say } from '../cli/exit.ts'
import { hint } from '../cli/hints.ts'
import { type AdminFolder, CONNECTION_FILE, RECORD_FILE } from './admin-folder.ts'
import { type Authority, BACKDATED_MS } from './authority.ts'
import { Changes, Mode, textAt } from './changes.ts'
import type { CaName } from './description.ts'
import { advertisedPeerUrl, optionsFor, updateOptions } from './member-options.ts'
import { clientUrlOf, type Options, type Seat } from './seats.ts'

/** Certificates have whole seconds. */
const SECOND_MS = 1000

export interface Plan {
  readonly changes: Changes
  /** What the operator has to do once they are written. */
  readonly steps: readonly string[]
}

export interface PlanOptions {
  readonly days?: number | undefined
  /** Default: all that are described. */
  readonly seats?: readonly Seat[]
  /** The `initial-cluster` of a member that has yet to join. It must match the running cluster. */
  readonly clusterToJoin?: (seat: Seat) => readonly string[] | undefined
  /** Where members serve now, which may not have moved yet. */
  readonly servingUrls?: readonly string[]
}

/** Brings the record up to date too. `AdminFolder.save` writes both. */
export async function planFolders(admin: AdminFolder, given: PlanOptions): Promise<Plan> {
  const { description } = admin
  const { seats = description.seats, servingUrls = [] } = given
  const [changes, cas, rootToken] = [new Changes(), await authoritiesOf(admin), admin.noteRootToken()]
  for (const { name } of admin.record.seats) if (!seats.some((seat) => seat.name === name)) revoke(admin, name)
  const cluster = seats.map((seat) => `${seat.name}=${advertisedPeerUrl(seat, description.isPlain)}`)
  const options: Record<string, Options> = {}
  const steps: string[] = []
  for (const seat of seats) {
    const folder = admin.folderOf(seat)
    const wanted = optionsFor(admin, seat, given.clusterToJoin?.(seat) ?? cluster)
    options[seat.name] = wanted
    await updateCertificates(admin, seat, cas, changes, given)
    await changes.setJson(join(folder, FolderFile.rootToken), rootToken)
    const restarts = await updateOptions(admin, seat, wanted, changes)
    const files = changes.pathsIn(folder).map((path) => basename(path))
    if (!admin.record.seats.some(({ name }) => name === seat.name)) {
      const expected =
        given.clusterToJoin?.(seat) === undefined ? `${seat.name} is new` : `The cluster expects ${seat.name}`
      steps.push(
        `${expected}. Copy its folder to ${seat.host}, and start it there:`,
        `  ${commandLine(['musterd', '--config-file', folder])}`,
      )
    } else if (files.length > 0) {
      const then = restarts ? 'and restart the member when all others are healthy' : 'which needs no restart'
      steps.push(`Copy ${folder} to ${seat.host}, ${then}. Changed: ${files.join(', ')}`)
    }
  }
  const endpoints = description.endpoints ?? [...new Set([...seats.map(clientUrlOf), ...servingUrls])]
  steps.push(...(await updateConnections(admin, endpoints, cas[0], changes)))
  admin.note({ seats, options, endpoints, isPlain: description.isPlain })
  return { changes, steps }
}

/** New certificates, and no options: a folder may have been moved to its machine, and edited there. */
export async function planRenewal(admin: AdminFolder, days: number | undefined): Promise<Plan> {
  const [changes, cas] = [new Changes(), await authoritiesOf(admin)]
  const steps: string[] = []
  const further = new Set<string>()
  for (const seat of admin.record.seats) {
    const folder = admin.folderOf(seat)
    const end = new Date(await updateCertificates(admin, seat, cas, changes, { days, renews: true }))
    steps.push(`${folder} has a new server.pem and peer.pem, valid until ${end.toISOString().slice(0, 10)}.`)
    for (const path of changes.pathsIn(folder))
      if (!/^(server|peer)\.pem$/.test(basename(path))) further.add(basename(path))
  }
  steps.push(
    "Copy both files into each member's folder on its machine. Members take them up within seconds, without a restart.",
  )
  if (further.size > 0) steps.push(`Before that, copy these to all members: ${[...further].join(', ')}`)
  steps.push(...(await updateConnections(admin, undefined, cas[0], changes)))
  return { changes, steps }
}

/** Forgets a member, and revokes all certificates that it has had. */
export function revoke(admin: AdminFolder, name: string): void {
  const { revoked, seats } = admin.record
  const limitMs = Math.max(earliestMs(admin, name), Math.floor((Date.now() - BACKDATED_MS) / SECOND_MS) * SECOND_MS)
  admin.note({
    revoked: { ...revoked, [name]: new Date(limitMs).toISOString() },
    seats: seats.filter((seat) => seat.name !== name),
  })
}

function earliestMs({ record }: AdminFolder, name: string): number {
  return Date.parse(record.revoked?.[name] ?? '') + SECOND_MS || 0
}

export function hostsFor(
  { description }: AdminFolder,
  { host, peerHost = host, names = [] }: Seat,
  ca: CaName,
): readonly string[] {
  return ca === 'ca' ? [host, ...names, ...description.names] : [peerHost]
}

type Authorities = readonly [client: Authority, peer: Authority]

async function authoritiesOf(admin: AdminFolder): Promise<Authorities> {
  const [client, peer] = [await admin.authority('ca'), await admin.authority('peer-ca')]
  if (client.key === peer.key)
    say('ca and peer-ca are the same, so a client with a certificate of that CA can pose as a member')
  return [client, peer]
}

/** @returns when the first of the two expires. */
async function updateCertificates(
  admin: AdminFolder,
  seat: Seat,
  [client, peer]: Authorities,
  changes: Changes,
  { days = admin.description.days, renews = false }: { readonly days?: number | undefined; readonly renews?: boolean },
): Promise<number> {
  const folder = admin.folderOf(seat)
  const rules: PeerRules = { revoked: admin.record.revoked ?? {}, issuers: peer.issuers }
  await changes.setJson(join(folder, FolderFile.peerRules), rules)
  let endMs = Number.POSITIVE_INFINITY
  for (const ca of [client, peer]) {
    const file = ca === client ? 'server.pem' : 'peer.pem'
    const caPath = join(folder, `${ca.name}.pem`)
    if ((await textAt(caPath))?.includes(String(ca.signer)) === false)
      hint(
        `members do not know this ${ca.name} yet. If they run, new connections fail until all files are copied; --replace-ca trust avoids that`,
      )
    await changes.set(caPath, ca.trusted.join(''))
    const order = {
      name: seat.name,
      hosts: hostsFor(admin, seat, ca.name),
      days,
      earliestMs: earliestMs(admin, seat.name),
    }
    const present = (await textAt(join(folder, file))) ?? ''
    const pem = !renews && ca.fulfils(present, order) ? present : await ca.issue(order)
    await changes.set(join(folder, file), pem, Mode.secret)
    endMs = Math.min(endMs, new X509Certificate(pem).validToDate.getTime())
  }
  return endMs
}

/** Those in the administrator's folder. Endpoints that were entered by hand stay. */
async function updateConnections(
  admin: AdminFolder,
  wanted: readonly string[] | undefined,
  client: Authority,
  changes: Changes,
): Promise<readonly string[]> {
  const earlier = admin.record.endpoints
  const steps: string[] = []
  for (const name of (await readdir(admin.path)).filter((one) => one.endsWith('.json') && one !== RECORD_FILE)) {
    const file = admin.file(name)
    try {
      const present = readConnection(file)
      const own = present.endpoints.filter((url) => !earlier.includes(url))
      const endpoints =
        wanted === undefined || own.length === present.endpoints.length
          ? present.endpoints
          : [...new Set([...wanted, ...own])]
      const fields = { ...JSON.parse(readTextFile(file)), endpoints, ca: present.ca && client.trusted.join('') }
      if (!(await changes.setJson(file, fields, Mode.secret))) continue
      steps.push(
        name === CONNECTION_FILE
          ? `The endpoints or the CA have changed. Keep connection files in ${admin.path}, and muster init updates them.`
          : `Copy ${file} to the machines that use it.`,
      )
    } catch (error) {
      say(`not updated: ${failureText(error as Error)}`)
    }
  }
  return steps
}
