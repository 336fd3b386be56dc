/**
 * Formats a list of instances as a table, as JSON, or as shell variables.
 *
 * Data from the store is untrusted, so it is escaped. It cannot break out of shell quotes or control the terminal.
 */

import type { InstanceList } from '../../../src/catalog/discover.ts'
import { formatAddress } from '../../../src/catalog/names.ts'
import { reasonText, type ServiceInstance } from '../../../src/catalog/record.ts'
import { printable } from '../../../src/platform/printable.ts'
import { formatTable } from '../cli/output.ts'

/** The values of `--output`. */
export const INSTANCE_FORMATS = ['table', 'json', 'env'] as const
export type InstanceFormat = (typeof INSTANCE_FORMATS)[number]

const HEADERS = ['ID', 'ADDRESS', 'STATUS', 'TAGS'] as const
const STATUSES = ['passing', 'warning', 'critical', 'draining'] as const
/** The most instances that get numbered variables. The list of addresses includes all instances. */
const NUMBERED_MAX = 1_000

/** Formats the instances. Every line ends with a line feed. */
export function formatInstances(list: InstanceList, format: InstanceFormat): string {
  if (format === 'json') return `${JSON.stringify(list)}\n`
  return format === 'env' ? environmentText(list) : tableText(list)
}

/** Formats the services with their instance counts by status. */
export function formatServices(
  services: ReadonlyMap<string, readonly ServiceInstance[]>,
  format: 'table' | 'json',
): string {
  const rows = Array.from(services, ([name, instances]) => {
    const counts = STATUSES.map(
      (status) => [status, instances.filter((each) => each.status === status).length] as const,
    )
    return { name, ...Object.fromEntries(counts) }
  })
  if (format === 'json') return `${JSON.stringify({ services: rows })}\n`
  const headers = ['SERVICE', ...STATUSES.map((status) => status.toUpperCase())]
  return formatTable([headers, ...rows.map((service) => Object.values(service).map(String))])
}

/** The SINCE and REASON columns appear only if some instance has a reason. */
function tableText({ instances }: InstanceList): string {
  const hasReasons = instances.some(({ reason }) => reason !== undefined)
  const rows = instances.map((instance) => {
    const { id, status, tags, since } = instance
    return [id, formatAddress(instance), status, tags.join(','), ...(hasReasons ? [since, reasonText(instance)] : [])]
  })
  return formatTable([hasReasons ? [...HEADERS, 'SINCE', 'REASON'] : HEADERS, ...rows])
}

/**
 * Prints `WEB_COUNT`, `WEB_ADDRESSES` (comma-separated), and `WEB_1_ID`, `_ADDRESS`, `_HOST` and `_PORT` for each instance. The prefix is
 * the service name in upper case, with `_` for characters that a variable name cannot contain.
 */
function environmentText({ name, instances }: InstanceList): string {
  const upper = name.toUpperCase().replace(/[^A-Z0-9]/g, '_')
  const prefix = /^[0-9]/.test(upper) ? `_${upper}` : upper
  const variables = [
    ['COUNT', String(instances.length)],
    ['ADDRESSES', instances.map(formatAddress).join(',')],
    ...instances.slice(0, NUMBERED_MAX).flatMap((instance, at) => [
      [`${at + 1}_ID`, instance.id],
      [`${at + 1}_ADDRESS`, formatAddress(instance)],
      [`${at + 1}_HOST`, instance.host],
      [`${at + 1}_PORT`, String(instance.port)],
    ]),
  ]
  return variables.map(([key, value = '']) => `${prefix}_${key}=${shellQuote(value)}\n`).join('')
}

/** Quotes text so that a shell takes it literally. */
function shellQuote(text: string): string {
  return /^[\w.,:/@%+-]*$/.test(text) ? text : `'${printable(text).replaceAll("'", `'\\''`)}'`
}
