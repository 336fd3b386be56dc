/** Where the DNS server learns of services and of SkyDNS's records: `followed-store.ts`, or within musterd the member itself. Types only. */
import type { ReadBudget } from '../../catalog/read-budget.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { SkyFolder } from './skydns.ts'

export interface DnsStore {
  openServices(signal: AbortSignal, onChange: ServicesListener): ServiceSource
  openSkydns(signal: AbortSignal, onChange: () => void): SkydnsSource
  /** Missing: a question reads as much as it needs, at once. */
  readonly turns?: Turns
  /** Called when services are left out. */
  onTooManyServices(): void
}

export interface Turns {
  /** Has the work done now or soon, with what it may read. @returns `otherwise` if it cannot wait. */
  take<T>(work: (budget: ReadBudget) => T | Promise<T>, otherwise: T): T | Promise<T>
}

export interface ServiceSource {
  /** Store index of what is known; undefined: nothing is yet. */
  readonly index: number | undefined
  /** Of the services, as their directories have them. */
  names(): Iterable<string>
  /** Those that take connections, in the order of their priority and then their ids. Never rejects. */
  instances(name: string, budget?: ReadBudget): readonly ServiceInstance[] | Promise<readonly ServiceInstance[]>
  /** Resolves when nothing runs any more, after the signal has aborted. */
  readonly done: Promise<void>
}

/** Called after each change. @param isStructural The names may be others. @param names Of the services that changed; missing: any. */
export type ServicesListener = (isStructural: boolean, names?: ReadonlySet<string>) => void

export interface SkydnsSource extends Pick<ServiceSource, 'index' | 'done'> {
  /** What a listing of `/skydns` shows. */
  readonly top: SkyFolder
  /** Reads all that is below a directory. */
  readonly hidden: Directories
  /** Need only read whether it is there. */
  readonly above: Directories
}

/** What stands at a path: a directory, the value of a key, or nothing. */
export type Entry = SkyFolder | string | undefined

/** Those that no listing of `/skydns` shows. */
export interface Directories {
  /** Never rejects. */
  read(path: string): Entry | Promise<Entry>
  /** Has it read again, if that was long ago. */
  refresh(path: string): void
}
