/**
 * Implements reads of Consul's key-value API as query subjects. A response holds entries, key names or a raw value.
 *
 * `key-range.ts`, `key-permissions.ts` and `folders.ts` select the keys, `server/catalog/key-indexes.ts` supplies their index, and
 * `blocking-query.ts` waits and sends.
 */

import type { Keyspace } from '../../store/tree/keyspace.ts'
import { sortListing } from '../../store/tree/listing.ts'
import type { Node } from '../../store/tree/node.ts'
import { ROOT } from '../../store/tree/path.ts'
import type { Caller } from '../access/caller.ts'
import { TEXT_HEADERS } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError } from '../routing/errors.ts'
import { JSON_HEAD, type QueryResult, type QuerySubject, type SubjectView } from './blocking-query.ts'
import { Folders } from './folders.ts'
import { permissionsIndex, readableRanges } from './key-permissions.ts'
import { type KeyRange, nodeAt, subtreeOf, topLevelNodes } from './key-range.ts'
import { jsonText } from './listings.ts'
import type { ConsulSources } from './ports.ts'
import type { ConsulQuery, FilterParam } from './query.ts'
import type { ResponseHead } from './shared-bodies.ts'

export const KV_FILTERS: readonly FilterParam[] = ['recurse', 'keys', 'separator', 'raw']

const MISSING_HEAD: ResponseHead = { status: 404, headers: [] }
/** The web console has the same origin, so a browser must never interpret a value as a page or a script. */
const RAW_HEAD: ResponseHead = { status: 200, headers: [...TEXT_HEADERS, 'Content-Security-Policy', 'sandbox'] }
/** The memory per key during sorting, when three arrays refer to it. */
const SORTED_KEY_BYTES = 24

type KvDependencies = ConsulSources & Pick<RouteContext, 'member' | 'guard' | 'limits'>

interface KvRequest extends KeyRange {
  readonly form: 'entries' | 'names' | 'raw'
  /** Key names are truncated after the first separator that follows the prefix. Empty for no separator. */
  readonly separator: string
}

/**
 * @param key The decoded path after `/v1/kv/`.
 * @throws HttpError
 */
export function keysSubject(
  deps: KvDependencies,
  key: string,
  params: URLSearchParams,
  query: ConsulQuery,
): QuerySubject {
  const { member, guard, keyIndexes } = deps
  const request = parseKvRequest(key, params)
  const viewOf = (caller: Caller): SubjectView => {
    const ranges = readableRanges(guard.records, caller, request)
    // The index is at least 1, because clients treat 0 as "do not wait".
    const keysIndex = (): number => ranges.reduce((latest, range) => Math.max(latest, keyIndexes.indexOf(range)), 1)
    return {
      isDenied: ranges.length === 0,
      index: () => Math.max(keysIndex(), permissionsIndex(member.store, guard.records, caller)),
      listen: (onChange) => keyIndexes.listen(ranges, onChange),
      result: () => ({
        resource: JSON.stringify([request, ranges, query.isPretty]),
        version: `${keysIndex()}`,
        ...contentOf(deps, request, ranges, query),
      }),
    }
  }
  // Spring reads prefixes that its service may not, and would fail to start whenever the cluster has no leader.
  return { viewOf, allowsStaleDenial: request.isPrefix }
}

/** As in Consul, the values of these parameters are ignored. `keys` takes precedence over `recurse`, and `recurse` over `raw`. */
function parseKvRequest(key: string, params: URLSearchParams): KvRequest {
  const path = `/${key}`
  if (params.has('keys')) return { path, isPrefix: true, form: 'names', separator: params.get('separator') ?? '' }
  if (params.has('recurse')) return { path, isPrefix: true, form: 'entries', separator: '' }
  if (key === '') throw new HttpError(400, 'the key is missing at the end of the path: name one, or add ?recurse')
  return { path, isPrefix: false, form: params.has('raw') ? 'raw' : 'entries', separator: '' }
}

function contentOf(
  deps: KvDependencies,
  request: KvRequest,
  ranges: readonly KeyRange[],
  query: ConsulQuery,
): Pick<QueryResult, 'render' | 'headOf'> {
  // A forbidden prefix appears empty instead: Spring requests several prefixes that its service may not read, and fails to start after an
  // error.
  if (ranges.length === 0 && !request.isPrefix) {
    throw new HttpError(403, 'Permission denied: give a token whose user may read this key')
  }
  if (request.form === 'raw') {
    const value = nodeAt(deps.member.store.tree, request.path)?.value
    return { render: () => [value ?? ''], headOf: () => (value === undefined ? MISSING_HEAD : RAW_HEAD) }
  }
  return {
    render: (reserve) => {
      const nodes = collectKeys(deps, request, ranges)
      reserve(nodes.length * SORTED_KEY_BYTES)
      const alwaysExists = request.form === 'names' && request.path === ROOT
      return nodes.length > 0 || alwaysExists ? renderArray(nodes, request, query) : []
    },
    headOf: (bodyBytes) => (bodyBytes === 0 ? MISSING_HEAD : JSON_HEAD),
  }
}

/** Collects the keys synchronously, so that a response never shows part of a transaction. */
function collectKeys(
  { member, limits }: KvDependencies,
  { separator }: KvRequest,
  ranges: readonly KeyRange[],
): readonly Node[] {
  const nodes: Node[] = []
  const folders = new Folders(member.store.tree)
  for (const range of ranges) {
    for (const node of keysIn(member.store.tree, folders, range, separator)) {
      if (nodes.push(node) <= limits.consulKeysMax) continue
      throw new HttpError(413, `more than ${limits.consulKeysMax} keys have this prefix: ask for a longer one`)
    }
  }
  return nodes
}

function* keysIn(tree: Keyspace, folders: Folders, range: KeyRange, separator: string): Generator<Node, void, void> {
  for (const top of topLevelNodes(tree, range)) {
    for (const node of subtreeOf(top, range)) {
      if (node.dir && !range.isPrefix) continue
      const entry = node.dir ? folders.entryOf(node) : node
      if (entry === undefined) continue
      yield entry
      // All keys in this directory are truncated to the same name, so one is enough.
      if (separator === '/') break
    }
  }
}

function* renderArray(nodes: readonly Node[], request: KvRequest, query: ConsulQuery): Generator<string, void, void> {
  const listing = { nodes, subdirectories: undefined }
  for (const _ of sortListing(listing)) yield ''
  let last: string | undefined
  yield '['
  for (const node of listing.nodes) {
    const name = nameOf(node, request)
    const item = request.form === 'names' ? name : entryOf(name, node)
    yield name === last ? '' : (last === undefined ? '' : ',') + jsonText(item, query)
    last = name
  }
  yield ']\n'
}

function nameOf({ key }: Node, { path, separator }: KvRequest): string {
  const at = separator === '' ? -1 : key.indexOf(separator, path.length)
  return key.slice(1, at === -1 ? undefined : at + separator.length)
}

function entryOf(name: string, { value, createdIndex, modifiedIndex }: Node): object {
  return {
    LockIndex: 0,
    Key: name,
    Flags: 0,
    Value: value ? Buffer.from(value).toString('base64') : null,
    CreateIndex: createdIndex,
    ModifyIndex: modifiedIndex,
  }
}
