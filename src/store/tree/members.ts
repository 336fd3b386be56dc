/**
 * The replicated member list, as a typed view of the reserved subtree, and the commands that change it.
 *
 * `0/members/<id>` holds JSON of name, peerURLs and clientURLs, and `0/removed/<id>` JSON of the last peerURLs. The replica validates
 * changes, and Raft tracks which members vote. As in etcd, each effective command takes one store index, and makes no event.
 */
import type { MemberJson } from '../../api.ts'
import type { PutMemberCommand, RemoveMemberCommand } from '../commands/command.ts'
import type { Keyspace } from './keyspace.ts'
import { makeFile, type Node } from './node.ts'

const MEMBERS = '0/members'
const REMOVED = '0/removed'

/** The value of a member's node. */
type MemberAttributes = Omit<MemberJson, 'id'>

/** Reads members out of the tree. */
export class StoredMemberList {
  readonly #tree: () => Keyspace
  #cachedList: readonly MemberJson[] | undefined
  #version = 0

  /** @param tree Returns the current tree, which is replaced when a snapshot is installed. */
  constructor(tree: () => Keyspace) {
    this.#tree = tree
  }

  /** All members, by unsigned numeric order of their ids. The same array until something changes. */
  list(): readonly MemberJson[] {
    this.#cachedList ??= [...(this.#tree().find(MEMBERS)?.children?.values() ?? [])].map(readMember).sort(compareIds)
    return this.#cachedList
  }

  /** One member, or undefined when it is not in the cluster. */
  get(id: string): MemberJson | undefined {
    const node = this.#tree().find(`${MEMBERS}/${id}`)
    return node === undefined ? undefined : readMember(node)
  }

  /** Store index of the member's last change, of whatever kind; 0 when it is not in the cluster. No two changes have the same. */
  modifiedIndexOf(id: string): number {
    return this.#tree().find(`${MEMBERS}/${id}`)?.modifiedIndex ?? 0
  }

  /** Store index at which the oldest member joined; 0 without members. A restore replaces all of them. */
  get oldestMemberIndex(): number {
    const nodes = [...(this.#tree().find(MEMBERS)?.children?.values() ?? [])]
    return nodes.length === 0 ? 0 : Math.min(...nodes.map(({ createdIndex }) => createdIndex))
  }

  /** True for an id that was removed; it never comes back. */
  isRemoved(id: string): boolean {
    return this.#tree().find(`${REMOVED}/${id}`) !== undefined
  }

  /** The last peer URLs of a removed member. Empty for any other id. */
  removedUrls(id: string): readonly string[] {
    const value = this.#tree().find(`${REMOVED}/${id}`)?.value
    return value === undefined || value === '' ? [] : (JSON.parse(value) as readonly string[])
  }

  /** The member other than `except` that has one of these peer URLs, or undefined. */
  findByPeerUrls(peerUrls: readonly string[], except?: string): MemberJson | undefined {
    return this.list().find(({ id, peerURLs }) => id !== except && peerURLs.some((url) => peerUrls.includes(url)))
  }

  /** Changes whenever the list may have changed. */
  get version(): number {
    return this.#version
  }

  /** Invalidates the cached list. The state machine calls this when the subtree changes. */
  refresh(): void {
    this.#cachedList = undefined
    this.#version++
  }
}

/** Stores a member's attributes, keeping those that are undefined. Does nothing for a removed id. Returns the id's current node. */
export function putMember(tree: Keyspace, command: PutMemberCommand): Node {
  const removed = tree.find(`${REMOVED}/${command.id}`)
  if (removed !== undefined) return removed
  const path = `${MEMBERS}/${command.id}`
  const existing = tree.find(path)
  const before = existing === undefined ? undefined : readMember(existing)
  const attributes: MemberAttributes = {
    name: command.name ?? before?.name ?? '',
    peerURLs: command.peerUrls ?? before?.peerURLs ?? [],
    clientURLs: command.clientUrls ?? before?.clientURLs ?? [],
  }
  return write(tree, path, JSON.stringify(attributes), tree.incrementIndex())
}

/** Removes a member permanently. Its id is recorded even if it was not in the list. Returns the node that records the removal. */
export function removeMember(tree: Keyspace, command: RemoveMemberCommand): Node {
  const removed = tree.find(`${REMOVED}/${command.id}`)
  if (removed !== undefined) return removed
  const index = tree.incrementIndex()
  const cursor = tree.walk(`${MEMBERS}/${command.id}`)
  const peerUrls = cursor.node === undefined ? [] : readMember(cursor.node).peerURLs
  if (cursor.node !== undefined) tree.remove(cursor)
  return write(tree, `${REMOVED}/${command.id}`, JSON.stringify(peerUrls), index)
}

function write(tree: Keyspace, path: string, value: string, index: number): Node {
  const cursor = tree.walk(path)
  const node = makeFile(path, value, cursor.node?.createdIndex ?? index, index, 0, 0)
  tree.put(cursor, path, node, index)
  return node
}

function readMember(node: Node): MemberJson {
  const attributes = JSON.parse(node.value ?? '{}') as MemberAttributes
  return {
    id: node.key.slice(MEMBERS.length + 1),
    name: attributes.name,
    peerURLs: attributes.peerURLs,
    clientURLs: attributes.clientURLs,
  }
}

function compareIds(a: MemberJson, b: MemberJson): number {
  return a.id.length - b.id.length || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0)
}
