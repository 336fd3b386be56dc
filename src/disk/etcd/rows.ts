/**
 * etcd's store as rows of muster's.
 *
 * Owns: where each thing goes: keys and events as they are, members and users into the reserved subtree. Leaves to others: writing the
 * rows, and raft's own.
 */
import type { MemberJson } from '../../api.ts'
import { ByteWriter } from '../../store/bytes.ts'
import { encodeEvents, eventKey } from '../../store/events/event-rows.ts'
import { encodeNode, encodeStateMetadata, nodeKey, STATE_METADATA_KEY, type StateRow } from '../../store/saving/rows.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import { makeFile, type Node } from '../../store/tree/node.ts'
import type { EtcdData } from './read-etcd.ts'

/** Events in a row. */
const EVENTS_PER_ROW = 100

/** Every row of the state, each directory before what is in it. */
export function* rowsOf(data: EtcdData): Generator<StateRow, void, void> {
  const { store } = data
  const writer = new ByteWriter()
  for (const node of [...reserved(store.books, data.memberId), ...keysOf(data)]) {
    yield [nodeKey(writer, node.key), encodeNode(writer, node)]
  }
  const events = store.events.filter(({ index }) => index > store.clearedTo)
  for (let at = 0; at < events.length; at += EVENTS_PER_ROW) {
    const piece = events.slice(at, at + EVENTS_PER_ROW)
    yield [eventKey(piece[0]?.index ?? 0), encodeEvents(writer, piece)]
  }
  const marks = {
    appliedIndex: data.index,
    appliedTerm: data.term,
    // The clock by which keys fall due from now on.
    stampMs: data.aliveMs,
    storeIndex: store.index,
    clearedTo: store.clearedTo,
    counters: store.counters,
  }
  yield [STATE_METADATA_KEY, encodeStateMetadata(writer, marks)]
}

/** Every key and directory of the clients, each directory before what is in it. */
export function* keysOf({ store }: EtcdData): Generator<Node, void, void> {
  // etcd's clock was that of the wall, and so they fall due by it.
  for (const node of below(store.keys.find('/'))) {
    yield node.deadlineMs === 0 ? node : { ...node, deadlineMs: node.expirationMs }
  }
}

function* below(directory: Node | undefined): Generator<Node, void, void> {
  for (const node of directory?.children?.values() ?? []) {
    yield node
    if (node.dir) yield* below(node)
  }
}

/** Members, users and roles as muster keeps them, each beneath directories of its own. */
function* reserved(books: Keyspace, self: string): Generator<Node, void, void> {
  const made = new Set<string>()
  for (const node of [...members(books, self), ...auth(books)]) {
    for (let slash = node.key.indexOf('/', 2); slash !== -1; slash = node.key.indexOf('/', slash + 1)) {
      const path = node.key.slice(0, slash)
      if (made.has(path)) continue
      made.add(path)
      // Older than all that comes below it, or a restart would take that for what a removed directory left.
      yield { ...node, key: path, value: undefined, valueBytes: 0, dir: true, createdIndex: 0, modifiedIndex: 0 }
    }
    yield node
  }
}

function* members(books: Keyspace, self: string): Generator<Node, void, void> {
  for (const member of childrenOf(books, '/0/members')) {
    const { id, ...attributes } = readMember(member)
    // By its client URLs a member is known to have served here, and not to be new (`replica/admission/decide.ts`).
    const value = JSON.stringify(id === self ? attributes : { ...attributes, clientURLs: [] })
    const changes = [...(member.children?.values() ?? [])].map(({ modifiedIndex }) => modifiedIndex)
    yield file(`0/members/${id}`, value, member.createdIndex, Math.max(member.createdIndex, ...changes))
  }
  for (const removed of childrenOf(books, '/0/removed_members')) {
    yield file(`0/removed/${nameOf(removed)}`, '[]', removed.createdIndex, removed.modifiedIndex)
  }
}

/** The members as etcd had them. */
export function membersOf({ store }: EtcdData): readonly MemberJson[] {
  return childrenOf(store.books, '/0/members').map(readMember)
}

/** etcd keeps a member's attributes in two keys. */
function readMember(member: Node): MemberJson {
  const attributes = [...(member.children?.values() ?? [])]
  const told = Object.assign({}, ...attributes.map(({ value }) => JSON.parse(value ?? '{}') as object)) as {
    readonly name?: string
    readonly peerURLs?: readonly string[] | null
    readonly clientURLs?: readonly string[] | null
  }
  const { name = '', peerURLs, clientURLs } = told
  return { id: nameOf(member), name, peerURLs: peerURLs ?? [], clientURLs: clientURLs ?? [] }
}

/** The hash of a password is taken along as it is (`auth/password.ts` knows both kinds). */
function* auth(books: Keyspace): Generator<Node, void, void> {
  const enabled = books.find('/2/enabled')
  if (enabled === undefined) return
  const records = [...childrenOf(books, '/2/users'), ...childrenOf(books, '/2/roles')]
  const changed = Math.max(enabled.modifiedIndex, ...records.map(({ modifiedIndex }) => modifiedIndex))
  for (const user of childrenOf(books, '/2/users')) {
    const { password, ...rest } = JSON.parse(user.value ?? '{}') as { readonly password?: string }
    const value = JSON.stringify({ roles: null, ...rest, hash: password ?? '' })
    yield file(`0/auth/users/${nameOf(user)}`, value, user.createdIndex, user.modifiedIndex)
  }
  for (const role of childrenOf(books, '/2/roles')) {
    yield file(`0/auth/roles/${nameOf(role)}`, role.value ?? '', role.createdIndex, role.modifiedIndex)
  }
  yield file('0/auth/enabled', enabled.value ?? 'false', enabled.createdIndex, enabled.modifiedIndex)
  yield file('0/auth/changed', '', changed, changed)
}

function childrenOf(tree: Keyspace, path: string): readonly Node[] {
  return [...(tree.find(path)?.children?.values() ?? [])]
}

function nameOf({ key }: Node): string {
  return key.slice(key.lastIndexOf('/') + 1)
}

function file(path: string, value: string, createdIndex: number, modifiedIndex: number): Node {
  return makeFile(path, value, createdIndex, modifiedIndex, 0, 0)
}
