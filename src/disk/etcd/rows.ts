/**
 * Converts etcd's store to muster's state rows. Keys and events are unchanged, while members, users and roles go into the reserved subtree.
 */
import type { MemberJson } from '../../api.ts'
import { ByteWriter } from '../../store/bytes.ts'
import { encodeEvents, eventKey } from '../../store/events/event-rows.ts'
import { encodeNode, encodeStateMetadata, nodeKey, STATE_METADATA_KEY, type StateRow } from '../../store/saving/rows.ts'
import type { Keyspace } from '../../store/tree/keyspace.ts'
import { makeFile, type Node } from '../../store/tree/node.ts'
import type { EtcdData } from './read-etcd.ts'

const EVENTS_PER_ROW = 100

/** Yields every row of the state, each directory before its children. */
export function* rowsOf(data: EtcdData): Generator<StateRow, void, void> {
  const { store } = data
  const writer = new ByteWriter()
  for (const node of [...reservedNodes(store.internal, data.memberId), ...keysOf(data)]) {
    yield [nodeKey(writer, node.key), encodeNode(writer, node)]
  }
  const events = store.events.filter(({ index }) => index > store.clearedTo)
  for (let at = 0; at < events.length; at += EVENTS_PER_ROW) {
    const batch = events.slice(at, at + EVENTS_PER_ROW)
    yield [eventKey(batch[0]?.index ?? 0), encodeEvents(writer, batch)]
  }
  const stateMetadata = {
    appliedIndex: data.index,
    appliedTerm: data.term,
    // The TTL clock continues from this time.
    stampMs: data.lastRunningAtMs,
    storeIndex: store.index,
    clearedTo: store.clearedTo,
    counters: store.counters,
  }
  yield [STATE_METADATA_KEY, encodeStateMetadata(writer, stateMetadata)]
}

/** Yields every client key and directory, each directory before its children. */
export function* keysOf({ store }: EtcdData): Generator<Node, void, void> {
  // etcd expires keys by wall-clock time, so the deadline equals the expiration time.
  for (const node of descendantsOf(store.keys.find('/'))) {
    yield node.deadlineMs === 0 ? node : { ...node, deadlineMs: node.expirationMs }
  }
}

function* descendantsOf(directory: Node | undefined): Generator<Node, void, void> {
  for (const node of directory?.children?.values() ?? []) {
    yield node
    if (node.dir) yield* descendantsOf(node)
  }
}

/** Yields members, users and roles in muster's layout, with their parent directories. */
function* reservedNodes(internal: Keyspace, self: string): Generator<Node, void, void> {
  const created = new Set<string>()
  for (const node of [...memberNodes(internal, self), ...authNodes(internal)]) {
    for (let slash = node.key.indexOf('/', 2); slash !== -1; slash = node.key.indexOf('/', slash + 1)) {
      const path = node.key.slice(0, slash)
      if (created.has(path)) continue
      created.add(path)
      // A directory must be older than its children, or a restart would treat them as leftovers of a removed directory.
      yield { ...node, key: path, value: undefined, valueBytes: 0, dir: true, createdIndex: 0, modifiedIndex: 0 }
    }
    yield node
  }
}

function* memberNodes(internal: Keyspace, self: string): Generator<Node, void, void> {
  for (const member of childrenOf(internal, '/0/members')) {
    const { id, ...attributes } = readMember(member)
    // A member with client URLs is assumed to have already served in this cluster (`replica/admission/decide.ts`), so only this member
    // keeps its URLs.
    const value = JSON.stringify(id === self ? attributes : { ...attributes, clientURLs: [] })
    const changes = [...(member.children?.values() ?? [])].map(({ modifiedIndex }) => modifiedIndex)
    yield fileNode(`0/members/${id}`, value, member.createdIndex, Math.max(member.createdIndex, ...changes))
  }
  for (const removed of childrenOf(internal, '/0/removed_members')) {
    yield fileNode(`0/removed/${nameOf(removed)}`, '[]', removed.createdIndex, removed.modifiedIndex)
  }
}

/** The members as etcd had them. */
export function membersOf({ store }: EtcdData): readonly MemberJson[] {
  return childrenOf(store.internal, '/0/members').map(readMember)
}

/** etcd keeps a member's attributes in two keys. */
function readMember(member: Node): MemberJson {
  const attributes = [...(member.children?.values() ?? [])]
  const merged = Object.assign({}, ...attributes.map(({ value }) => JSON.parse(value ?? '{}') as object)) as {
    readonly name?: string
    readonly peerURLs?: readonly string[] | null
    readonly clientURLs?: readonly string[] | null
  }
  const { name = '', peerURLs, clientURLs } = merged
  return { id: nameOf(member), name, peerURLs: peerURLs ?? [], clientURLs: clientURLs ?? [] }
}

/** Password hashes are copied unchanged, since `auth/password.ts` also verifies bcrypt hashes. */
function* authNodes(internal: Keyspace): Generator<Node, void, void> {
  const enabled = internal.find('/2/enabled')
  if (enabled === undefined) return
  const records = [...childrenOf(internal, '/2/users'), ...childrenOf(internal, '/2/roles')]
  const changed = Math.max(enabled.modifiedIndex, ...records.map(({ modifiedIndex }) => modifiedIndex))
  for (const user of childrenOf(internal, '/2/users')) {
    const { password, ...rest } = JSON.parse(user.value ?? '{}') as { readonly password?: string }
    const value = JSON.stringify({ roles: null, ...rest, hash: password ?? '' })
    yield fileNode(`0/auth/users/${nameOf(user)}`, value, user.createdIndex, user.modifiedIndex)
  }
  for (const role of childrenOf(internal, '/2/roles')) {
    yield fileNode(`0/auth/roles/${nameOf(role)}`, role.value ?? '', role.createdIndex, role.modifiedIndex)
  }
  yield fileNode('0/auth/enabled', enabled.value ?? 'false', enabled.createdIndex, enabled.modifiedIndex)
  yield fileNode('0/auth/changed', '', changed, changed)
}

function childrenOf(tree: Keyspace, path: string): readonly Node[] {
  return [...(tree.find(path)?.children?.values() ?? [])]
}

function nameOf({ key }: Node): string {
  return key.slice(key.lastIndexOf('/') + 1)
}

function fileNode(path: string, value: string, createdIndex: number, modifiedIndex: number): Node {
  return makeFile(path, value, createdIndex, modifiedIndex, 0, 0)
}
