/**
 * The parameters of a request to Consul's API. Pure.
 *
 * Owns: which are known, and refusing every other one: a filter that is ignored would send traffic to instances that it should keep out.
 */

import { parseDurationMs } from '../../platform/duration.ts'
import { HttpError } from '../routing/errors.ts'
import type { InstanceFilter } from './filter.ts'
import { parseFilters } from './filter.ts'

export type Filter = 'tag' | 'passing' | 'filter' | 'recurse' | 'keys' | 'separator' | 'raw'

export interface ConsulQuery {
  /** In lower case. An instance needs all of them. */
  readonly tags: readonly string[]
  readonly isPassingOnly: boolean
  readonly filter: InstanceFilter | undefined
  /** The answer waits for a change after this index; 0: it does not wait. */
  readonly index: number
  readonly waitMs: number
  readonly consistency: 'default' | 'stale' | 'consistent'
  /** An answer that may be older is refused. */
  readonly ageMsMax: number
  readonly isPretty: boolean
}

/** As in Consul. Milliseconds. */
const WAIT_MS = { fallback: 5 * 60_000, max: 10 * 60_000 } as const
const SAID_CHARS_MAX = 40

/** `cached` allows an old answer, and does not ask for one. `near` only sorts, and here all instances are equally near. */
const EVERYWHERE = ['index', 'wait', 'stale', 'max_stale', 'consistent', 'cached', 'pretty', 'dc', 'near', 'token']

/** What to do instead. Clients send some of these empty, which asks for nothing. */
const INSTEAD: Readonly<Record<string, string>> = {
  filter: 'it selects instances at /v1/catalog and /v1/health',
  'node-meta': 'nodes have no metadata here; select instances with tag',
  ns: 'muster has no namespaces',
  partition: 'muster has no partitions',
  peer: 'muster has no peered clusters',
  tag: 'it selects instances at /v1/health/service/NAME and /v1/catalog/service/NAME',
  passing: 'it selects instances at /v1/health/service/NAME',
}

/** @param filters Those that this path has. @throws HttpError */
export function readQuery(params: URLSearchParams, filters: readonly Filter[], datacenter: string): ConsulQuery {
  for (const [name, value] of params) {
    if (!EVERYWHERE.includes(name) && !filters.includes(name as Filter)) refuseUnlessIdle(name, value)
  }
  const dc = params.get('dc') || datacenter
  if (dc.toLowerCase() !== datacenter.toLowerCase()) {
    throw bad(`there is no datacenter ${said(dc)}: this one is "${datacenter}". --dns-datacenter gives it another name`)
  }
  const index = params.get('index') || '0'
  if (!/^\d+$/.test(index)) throw bad(`index is ${said(index)}: expected the X-Consul-Index of an earlier answer`)
  return {
    tags: params.getAll('tag').flatMap((tag) => (tag === '' ? [] : [tag.toLowerCase()])),
    isPassingOnly: isOn(params, 'passing'),
    filter: parseFilters(params.getAll('filter')),
    index: Number(index),
    waitMs: Math.min(WAIT_MS.max, spanMs(params, 'wait') || WAIT_MS.fallback),
    consistency: consistencyOf(params),
    ageMsMax: spanMs(params, 'max_stale') || Number.POSITIVE_INFINITY,
    isPretty: params.has('pretty'),
  }
}

function refuseUnlessIdle(name: string, value: string): void {
  const instead = Object.hasOwn(INSTEAD, name) ? INSTEAD[name] : undefined
  if (instead !== undefined && value === '' && name !== 'passing') return
  if ((name === 'ns' || name === 'partition') && value === 'default') return
  throw bad(`muster does not support the parameter ${said(name)} here: ${instead ?? 'leave it out'}`)
}

function consistencyOf(params: URLSearchParams): ConsulQuery['consistency'] {
  const isStale = isOn(params, 'stale')
  const isConsistent = isOn(params, 'consistent')
  if (isStale && isConsistent) throw bad('stale and consistent contradict each other: give one of them')
  if (isConsistent) return 'consistent'
  return isStale && spanMs(params, 'max_stale') === 0 ? 'stale' : 'default'
}

function isOn(params: URLSearchParams, name: string): boolean {
  const value = params.get(name)
  if (value === null || /^(0|f|false)$/i.test(value)) return false
  if (/^(|1|t|true)$/i.test(value)) return true
  throw bad(`${name} is ${said(value)}: expected true or false`)
}

/** A duration of Go; 0 where it is missing. */
function spanMs(params: URLSearchParams, name: string): number {
  const text = params.get(name) || '0'
  const ms = parseDurationMs(text)
  if (ms === undefined) throw bad(`${name} is ${said(text)}: expected a time with its unit, such as 30s or 5m`)
  return ms
}

function said(text: string): string {
  return JSON.stringify(text.slice(0, SAID_CHARS_MAX))
}

function bad(sentence: string): HttpError {
  return new HttpError(400, sentence)
}
