/**
 * What the paths of the catalog list, as JSON in pieces.
 *
 * Owns: which instances each path shows. Leaves to others: their fields (`shapes.ts`), waiting and sending (`blocking-query.ts`).
 */

import { HttpError } from '../routing/errors.ts'
import type { ListedInstance, ListedService } from './ports.ts'
import type { ConsulQuery, Filter } from './query.ts'
import { tagsOf } from './service-tags.ts'
import { catalogEntry, checkEntry, consulStatus, healthEntry, nodeEntry, nodeName, type Shown } from './shapes.ts'

/** What a listing is made of: the services that were asked for and may be read. */
export interface Selection {
  readonly services: Iterable<ListedService>
  readonly query: ConsulQuery
  readonly datacenter: string
  onTagsLeftOut(): void
}

export interface Listing {
  /** The service that it is about; undefined: all of them. */
  readonly name: string | undefined
  readonly filters: readonly Filter[]
  /** Empty pieces only give way to other work. */
  render(selection: Selection): Iterable<string>
}

const STATES = ['any', 'passing', 'warning', 'critical']

/** By path below `/v1`. A star at its end stands for `rest`. Each may throw an HttpError. */
export const LISTINGS: Readonly<Record<string, (rest: string) => Listing>> = {
  '/catalog/services': () => ({ name: undefined, filters: ['filter'], render: serviceTags }),
  '/catalog/nodes': () => ({ name: undefined, filters: ['filter'], render: nodes }),
  '/catalog/service/*': (name) => ofService(name, ['tag'], catalogEntry),
  '/health/service/*': (name) => ofService(name, ['tag', 'passing'], healthEntry),
  '/health/checks/*': (name) => ofService(name, [], checkEntry),
  '/health/state/*': (state) => {
    if (!STATES.includes(state)) throw new HttpError(400, `the state must be one of ${STATES.join(', ')}`)
    const isMeant = (listed: ListedInstance): boolean => state === 'any' || consulStatus(listed) === state
    return { name: undefined, filters: ['filter'], render: (selection) => array(selection, isMeant, checkEntry) }
  },
}

function ofService(name: string, filters: readonly Filter[], entry: (shown: Shown) => object): Listing {
  if (name === '') throw new HttpError(400, 'the name of the service is missing at the end of the path')
  const render = (selection: Selection): Iterable<string> => {
    const { tags, isPassingOnly } = selection.query
    const hasTags = ({ instance }: Shown): boolean =>
      tags.every((wanted) => instance.tags.some((tag) => tag.toLowerCase() === wanted))
    const isMeant = ({ status }: ListedInstance): boolean => !isPassingOnly || status === 'passing'
    return array(selection, isMeant, (shown) => (hasTags(shown) ? entry(shown) : undefined))
  }
  return { name, filters: [...filters, 'filter'], render }
}

function nodes(selection: Selection): Iterable<string> {
  const seen = new Set<string>()
  const entry = (shown: Shown): object | undefined => {
    const name = nodeName(shown.instance)
    if (seen.has(name)) return undefined
    seen.add(name)
    return nodeEntry(shown)
  }
  return array(selection, () => true, entry)
}

/** @param isMeant Decides before the record is parsed. @param entry Undefined: the instance is left out after all. */
function* array(
  { services, query, datacenter }: Selection,
  isMeant: (listed: ListedInstance) => boolean,
  entry: (shown: Shown) => object | undefined,
): Generator<string, void, void> {
  let comma = ''
  yield '['
  for (const service of services) {
    for (const listed of service.instances) {
      const instance = isMeant(listed) ? listed.read() : undefined
      // Traefik gives up a whole service for one address with a zone, as `fe80::1%eth0`.
      const item =
        instance && !instance.host.includes('%') && (query.filter?.matches(instance) ?? true)
          ? entry({ listed, instance, datacenter })
          : undefined
      yield item === undefined ? '' : comma + jsonText(item, query)
      if (item !== undefined) comma = ','
    }
  }
  yield ']\n'
}

/** As in Consul, a service ends with its last instance. */
function* serviceTags({ services, query, onTagsLeftOut }: Selection): Generator<string, void, void> {
  let comma = ''
  yield '{'
  for (const service of services) {
    const tags = yield* tagsOf(service, query.filter, onTagsLeftOut)
    yield tags === undefined ? '' : `${comma}${JSON.stringify(service.name)}:${jsonText(tags, query)}`
    if (tags !== undefined) comma = ','
  }
  yield '}\n'
}

export function jsonText(value: unknown, { isPretty }: ConsulQuery): string {
  return JSON.stringify(value, undefined, isPretty ? 4 : undefined)
}
