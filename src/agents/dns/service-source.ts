/** Where the server of names learns of registered services: `followed-services.ts`, or within musterd the member's catalog. Types only. */
import type { ServiceInstance } from '../../catalog/record.ts'

export interface ServiceSource {
  /** Store index of what is known; undefined: nothing is yet. */
  readonly index: number | undefined
  /** Of the services, as their directories have them. */
  names(): Iterable<string>
  /** Those that take connections, in the order of their priority and then their ids. Never rejects. */
  instances(name: string): readonly ServiceInstance[] | Promise<readonly ServiceInstance[]>
  /** Resolves when nothing runs any more, after the signal has aborted. */
  readonly done: Promise<void>
}

/** Called after each change. @param isStructural The names may be others. @param names Of the services that changed; missing: any. */
export type ServicesListener = (isStructural: boolean, names?: ReadonlySet<string>) => void

export type OpenServices = (signal: AbortSignal, onChange: ServicesListener) => ServiceSource
