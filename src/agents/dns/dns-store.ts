/**
 * Interfaces through which the DNS server reads services and SkyDNS records. They are implemented by `followed-store.ts`, and within
 * musterd by the member itself.
 */
import type { ReadBudget } from '../../catalog/read-budget.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { SkydnsDirectory } from './skydns.ts'

export interface DnsStore {
  openServices(signal: AbortSignal, onChange: ServicesListener): ServiceSource
  openSkydns(signal: AbortSignal, onChange: () => void): SkydnsSource
  /** If absent, a query reads immediately and without a budget. */
  readonly scheduler?: ReadScheduler
  /** Called when there are too many services and some are omitted. */
  onTooManyServices(): void
}

export interface ReadScheduler {
  /**
   * Runs `work` now or soon, with a limit on how much it may read.
   * @returns `fallback` if the work cannot be queued.
   */
  schedule<T>(work: (budget: ReadBudget) => T | Promise<T>, fallback: T): T | Promise<T>
}

export interface ServiceSource {
  /** The store index of the loaded data, or undefined if nothing has been loaded yet. */
  readonly index: number | undefined
  /** Returns the service names, spelled as in their directories. */
  names(): Iterable<string>
  /** Returns the instances that accept connections, sorted by priority and then by id. Never rejects. */
  instances(name: string, budget?: ReadBudget): readonly ServiceInstance[] | Promise<readonly ServiceInstance[]>
  /** Resolves once the signal has aborted and all background work has stopped. */
  readonly done: Promise<void>
}

/**
 * Called after each change.
 * @param isStructural Whether services may have been added or removed.
 * @param names The services that changed. If absent, any service may have changed.
 */
export type ServicesListener = (isStructural: boolean, names?: ReadonlySet<string>) => void

export interface SkydnsSource extends Pick<ServiceSource, 'index' | 'done'> {
  /** The contents of `/skydns`, without hidden keys (those whose name starts with an underscore). */
  readonly top: SkydnsDirectory
  /** Reads a hidden directory recursively. */
  readonly hiddenDirectories: DirectoryReader
  /** Reads directories that were created implicitly as parents of hidden ones. It only has to report whether they exist. */
  readonly ancestors: DirectoryReader
}

/** The contents of a path: a directory, the value of a key, or undefined if the path does not exist. */
export type SkydnsEntry = SkydnsDirectory | string | undefined

/** Reads directories that do not appear in a listing of `/skydns`. */
export interface DirectoryReader {
  /** Never rejects. */
  read(path: string): SkydnsEntry | Promise<SkydnsEntry>
  /** Reloads the directory in the background if the cached copy is stale. */
  refresh(path: string): void
}
