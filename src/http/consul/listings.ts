/**
 * Selects the instances for each catalog and health endpoint, and renders them as chunks of JSON.
 *
 * `instance-json.ts` formats each instance, and `blocking-query.ts` waits and sends.
 */

import { HttpError } from '../routing/errors.ts'
import {
  catalogEntry,
  checkEntry,
  consulStatus,
  healthEntry,
  type InstanceDetails,
  nodeEntry,
  nodeName,
} from './instance-json.ts'
import type { ListedInstance, ListedService } from './ports.ts'
import type { ConsulQuery, FilterParam } from './query.ts'
import { tagsOf } from './service-tags.ts'

/** The input of a listing, including the requested services that the caller may read. */
export interface ListingInput {
  readonly services: Iterable<ListedService>
  readonly query: ConsulQuery
  readonly datacenter: string
  /** Called if the response omits some of a service's tags. */
  onTagsLeftOut(): void
}

export interface CatalogListing {
  /** The service to list, or undefined for all services. */
  readonly name: string | undefined
  readonly filters: readonly FilterParam[]
  /** Yields empty chunks to let other work run. */
  render(input: ListingInput): Iterable<string>
}

const STATES = ['any', 'passing', 'warning', 'critical']

/** The listings by path below `/v1`. `rest` is the text that a trailing star matches. Each may throw an HttpError. */
export const LISTINGS: Readonly<Record<string, (rest: string) => CatalogListing>> = {
  '/catalog/services': () => ({ name: undefined, filters: ['filter'], render: serviceTags }),
  '/catalog/nodes': () => ({ name: undefined, filters: ['filter'], render: nodes }),
  '/catalog/service/*': (name) => serviceListing(name, ['tag'], catalogEntry),
  '/health/service/*': (name) => serviceListing(name, ['tag', 'passing'], healthEntry),
  '/health/checks/*': (name) => serviceListing(name, [], checkEntry),
  '/health/state/*': (state) => {
    if (!STATES.includes(state)) throw new HttpError(400, `the state must be one of ${STATES.join(', ')}`)
    const isSelected = (listed: ListedInstance): boolean => state === 'any' || consulStatus(listed) === state
    return { name: undefined, filters: ['filter'], render: (input) => renderArray(input, isSelected, checkEntry) }
  },
}

function serviceListing(
  name: string,
  filters: readonly FilterParam[],
  entry: (details: InstanceDetails) => object,
): CatalogListing {
  if (name === '') throw new HttpError(400, 'the name of the service is missing at the end of the path')
  const render = (input: ListingInput): Iterable<string> => {
    const { tags, isPassingOnly } = input.query
    const hasTags = ({ instance }: InstanceDetails): boolean =>
      tags.every((wanted) => instance.tags.some((tag) => tag.toLowerCase() === wanted))
    const isSelected = ({ status }: ListedInstance): boolean => !isPassingOnly || status === 'passing'
    return renderArray(input, isSelected, (details) => (hasTags(details) ? entry(details) : undefined))
  }
  return { name, filters: [...filters, 'filter'], render }
}

function nodes(input: ListingInput): Iterable<string> {
  const seen = new Set<string>()
  const entry = (details: InstanceDetails): object | undefined => {
    const name = nodeName(details.instance)
    if (seen.has(name)) return undefined
    seen.add(name)
    return nodeEntry(details)
  }
  return renderArray(input, () => true, entry)
}

/**
 * @param isSelected Filters an instance before its record is parsed.
 * @param entry Builds the JSON for an instance, or returns undefined to omit it.
 */
function* renderArray(
  { services, query, datacenter }: ListingInput,
  isSelected: (listed: ListedInstance) => boolean,
  entry: (details: InstanceDetails) => object | undefined,
): Generator<string, void, void> {
  let comma = ''
  yield '['
  for (const service of services) {
    for (const listed of service.instances) {
      const instance = isSelected(listed) ? listed.read() : undefined
      // Traefik drops the whole service if one address has an IPv6 zone id, such as `fe80::1%eth0`.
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

/** As in Consul, a service without instances is not listed. */
function* serviceTags({ services, query, onTagsLeftOut }: ListingInput): Generator<string, void, void> {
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
