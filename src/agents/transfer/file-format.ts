/**
 * The format of an export: a tree as JSON lines.
 *
 * The first line is a header. Then comes one line for each node, with each directory before its contents. The last line has the number of
 * nodes and their digest, so that a truncated file is detected.
 *
 * ```text
 * {"muster":"export","version":1,"clusterId":"…","index":12,"takenAt":"2026-01-01T00:00:00.000Z","prefix":"/","hidden":true,"auth":false,"guestRead":["*"]}
 * {"path":"/services","dir":true}
 * {"path":"/services/web","value":"10.0.0.7:80","ttl":27,"expiration":"2026-01-01T00:00:27.000Z"}
 * {"end":true,"nodes":2,"digest":"…"}
 * ```
 *
 * Version 1 is the only version so far. Release 2.0.0 added `founding` (the id of the cluster incarnation) and `guestRead`, which older
 * readers ignore.
 */

import { JsonTokens } from '../../platform/json-tokens.ts'
import type { StateOrigin } from '../../platform/lineage.ts'
import { TransferError } from './errors.ts'
import { ALL_KEYS, type GuestReadPatterns } from './exposure.ts'
import type { TreeNode } from './tree.ts'

/** The version that is written, and the newest that is read. */
const FORMAT_VERSION = 1
/** Enough for a value of 10 MiB with every character escaped, and its key. */
export const LINE_BYTES_MAX = 64 * 1024 * 1024
/** A node has about a dozen tokens. The header has one more for each pattern that guests may read. */
const LINE_TOKENS_MAX = 1_000_000

export interface ExportHeader extends StateOrigin {
  /** When the remaining TTLs of the nodes were read, in milliseconds since 1970. */
  readonly takenAtMs: number
  /** The subtree that was exported. */
  readonly prefix: string
  /** Whether the export includes all hidden keys. */
  readonly hidden: boolean
  /** Whether the cluster had authentication enabled. Users and roles are not in the file. */
  readonly auth: boolean
  readonly guestRead: GuestReadPatterns
}

export interface ExportFooter {
  /** The number of nodes in the file. */
  readonly nodes: number
  readonly digest: string
}

export function headerLine(header: ExportHeader): string {
  const { takenAtMs, ...rest } = header
  const takenAt = new Date(takenAtMs).toISOString()
  return `${JSON.stringify({ muster: 'export', version: FORMAT_VERSION, ...rest, takenAt })}\n`
}

/** @param nowMs Wall time, for `expiration`. */
export function nodeLine(node: TreeNode, nowMs: number): string {
  const { path, dir, value, ttlSeconds } = node
  const what = dir ? { path, dir } : { path, value }
  if (ttlSeconds === undefined) return `${JSON.stringify(what)}\n`
  const expiration = expirationOf(nowMs + ttlSeconds * 1000)
  return `${JSON.stringify({ ...what, ttl: ttlSeconds, ...expiration })}\n`
}

/** `expiration` is only for humans, and imports use `ttl`. It is omitted if it exceeds the range of a Date. */
function expirationOf(wallMs: number): object {
  return wallMs < 8.64e15 ? { expiration: new Date(wallMs).toISOString() } : {}
}

export function footerLine(footer: ExportFooter): string {
  return `${JSON.stringify({ end: true, ...footer })}\n`
}

/** @throws TransferError if the line is not a header, or has a newer format. */
export function parseHeader(line: string): ExportHeader {
  if (isOfOtherKind(line)) {
    const advice =
      'muster apply reads YAML, JSON, TOML, .env and properties files, and the dumps of etcd, Consul and the console of release 1.x'
    throw new TransferError('MUSTER_EXPORT_OTHER_KIND', `this file was not written by muster export; ${advice}`)
  }
  const fields = parseLine(line, 1)
  if (fields['muster'] !== 'export') throw damagedExportError('the first line is not that of a muster export')
  const { version, clusterId, founding: incarnation, index, takenAt, prefix, hidden, auth, guestRead } = fields
  if (typeof version !== 'number' || version > FORMAT_VERSION) {
    const message = `the file has format ${version}, this muster reads up to ${FORMAT_VERSION}`
    throw new TransferError('MUSTER_EXPORT_NEWER', message)
  }
  const takenAtMs = Date.parse(String(takenAt))
  if (Number.isNaN(takenAtMs) || typeof prefix !== 'string') throw damagedExportError('line 1 lacks takenAt or prefix')
  return {
    clusterId: String(clusterId ?? ''),
    founding: typeof incarnation === 'string' ? incarnation : undefined,
    index: Number(index ?? 0),
    takenAtMs,
    prefix,
    hidden: hidden === true,
    auth: auth === true,
    guestRead: Array.isArray(guestRead) ? guestRead.map(String) : auth === true ? undefined : ALL_KEYS,
  }
}

/** Whether the line comes from another kind of file: it is neither a complete or truncated header, nor a later line of an export. */
function isOfOtherKind(line: string): boolean {
  const isTruncatedHeader = line.length > 1 && '{"muster"'.startsWith(line)
  return !isTruncatedHeader && !/"muster"|"takenAt"|^\{"(path|end)":|[\0-\x08\ufffd]/.test(line)
}

/** Parses a line after the header: a node, or the footer. @throws TransferError if it is neither. */
export function parseBody(line: string, lineNumber: number): TreeNode | ExportFooter {
  const fields = parseLine(line, lineNumber)
  if (fields['end'] === true) {
    const { nodes, digest } = fields
    if (typeof nodes !== 'number' || typeof digest !== 'string')
      throw damagedExportError(`line ${lineNumber} is no end`)
    return { nodes, digest }
  }
  const { path, dir, value, ttl } = fields
  const isNode = typeof path === 'string' && path.startsWith('/') && (dir === true || typeof value === 'string')
  if (!isNode || (ttl !== undefined && typeof ttl !== 'number'))
    throw damagedExportError(`line ${lineNumber} is no node`)
  return { path, dir: dir === true, value: dir === true ? '' : String(value), ttlSeconds: ttl }
}

function parseLine(line: string, lineNumber: number): Readonly<Record<string, unknown>> {
  if (new JsonTokens(line).hasMoreThan(LINE_TOKENS_MAX))
    throw damagedExportError(`line ${lineNumber} has more than ${LINE_TOKENS_MAX} tokens`)
  try {
    const fields: unknown = JSON.parse(line)
    if (typeof fields === 'object' && fields !== null) return fields as Readonly<Record<string, unknown>>
  } catch {
    throw damagedExportError(`line ${lineNumber} is not JSON`)
  }
  throw damagedExportError(`line ${lineNumber} is no object`)
}

/** The error for a corrupt or truncated file. */
export function damagedExportError(detail: string): TransferError {
  return new TransferError('MUSTER_EXPORT_DAMAGED', `the export is damaged or truncated: ${detail}`)
}
