/**
 * Registered services as a client of the store sees them.
 *
 * Owns: putting the directory that is followed together with the hidden records, and when those are read again. Leaves to others: what an
 * instance is (`catalog/instance-list.ts`).
 */

import { instancesIn, type Values } from '../../catalog/instance-list.ts'
import { metaDirectory, serviceDirectory } from '../../catalog/layouts/services.ts'
import type { ServiceInstance } from '../../catalog/record.ts'
import type { Folder } from '../../client/watch/view-folders.ts'
import { type Entry, HiddenDirectories } from './hidden.ts'
import type { ServiceSource } from './service-source.ts'
import type { Changes } from './subtree.ts'
import { Subtree, type SubtreeOptions } from './subtree.ts'

/** Directories of records that are known before those of services that are gone are looked for. */
const FORGOTTEN_MIN = 1_000

const NONE: Values = new Map()

export class FollowedServices implements ServiceSource {
  readonly done: Promise<void>
  readonly #prefix: string
  readonly #subtree: Subtree
  readonly #records: HiddenDirectories
  /** By their names. Undefined: to be found anew. */
  #folders: Map<string, Folder> | undefined

  /** @param prefix Clean path of the directory of all services. */
  constructor(prefix: string, options: Omit<SubtreeOptions, 'onChange'>, onChange: (isStructural: boolean) => void) {
    const { client, signal, cache } = options
    this.#prefix = prefix
    this.#records = new HiddenDirectories({ client, signal, cache, onChange: () => onChange(false) })
    this.#subtree = new Subtree(prefix, { ...options, onChange: (changes) => onChange(this.#update(changes)) })
    this.done = this.#subtree.done
  }

  get index(): number | undefined {
    return this.#subtree.isKnown ? this.#subtree.highestIndex : undefined
  }

  names(): Iterable<string> {
    return this.#all().keys()
  }

  instances(name: string): readonly ServiceInstance[] | Promise<readonly ServiceInstance[]> {
    const records = metaDirectory(this.#prefix, name)
    const place = { name, directory: serviceDirectory(this.#prefix, name), records, healthyOnly: true }
    const listed = (entry: Entry): readonly ServiceInstance[] =>
      instancesIn(place, this.#all().get(name)?.values ?? NONE, typeof entry === 'object' ? entry.values : NONE)
    const entry = this.#records.read(records)
    return entry instanceof Promise ? entry.then(listed) : listed(entry)
  }

  refresh(name: string): void {
    this.#records.refresh(metaDirectory(this.#prefix, name))
  }

  /** @param changes Undefined: anything may have changed. @returns whether the names may be others. */
  #update(changes: Changes | undefined): boolean {
    const records = this.#records
    const isStructural = changes?.isStructural ?? true
    if (isStructural) this.#folders = undefined
    if (changes === undefined) records.keepOnly(this.#recordPaths())
    else {
      const touched = changes.folders.filter((folder) => folder !== '')
      records.outdate(new Set(touched.map((folder) => metaDirectory(this.#prefix, folder))))
      // Services come and go under ever new names.
      if (records.size > FORGOTTEN_MIN && records.size > 2 * this.#all().size) records.forgetOthers(this.#recordPaths())
    }
    return isStructural
  }

  #recordPaths(): ReadonlySet<string> {
    return new Set(Array.from(this.names(), (name) => metaDirectory(this.#prefix, name)))
  }

  #all(): ReadonlyMap<string, Folder> {
    if (this.#folders === undefined) {
      this.#folders = new Map(this.#subtree.top.folders)
      // The map grows while it is gone through.
      for (const [name, { folders }] of this.#folders) {
        for (const [part, below] of folders) this.#folders.set(`${name}/${part}`, below)
      }
    }
    return this.#folders
  }
}
