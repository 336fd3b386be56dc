/**
 * One service of a member's catalog.
 *
 * Owns: its instances and their counts, and telling a change from a write that changes nothing. An instance holds the two strings that the
 * tree holds anyway, so a large catalog takes little memory.
 */

import { META_NAME, readInstance, UNCONFIRMED_SUFFIX, withMark } from '../../catalog/layouts/services.ts'
import { isHost } from '../../catalog/names.ts'
import { type InstanceStatus, isRoutable, type ServiceInstance } from '../../catalog/record.ts'
import type { ListedInstance, ListedService } from '../../http/consul/ports.ts'
import type { Node } from '../../store/tree/node.ts'

class InstanceEntry implements ListedInstance {
  readonly id: string
  readonly status: InstanceStatus
  readonly createdIndex: number
  readonly modifiedIndex: number
  readonly value: string | undefined
  readonly record: string | undefined
  readonly mark: string | undefined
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
    return withMark(readInstance(this.#service, this.id, this.value, this.record), this.mark) as ServiceInstance
  }
}

export class ServiceEntry implements ListedService {
  readonly name: string
  readonly counts = { passing: 0, warning: 0, critical: 0, draining: 0 }
  /** A store index since which it has not changed. */
  index: number
  readonly #byId = new Map<string, InstanceEntry>()
  /** How many instances have each. */
  readonly #tags = new Map<string, number>()
  #sorted: readonly InstanceEntry[] | undefined

  constructor(name: string, index: number) {
    this.name = name
    this.index = index
  }

  get size(): number {
    return this.#byId.size
  }

  get instances(): readonly InstanceEntry[] {
    this.#sorted ??= [...this.#byId.values()].sort((one, other) => (one.id < other.id ? -1 : 1))
    return this.#sorted
  }

  get tags(): readonly string[] {
    return [...this.#tags.keys()].sort()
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
    if (before?.value === address?.value && before?.record === record?.value && before?.mark === mark) return false
    const found = readInstance(this.name, id, address?.value, record?.value)
    const instance = found !== undefined && isHost(found.host) ? withMark(found, mark) : undefined
    const old = before?.read()
    if (old === instance || (old !== undefined && JSON.stringify(old) === JSON.stringify(instance))) return false
    // One that recovers says so before it gets its address. Prometheus would drop it for a while if it were missing in between.
    const isRecovering = instance === undefined && address === undefined && record !== undefined
    if (isRecovering && old !== undefined && !isRoutable(old)) return false
    if (old !== undefined) this.#count(old, -1)
    if (instance === undefined) this.#byId.delete(id)
    else {
      this.#count(instance, 1)
      this.#byId.set(id, new InstanceEntry(instance, address, record, mark))
    }
    this.#sorted = undefined
    return true
  }

  #count({ status, tags }: ServiceInstance, step: 1 | -1): void {
    this.counts[status] += step
    for (const tag of tags) {
      const count = (this.#tags.get(tag) ?? 0) + step
      if (count === 0) this.#tags.delete(tag)
      else this.#tags.set(tag, count)
    }
  }
}

function fileOf(node: Node | undefined): Node | undefined {
  return node?.dir === true ? undefined : node
}
