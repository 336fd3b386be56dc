/**
 * Parses the query parameters of a request to Consul's API.
 *
 * Unknown parameters are rejected, because ignoring a filter would send traffic to instances that it should exclude.
 */

import { parseDurationMs } from '../../platform/duration.ts'
import { HttpError } from '../routing/errors.ts'
import type { InstanceFilter } from './filter.ts'
import { parseFilters } from './filter.ts'

export type FilterParam = 'tag' | 'passing' | 'filter' | 'recurse' | 'keys' | 'separator' | 'raw'

/** When a query wants its response, and how fresh. */
export interface QueryTiming {
  /** The query blocks until there is a change after this index. 0 means that it does not block. */
  readonly index: number
  readonly waitMs: number
  readonly consistency: 'default' | 'stale' | 'consistent'
  /** From `max_stale`: the query fails if the data may be older than this. */
  readonly ageMsMax: number
}

export interface ConsulQuery extends QueryTiming {
  /** In lower case. An instance must have all of these tags. */
  readonly tags: readonly string[]
  readonly isPassingOnly: boolean
  readonly filter: InstanceFilter | undefined
  readonly isPretty: boolean
}

/** The default and the maximum of `wait`, as in Consul. */
const WAIT_MS = { fallback: 5 * 60_000, max: 10 * 60_000 } as const
const QUOTED_CHARS_MAX = 40

/**
 * The parameters that every endpoint accepts. Two can safely be ignored: `cached` permits a stale response but does not require one, and
 * `near` only sorts by distance, which is equal for all instances here.
 */
const COMMON_PARAMS = ['index', 'wait', 'stale', 'max_stale', 'consistent', 'cached', 'pretty', 'dc', 'near', 'token']

/** Hints for the error message. Clients send some of these parameters with an empty value, which is accepted. */
const UNSUPPORTED_PARAM_HINTS: Readonly<Record<string, string>> = {
  filter: 'it selects instances at /v1/catalog and /v1/health',
  'node-meta': 'nodes have no metadata here; select instances with tag',
  ns: 'muster has no namespaces',
  partition: 'muster has no partitions',
  peer: 'muster has no peered clusters',
  tag: 'it selects instances at /v1/health/service/NAME and /v1/catalog/service/NAME',
  passing: 'it selects instances at /v1/health/service/NAME',
}

/**
 * @param filters The filter parameters that this endpoint supports.
 * @throws HttpError
 */
export function parseConsulQuery(
  params: URLSearchParams,
  filters: readonly FilterParam[],
  datacenter: string,
): ConsulQuery {
  for (const [name, value] of params) {
    if (!COMMON_PARAMS.includes(name) && !filters.includes(name as FilterParam)) rejectUnlessNoOp(name, value)
  }
  const dc = params.get('dc') || datacenter
  if (dc.toLowerCase() !== datacenter.toLowerCase()) {
    throw badRequestError(
      `there is no datacenter ${quote(dc)}: this one is "${datacenter}". --dns-datacenter gives it another name`,
    )
  }
  return {
    ...parseQueryTiming(params),
    tags: params.getAll('tag').flatMap((tag) => (tag === '' ? [] : [tag.toLowerCase()])),
    isPassingOnly: booleanParam(params, 'passing'),
    filter: parseFilters(params.getAll('filter')),
    isPretty: params.has('pretty'),
  }
}

/** @throws HttpError */
export function parseQueryTiming(params: URLSearchParams): QueryTiming {
  const index = params.get('index') || '0'
  if (!/^\d+$/.test(index))
    throw badRequestError(`index is ${quote(index)}: expected the X-Consul-Index of an earlier answer`)
  return {
    index: Number(index),
    waitMs: Math.min(WAIT_MS.max, durationParamMs(params, 'wait') || WAIT_MS.fallback),
    consistency: consistencyOf(params),
    ageMsMax: durationParamMs(params, 'max_stale') || Number.POSITIVE_INFINITY,
  }
}

function rejectUnlessNoOp(name: string, value: string): void {
  const hint = Object.hasOwn(UNSUPPORTED_PARAM_HINTS, name) ? UNSUPPORTED_PARAM_HINTS[name] : undefined
  if (hint !== undefined && value === '' && name !== 'passing') return
  if ((name === 'ns' || name === 'partition') && value === 'default') return
  throw badRequestError(`muster does not support the parameter ${quote(name)} here: ${hint ?? 'leave it out'}`)
}

function consistencyOf(params: URLSearchParams): ConsulQuery['consistency'] {
  const isStale = booleanParam(params, 'stale')
  const isConsistent = booleanParam(params, 'consistent')
  if (isStale && isConsistent) throw badRequestError('stale and consistent contradict each other: give one of them')
  if (isConsistent) return 'consistent'
  return isStale && durationParamMs(params, 'max_stale') === 0 ? 'stale' : 'default'
}

/** @throws HttpError */
export function booleanParam(params: URLSearchParams, name: string): boolean {
  const value = params.get(name)
  if (value === null || /^(0|f|false)$/i.test(value)) return false
  if (/^(|1|t|true)$/i.test(value)) return true
  throw badRequestError(`${name} is ${quote(value)}: expected true or false`)
}

/** Parses a Go duration. Returns 0 if the parameter is missing. */
function durationParamMs(params: URLSearchParams, name: string): number {
  const text = params.get(name) || '0'
  const ms = parseDurationMs(text)
  if (ms === undefined)
    throw badRequestError(`${name} is ${quote(text)}: expected a time with its unit, such as 30s or 5m`)
  return ms
}

function quote(text: string): string {
  return JSON.stringify(text.slice(0, QUOTED_CHARS_MAX))
}

function badRequestError(message: string): HttpError {
  return new HttpError(400, message)
}
