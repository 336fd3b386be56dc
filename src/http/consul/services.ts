/**
 * Implements catalog listings as query subjects.
 *
 * Blocked queries are indexed by service, so a change wakes only the queries that wait for that service.
 */

import type { Caller } from '../access/caller.ts'
import type { MemberPort } from '../ports.ts'
import { JSON_HEAD, type QuerySubject, type SubjectView } from './blocking-query.ts'
import type { CatalogListing } from './listings.ts'
import type { CatalogPort, ConsulSources, ListedService } from './ports.ts'
import type { ConsulQuery } from './query.ts'
import { type ServiceAccess, serviceAccessOf } from './service-access.ts'

type CatalogDependencies = ConsulSources & { readonly member: MemberPort }

export class ServiceSubjects {
  readonly #deps: CatalogDependencies
  /** The listeners by service name. The key undefined holds the listeners for all services. */
  readonly #byName = new Map<string | undefined, Set<() => void>>()
  #stopListening: (() => void) | undefined

  constructor(deps: CatalogDependencies) {
    this.#deps = deps
  }

  /** @param path The request's path. */
  subjectOf(path: string, listing: CatalogListing, query: ConsulQuery): QuerySubject {
    const { catalog, datacenter, member } = this.#deps
    const { name } = listing
    const onTagsLeftOut = (): void => catalog.onTruncated('tags')
    const viewOf = (caller: Caller): SubjectView => {
      const access = serviceAccessOf(caller, catalog.directory)
      const isDenied = name !== undefined && !access.mayRead(name)
      const accessKey = name === undefined ? access.key : isDenied
      const ownIndex = (): number => (name === undefined ? catalog.index : catalog.indexOf(name))
      return {
        isDenied,
        index: () => Math.max(isDenied ? 1 : ownIndex(), member.store.auth.index),
        listen: (onChange) => this.#listen(name, onChange),
        result: () => ({
          resource: JSON.stringify([
            path,
            accessKey,
            query.tags,
            query.filter?.text,
            query.isPassingOnly,
            query.isPretty,
          ]),
          version: `${name === undefined ? catalog.version : ownIndex()} ${member.store.auth.index}`,
          render: () =>
            listing.render({ services: visibleServices(catalog, name, access), query, datacenter, onTagsLeftOut }),
          headOf: () => JSON_HEAD,
        }),
      }
    }
    return { sync: () => catalog.sync(), viewOf }
  }

  #listen(name: string | undefined, onChange: () => void): () => void {
    if (this.#byName.size === 0) this.#stopListening = this.#deps.catalog.listen((names) => this.#wake(names))
    const waiting = this.#byName.get(name) ?? new Set()
    this.#byName.set(name, waiting.add(onChange))
    return () => {
      waiting.delete(onChange)
      if (waiting.size === 0) this.#byName.delete(name)
      if (this.#byName.size === 0) this.#stopListening?.()
    }
  }

  #wake(names: ReadonlySet<string> | undefined): void {
    for (const name of names === undefined ? this.#byName.keys() : [undefined, ...names]) {
      for (const onChange of this.#byName.get(name) ?? []) onChange()
    }
  }
}

/** Omits the services that the caller may not read. This API reports a denied service as an empty list. */
function* visibleServices(
  catalog: CatalogPort,
  name: string | undefined,
  access: ServiceAccess,
): Generator<ListedService> {
  for (const service of name === undefined ? catalog.services() : [catalog.service(name)]) {
    if (service !== undefined && access.mayRead(service.name)) yield service
  }
}
