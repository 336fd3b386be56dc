/** The interfaces through which the Consul routes read services and keys. `server/catalog/` implements them. */
import type { InstanceStatus, ServiceInstance } from '../../catalog/record.ts'
import type { KeyRange } from './key-range.ts'
import type { RefusedRegistrations } from './refusals.ts'

/** One service instance. It is immutable: a change creates a new object. */
export interface ListedInstance {
  readonly status: InstanceStatus
  readonly createdIndex: number
  /** The store index of the last write that changed the instance, or a later index. */
  readonly modifiedIndex: number
  /** Parses the instance's record on every call. */
  read(): ServiceInstance
}

export interface ListedService {
  readonly name: string
  /** The number of instances. */
  readonly size: number
  /** Sorted by id. */
  readonly instances: readonly ListedInstance[]
  /** The number of instances with each status. */
  readonly counts: Readonly<Record<InstanceStatus, number>>
  /** The distinct tags of all instances. Undefined if there was no memory to cache them, so that they must be read from the instances. */
  readonly tags: Iterable<string> | undefined
}

/** @param names The services that have changed. Undefined if any service or any read permission may have changed. */
export type CatalogListener = (names: ReadonlySet<string> | undefined) => void

export interface CatalogPort {
  /** The normalized path of the directory that contains all services. */
  readonly directory: string
  /** Resolves once the catalog reflects everything that this member has applied. Call it before reading. */
  sync(): Promise<void>
  /** A store index since which no service has changed. */
  readonly index: number
  /** Returns a store index since which this service has not changed. The service need not exist. */
  indexOf(name: string): number
  /** Changes whenever the listeners are notified. */
  readonly version: number
  service(name: string): ListedService | undefined
  /** Includes services that have no instances. */
  services(): Iterable<ListedService>
  /** Warns the operator that a response omitted tags, or did not fit into memory at all. */
  onTruncated(view: 'tags' | 'consul'): void
  /** @returns A function that unsubscribes. */
  listen(listener: CatalogListener): () => void
}

export interface KeyIndexesPort {
  /**
   * Returns a store index since which no key in the range has been created, deleted or given another value. It reflects everything that
   * this member has applied.
   */
  indexOf(range: KeyRange): number
  /**
   * @param listener Called soon after one of the ranges, or any permissions, may have changed.
   * @returns A function that unsubscribes.
   */
  listen(ranges: readonly KeyRange[], listener: () => void): () => void
}

export interface ConsulSources {
  readonly catalog: CatalogPort
  readonly keyIndexes: KeyIndexesPort
  readonly refusals: RefusedRegistrations
  readonly datacenter: string
}
