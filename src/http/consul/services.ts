/**
 * Listings of the catalog, as subjects of queries.
 *
 * Owns: their indexes, and who is woken by which change. Queries are filed by service, so a change costs only those who wait for it.
 */

import type { Caller } from '../access/caller.ts'
import type { MemberPort } from '../ports.ts'
import { JSON_HEAD, type Subject, type View } from './blocking-query.ts'
import type { Listing } from './listings.ts'
import type { CatalogPort, ConsulSources, ListedService } from './ports.ts'
import type { ConsulQuery } from './query.ts'
import { type Reader, readerOf } from './reader.ts'

type Parts = ConsulSources & { readonly member: MemberPort }

export class ServiceSubjects {
  readonly #parts: Parts
  /** Under undefined: those who wait for any service. */
  readonly #byName = new Map<string | undefined, Set<() => void>>()
  #stopListening: (() => void) | undefined

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** @param path Of the request. */
  subjectOf(path: string, listing: Listing, query: ConsulQuery): Subject {
    const { catalog, datacenter, member } = this.#parts
    const { name } = listing
    const onTagsLeftOut = (): void => catalog.onIncomplete('tags')
    const viewOf = (caller: Caller): View => {
      const reader = readerOf(caller, catalog.directory)
      const isDenied = name !== undefined && !reader.mayRead(name)
      const audience = name === undefined ? reader.key : isDenied
      const ownIndex = (): number => (name === undefined ? catalog.index : catalog.indexOf(name))
      return {
        isDenied,
        index: () => Math.max(isDenied ? 1 : ownIndex(), member.store.auth.index),
        listen: (look) => this.#listen(name, look),
        answer: () => ({
          question: JSON.stringify([
            path,
            audience,
            query.tags,
            query.filter?.text,
            query.isPassingOnly,
            query.isPretty,
          ]),
          version: `${name === undefined ? catalog.version : ownIndex()} ${member.store.auth.index}`,
          render: () => listing.render({ services: visible(catalog, name, reader), query, datacenter, onTagsLeftOut }),
          headOf: () => JSON_HEAD,
        }),
      }
    }
    return { current: () => catalog.current(), viewOf }
  }

  #listen(name: string | undefined, look: () => void): () => void {
    if (this.#byName.size === 0) this.#stopListening = this.#parts.catalog.listen((names) => this.#wake(names))
    const waiting = this.#byName.get(name) ?? new Set()
    this.#byName.set(name, waiting.add(look))
    return () => {
      waiting.delete(look)
      if (waiting.size === 0) this.#byName.delete(name)
      if (this.#byName.size === 0) this.#stopListening?.()
    }
  }

  #wake(names: ReadonlySet<string> | undefined): void {
    for (const name of names === undefined ? this.#byName.keys() : [undefined, ...names]) {
      for (const look of this.#byName.get(name) ?? []) look()
    }
  }
}

/** An empty list is how this API denies a service. */
function* visible(catalog: CatalogPort, name: string | undefined, reader: Reader): Generator<ListedService> {
  for (const service of name === undefined ? catalog.services() : [catalog.service(name)]) {
    if (service !== undefined && reader.mayRead(service.name)) yield service
  }
}
