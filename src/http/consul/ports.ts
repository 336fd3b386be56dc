/** What the routes of this folder need to know of services and keys. `server/catalog/` fills it. Types only. */
import type { InstanceStatus, ServiceInstance } from '../../catalog/record.ts'
import type { KeyRange } from './key-range.ts'

/** One instance. It never changes: a change makes a new one. */
export interface ListedInstance {
  readonly status: InstanceStatus
  readonly createdIndex: number
  /** Store index of the write that made it what it is, or a later one. */
  readonly modifiedIndex: number
  /** Parses its record anew each time. */
  read(): ServiceInstance
}

export interface ListedService {
  readonly name: string
  readonly size: number
  /** In the order of their ids. */
  readonly instances: readonly ListedInstance[]
  readonly counts: Readonly<Record<InstanceStatus, number>>
  /** Of all its instances, each once. Undefined: there was no room to keep them, so they have to be read from the instances. */
  readonly tags: Iterable<string> | undefined
}

/** @param names The services that have changed. Undefined: any may have, or the rights to read them. */
export type CatalogListener = (names: ReadonlySet<string> | undefined) => void

export interface CatalogPort {
  /** Clean path of the directory of all services. */
  readonly directory: string
  /** Resolves when the catalog shows all that this member has applied. Call it before anything is read. */
  current(): Promise<void>
  /** A store index since which no service has changed. */
  readonly index: number
  /** The same for one service, which need not exist. */
  indexOf(name: string): number
  /** Moves with every change that the listeners hear of. */
  readonly version: number
  service(name: string): ListedService | undefined
  /** Those without an instance too. */
  services(): Iterable<ListedService>
  /** Warns the operator that an answer has left tags out, or did not fit at all. */
  onIncomplete(view: 'tags' | 'consul'): void
  /** @returns what ends the listening. */
  listen(listener: CatalogListener): () => void
}

export interface KeyIndexesPort {
  /** A store index since which no key of the range has come, gone or got another value. It covers all that this member has applied. */
  indexOf(range: KeyRange): number
  /** @param listener Called soon after one of the ranges, or anybody's rights, may have changed. @returns what ends the listening. */
  listen(ranges: readonly KeyRange[], listener: () => void): () => void
}

export interface ConsulSources {
  readonly catalog: CatalogPort
  readonly keyIndexes: KeyIndexesPort
  readonly datacenter: string
}
