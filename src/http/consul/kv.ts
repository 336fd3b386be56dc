/**
 * Reads of Consul's key-value API, as subjects of queries.
 *
 * Owns: the three forms of an answer, its status and its bound. Leaves to others: which keys are meant (`key-range.ts`, `key-rights.ts`), their
 * index (`server/catalog/key-indexes.ts`), waiting and sending (`blocking-query.ts`).
 */

import type { Keyspace } from '../../store/tree/keyspace.ts'
import { sortListing } from '../../store/tree/listing.ts'
import type { Node } from '../../store/tree/node.ts'
import { ROOT } from '../../store/tree/path.ts'
import type { Caller } from '../access/caller.ts'
import { TEXT_PAIRS } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { HttpError } from '../routing/errors.ts'
import { type Answer, JSON_HEAD, type Subject, type View } from './blocking-query.ts'
import { type KeyRange, nodeAt, subtreeOf, topsOf } from './key-range.ts'
import { readableRanges, rightsIndex } from './key-rights.ts'
import { jsonText } from './listings.ts'
import type { ConsulSources } from './ports.ts'
import type { ConsulQuery, Filter } from './query.ts'
import type { Head } from './shared-bodies.ts'

export const KV_FILTERS: readonly Filter[] = ['recurse', 'keys', 'separator', 'raw']

const MISSING_HEAD: Head = { status: 404, pairs: [] }
/** The console has the same origin, so a browser must never take a value for a page or a script. */
const RAW_HEAD: Head = { status: 200, pairs: [...TEXT_PAIRS, 'Content-Security-Policy', 'sandbox'] }
/** Three lists refer to a key while an answer is sorted. */
const SORTED_KEY_BYTES = 24

type Parts = ConsulSources & Pick<RouteContext, 'member' | 'guard' | 'limits'>

interface Question extends KeyRange {
  readonly form: 'entries' | 'names' | 'raw'
  /** A name is cut after the first one that follows the prefix. Empty: none. */
  readonly separator: string
}

/** @param key What follows `/v1/kv/`, decoded. @throws HttpError */
export function keysSubject(parts: Parts, key: string, params: URLSearchParams, query: ConsulQuery): Subject {
  const { member, guard, keyIndexes } = parts
  const question = readQuestion(key, params)
  const viewOf = (caller: Caller): View => {
    const ranges = readableRanges(guard.records, caller, question)
    // Clients take 0 for "do not wait".
    const keysIndex = (): number => ranges.reduce((latest, range) => Math.max(latest, keyIndexes.indexOf(range)), 1)
    return {
      isDenied: ranges.length === 0,
      index: () => Math.max(keysIndex(), rightsIndex(member.store, guard.records, caller)),
      listen: (look) => keyIndexes.listen(ranges, look),
      answer: () => ({
        question: JSON.stringify([question, ranges, query.isPretty]),
        version: `${keysIndex()}`,
        ...contentOf(parts, question, ranges, query),
      }),
    }
  }
  return { viewOf }
}

/** As in Consul, these parameters count whatever their value, and `keys` comes before `recurse`, and that before `raw`. */
function readQuestion(key: string, params: URLSearchParams): Question {
  const path = `/${key}`
  if (params.has('keys')) return { path, isPrefix: true, form: 'names', separator: params.get('separator') ?? '' }
  if (params.has('recurse')) return { path, isPrefix: true, form: 'entries', separator: '' }
  if (key === '') throw new HttpError(400, 'the key is missing at the end of the path: name one, or add ?recurse')
  return { path, isPrefix: false, form: params.has('raw') ? 'raw' : 'entries', separator: '' }
}

function contentOf(
  parts: Parts,
  question: Question,
  ranges: readonly KeyRange[],
  query: ConsulQuery,
): Pick<Answer, 'render' | 'headOf'> {
  // A prefix looks empty instead: Spring asks for several that its service may not read, and does not start after an error.
  if (ranges.length === 0 && !question.isPrefix) {
    throw new HttpError(403, 'Permission denied: give a token whose user may read this key')
  }
  if (question.form === 'raw') {
    const value = nodeAt(parts.member.store.tree, question.path)?.value
    return { render: () => [value ?? ''], headOf: () => (value === undefined ? MISSING_HEAD : RAW_HEAD) }
  }
  return {
    render: (reserve) => {
      const nodes = takeKeys(parts, question, ranges)
      reserve(nodes.length * SORTED_KEY_BYTES)
      const isAlwaysThere = question.form === 'names' && question.path === ROOT
      return nodes.length > 0 || isAlwaysThere ? array(nodes, question, query) : []
    },
    headOf: (bodyBytes) => (bodyBytes === 0 ? MISSING_HEAD : JSON_HEAD),
  }
}

/** In one step, so that the answer never shows a part of a transaction. */
function takeKeys({ member, limits }: Parts, { separator }: Question, ranges: readonly KeyRange[]): readonly Node[] {
  const nodes: Node[] = []
  for (const range of ranges) {
    for (const node of keysIn(member.store.tree, range, separator)) {
      if (nodes.push(node) <= limits.consulKeysMax) continue
      throw new HttpError(413, `more than ${limits.consulKeysMax} keys have this prefix: ask for a longer one`)
    }
  }
  return nodes
}

function* keysIn(tree: Keyspace, range: KeyRange, separator: string): Generator<Node, void, void> {
  for (const top of topsOf(tree, range)) {
    for (const node of subtreeOf(top, range)) {
      if (node.dir) continue
      yield node
      // All keys of this directory are cut to the same name, so one stands for them.
      if (separator === '/') break
    }
  }
}

function* array(nodes: readonly Node[], question: Question, query: ConsulQuery): Generator<string, void, void> {
  const listing = { nodes, below: undefined }
  for (const _ of sortListing(listing)) yield ''
  let last: string | undefined
  yield '['
  for (const node of listing.nodes) {
    const name = nameOf(node, question)
    const item = question.form === 'names' ? name : entryOf(name, node)
    yield name === last ? '' : (last === undefined ? '' : ',') + jsonText(item, query)
    last = name
  }
  yield ']\n'
}

function nameOf({ key }: Node, { path, separator }: Question): string {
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
