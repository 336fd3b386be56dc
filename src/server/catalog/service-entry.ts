/**
 * One service of a member's catalog.
 *
 * Owns: its instances and their counts, and telling a change from a write that changes nothing. An instance holds the two strings that the
 * tree holds anyway, so it takes less memory than its keys do. Whatever else is kept comes out of a bound for the whole catalog.
 */

import { META_NAME, readInstance, UNCONFIRMED_SUFFIX, withUnconfirmedMark } from '../../catalog/layouts/services.ts'
import { isHost } from '../../catalog/names.ts'
import { type InstanceStatus, isRoutable, type ServiceInstance } from '../../catalog/record.ts'
import type { ListedInstance, ListedService } from '../../http/consul/ports.ts'
import { tagBytes } from '../../http/consul/service-tags.ts'
import type { Node } from '../../store/tree/node.ts'
import type { View } from '../health/view-warning.ts'

/** Further instances of one service are left out. They are sorted in one go. */
const INSTANCES_MAX = 100_000

/** What all services share. */
export interface Room {
  /** For the tables of tags, and for records that the tree no longer has. */
  spareBytes: number
  readonly onIncomplete: (view: View) => void
}

class InstanceEntry implements ListedInstance {
  readonly id: string
  readonly status: InstanceStatus
  readonly createdIndex: number
  readonly modifiedIndex: number
  value: string | undefined
  record: string | undefined
  mark: string | undefined
  /** Not 0: the tree no longer has its strings. */
  ownBytes = 0
  readonly #service: string

  constructor(
    { name, id, status }: ServiceInstance,
    address: Node | undefined,
    record: Node | undefined,
    mark: string | undefined,
  ) {
    this.mark = mark
    this.#service = name
    this.id = id
    this.status = status
    this.value = address?.value
    this.record = record?.value
    this.createdIndex = (record ?? address)?.createdIndex ?? 0
    this.modifiedIndex = Math.max(address?.modifiedIndex ?? 0, record?.modifiedIndex ?? 0)
  }

  read(): ServiceInstance {
    return withUnconfirmedMark(
      readInstance(this.#service, this.id, this.value, this.record),
      this.mark,
    ) as ServiceInstance
  }
}

export class ServiceEntry implements ListedService {
  readonly name: string
  readonly counts = { passing: 0, warning: 0, critical: 0, draining: 0 }
  /** A store index since which it has not changed. */
  index: number
  /** As it was last read. Its children are the tree's own, so they are current. Finding it anew would take a step for each level. */
  directory: Node | undefined
  readonly #byId = new Map<string, InstanceEntry>()
  readonly #room: Room
  /** How many instances have each. */
  #tags: Map<string, number> | 'tooMany' | undefined
  #tagBytes = 0
  #sorted: readonly InstanceEntry[] | undefined

  constructor(name: string, index: number, room: Room) {
    this.name = name
    this.index = index
    this.#room = room
  }

  get size(): number {
    return this.#byId.size
  }

  get instances(): readonly InstanceEntry[] {
    this.#sorted ??= [...this.#byId.values()].sort((one, other) => (one.id < other.id ? -1 : 1))
    return this.#sorted
  }

  get tags(): Iterable<string> | undefined {
    return this.#tags === 'tooMany' ? undefined : (this.#tags?.keys() ?? [])
  }

  ids(): Iterable<string> {
    return this.#byId.keys()
  }

  /** Reads one instance anew from the service's directory. @returns whether readers see a difference. */
  update(id: string, directory: Node | undefined): boolean {
    const address = fileOf(directory?.children?.get(id))
    const records = directory?.children?.get(META_NAME)?.children
    const record = fileOf(records?.get(id))
    const mark = records?.get(id + UNCONFIRMED_SUFFIX)?.value
    const before = this.#byId.get(id)
    const unchanged = (): false => {
      // The old strings would stay alive beside those of the tree, and may be far longer.
      if (before === undefined) return false
      this.#release(before)
      Object.assign(before, { value: address?.value, record: record?.value, mark })
      return false
    }
    if (before?.value === address?.value && before?.record === record?.value && before?.mark === mark)
      return unchanged()
    const found = readInstance(this.name, id, address?.value, record?.value)
    const instance = found !== undefined && isHost(found.host) ? withUnconfirmedMark(found, mark) : undefined
    const old = before?.read()
    if (old === instance || (old !== undefined && JSON.stringify(old) === JSON.stringify(instance))) return unchanged()
    // One that recovers says so before it gets its address. Prometheus would drop it for a while if it were missing in between.
    const isRecovering = instance === undefined && address === undefined && record !== undefined
    if (isRecovering && before !== undefined && !isRoutable(before) && this.#keep(before)) return false
    if (before === undefined && this.size >= INSTANCES_MAX) {
      this.#room.onIncomplete('catalog')
      return false
    }
    if (before !== undefined) this.#release(before)
    if (old !== undefined) this.#count(old, -1)
    if (instance === undefined) this.#byId.delete(id)
    else {
      this.#count(instance, 1)
      this.#byId.set(id, new InstanceEntry(instance, address, record, mark))
    }
    if (this.size === 0) this.#tags = undefined
    this.#sorted = undefined
    return true
  }

  /** Takes this string in place of an equal one. */
  relink(id: string, text: string): void {
    const entry = this.#byId.get(id)
    if (entry?.value === text) entry.value = text
    else if (entry?.record === text) entry.record = text
  }

  /** Whether there is room for its own strings. */
  #keep(entry: InstanceEntry): boolean {
    this.#release(entry)
    const bytes = 2 * [entry.value, entry.record, entry.mark].reduce((sum, text) => sum + (text?.length ?? 0), 0)
    if (bytes > this.#room.spareBytes) return false
    this.#room.spareBytes -= bytes
    entry.ownBytes = bytes
    return true
  }

  #release(entry: InstanceEntry): void {
    this.#room.spareBytes += entry.ownBytes
    entry.ownBytes = 0
  }

  #count({ status, tags }: ServiceInstance, step: 1 | -1): void {
    this.counts[status] += step
    if (this.#tags === 'tooMany' || tags.length === 0) return
    this.#tags ??= new Map()
    const bytesBefore = this.#tagBytes
    for (const tag of tags) {
      const before = this.#tags.get(tag) ?? 0
      if (before + step === 0) this.#tags.delete(tag)
      else this.#tags.set(tag, before + step)
      if (before === 0 || before + step === 0) this.#tagBytes += step * tagBytes(tag)
    }
    this.#room.spareBytes -= this.#tagBytes - bytesBefore
    if (this.#room.spareBytes >= 0) return
    this.#room.spareBytes += this.#tagBytes
    this.#tagBytes = 0
    this.#tags = 'tooMany'
  }
}

function fileOf(node: Node | undefined): Node | undefined {
  return node?.dir === true ? undefined : node
}
