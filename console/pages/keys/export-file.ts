/** Writes and reads the files of `muster export` with the code of that command. It also reads the files of the console of release 1.x. */

import { consoleEntry } from '../../../src/agents/apply/console-entry.ts'
import { TransferError } from '../../../src/agents/transfer/errors.ts'
import { ALL_KEYS, assertNoExposure, type GuestAccess, guestAccessOf } from '../../../src/agents/transfer/exposure.ts'
import { ExportBody, ExportChecker, NodePlacer } from '../../../src/agents/transfer/file-content.ts'
import { type ExportHeader, footerLine, headerLine } from '../../../src/agents/transfer/file-format.ts'
import { PathMap, type TreeNode } from '../../../src/agents/transfer/tree.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import { decodeText, TextError } from '../../../src/platform/decode-text.ts'
import { isRecord } from '../../../src/platform/schema.ts'
import { type ClusterTarget, fetchWithoutPrompt, loginOf } from '../../api/http.ts'
import { isAuthEnabled } from '../../api/login.ts'
import { pathOf, segmentsOf, validatePath } from './paths.ts'
import { readSubtree } from './subtree.ts'

/** The page holds the whole file in memory. This is twice the largest listing that it exports. */
const FILE_MB_MAX = 128

export interface ExportFile {
  /** Undefined for a file of release 1.x, which records neither its directory, nor its time, nor the TTLs of directories. */
  readonly header?: ExportHeader
  readonly nodes: readonly TreeNode[]
}

export async function exportDirectory(cluster: ClusterTarget, prefix: string) {
  const access = await readGuestAccess(cluster)
  const { top, nodes, index, clusterId, takenAtMs, includesHiddenKeys } = await readSubtree(cluster, prefix)
  const header = { clusterId, index, takenAtMs, prefix, hidden: includesHiddenKeys, ...access }
  const body = new ExportBody(takenAtMs)
  const lines = (prefix === '/' ? nodes : [top, ...nodes]).map(({ key, dir = false, value = '', ttl }) =>
    body.lineOf({ path: key, dir, value, ttlSeconds: ttl }),
  )
  return { text: headerLine(header) + lines.join('') + footerLine(body.footer), nodes, includesHiddenKeys }
}

/** Whether guests could not read all keys where the file came from. A file of release 1.x does not say. */
export function isProtected({ header }: ExportFile): boolean {
  return header !== undefined && header.guestRead?.includes('*') !== true
}

/** @throws Error if guests could read keys at `to` that they could not read where the file came from. */
export async function refuseExposure(cluster: ClusterTarget, file: ExportFile, to: string): Promise<void> {
  if (file.header === undefined || !isProtected(file)) return
  const { guestRead } = await readGuestAccess(cluster)
  try {
    assertNoExposure(file.header.guestRead, guestRead, new PathMap(file.header.prefix, to))
  } catch (error) {
    const reason = messageOf(error).replace('give --allow-public', 'tick “Import even if guests can read the keys”')
    throw new Error(`Nothing was imported: ${reason}.`)
  }
}

/** The file records what guests may read, so that an import does not make protected keys public. */
async function readGuestAccess(cluster: ClusterTarget): Promise<GuestAccess> {
  const enabled = await isAuthEnabled(cluster)
  if (!enabled || loginOf(cluster) === undefined) return { auth: enabled, guestRead: ALL_KEYS }
  const { status, text } = await fetchWithoutPrompt(cluster, '/v2/auth/roles/guest')
  if (status === 404) return guestAccessOf(true, undefined)
  return status === 200 ? guestAccessOf(true, text) : { auth: true, guestRead: undefined }
}

/** @throws Error with a message for the user. */
export async function readExportFile(file: File): Promise<ExportFile> {
  if (file.size > FILE_MB_MAX * 1024 * 1024)
    throw new Error(`The console reads files of up to ${FILE_MB_MAX} MB. Use muster import for this one.`)
  try {
    return parseFile(decodeText(new Uint8Array(await file.arrayBuffer())))
  } catch (error) {
    if (error instanceof TextError) throw new Error(`${file.name}: ${error.message}.`)
    if (error instanceof TransferError) throw new Error(`${file.name}: ${error.message}. Choose another file.`)
    throw error
  }
}

function parseFile(text: string): ExportFile {
  let problem = 'it is no JSON object'
  try {
    const json: unknown = JSON.parse(text)
    // An export that was cut after its header is one JSON object too.
    const isOld = isRecord(json) && !(json['muster'] === 'export' && typeof json['version'] === 'number')
    if (isOld) return { nodes: Object.entries(json).map(parseOldEntry) }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    problem = messageOf(error)
  }
  try {
    const checker = new ExportChecker()
    const nodes = text.split(/[\r\n]/).flatMap((line) => (line.trim() === '' ? [] : (checker.read(line) ?? [])))
    return { header: checker.end().header, nodes }
  } catch (error) {
    if (!(error instanceof TransferError && error.code === 'MUSTER_EXPORT_OTHER_KIND')) throw error
    throw new Error(
      `This file is no export, or is damaged or truncated: ${problem}. For other formats, use muster apply.`,
    )
  }
}

function parseOldEntry([name, given]: readonly [string, unknown]): TreeNode {
  const entry = consoleEntry(name, given)
  if (entry === undefined)
    throw new Error(`The value of “${name}” in the file must be a string. With a TTL, write {"value": "…", "ttl": 30}.`)
  const pathError = segmentsOf(name).length === 0 ? 'The name is empty.' : validatePath(name)
  if (pathError !== undefined) throw new Error(`“${name}” in the file cannot be a key. ${pathError}`)
  return {
    path: pathOf(segmentsOf(name)),
    dir: entry.value === undefined,
    value: entry.value ?? '',
    ttlSeconds: entry.ttl,
  }
}

/** The nodes of a file as they would be written to `to` at this moment, and how many of them have expired since the export. */
export function placeNodes({ header, nodes }: ExportFile, to: string) {
  const placer = new NodePlacer(new PathMap(header?.prefix ?? '/', to), header ? Date.now() - header.takenAtMs : 0)
  const placed = nodes.flatMap((node) => placer.place(node) ?? [])
  const all = [...placer.impliedNodes(), ...placed]
  return {
    nodes: all.map(({ path, dir, value, ttlSeconds }) => ({ key: path, dir, value, ttl: ttlSeconds })),
    expired: placer.expired,
  }
}
