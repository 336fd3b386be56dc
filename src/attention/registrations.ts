/** Finds programs that may be running unlisted, because a member or a proxy has refused their registration through Consul's API. */

import type { RefusedRegistrationJson } from '../api.ts'
import type { ApiReader } from './api-reader.ts'
import { type AttentionItem, type CheckFinding, formatRoughDuration, pluralize } from './item.ts'

/** The callers that one item names. The others are counted. */
const CALLERS_MAX = 3
const PROXY_COMMAND = 'musterd --proxy on --proxy-connection FILE --listen-client-urls http://127.0.0.1:8500'

export async function* checkRegistrations(api: ApiReader): AsyncGenerator<CheckFinding> {
  // Older members lack the route or the field, and have recorded nothing.
  const cluster = await api.getJson<{ readonly refusedRegistrations?: number }>('/muster/v1/cluster', 404)
  if (!cluster?.refusedRegistrations) return
  const details = await api.getJson<{ readonly refused: readonly RefusedRegistrationJson[] }>(
    '/muster/v1/refused-registrations',
    401,
  )
  if (details === undefined) {
    const summary = `${pluralize(cluster.refusedRegistrations, 'Consul registration')} refused`
    yield itemOf('', `A program may be running unlisted: ${summary}. Root and monitors see its name and address`)
    return
  }
  const newestFirst = details.refused.toSorted((one, other) => other.lastMs - one.lastMs)
  for (const [service, refusals] of Map.groupBy(newestFirst, ({ service }) => service)) {
    const subject = service === '' ? 'A service of unknown name' : `Service "${service}"`
    const count = refusals.reduce((sum, refusal) => sum + refusal.count, 0)
    const age = formatRoughDuration(api.nowMs - (refusals[0]?.lastMs ?? 0))
    const summary = `${pluralize(count, 'Consul registration')} refused, most recently ${age} ago`
    yield itemOf(service, `${subject} may be running unlisted: ${summary}, from ${callersOf(refusals)}`)
  }
}

function callersOf(refusals: readonly RefusedRegistrationJson[]): string {
  const callers = new Set(
    refusals.map(({ address, forwardedFor }) => (forwardedFor === null ? address : `${forwardedFor} via ${address}`)),
  )
  const more = callers.size > CALLERS_MAX ? ` and ${callers.size - CALLERS_MAX} more` : ''
  return [...callers].slice(0, CALLERS_MAX).join(', ') + more
}

function itemOf(name: string, problem: string): AttentionItem {
  return {
    topic: 'registration',
    name,
    severity: 'warning',
    text: `${problem}. If the program used a proxy, the proxy's log has the reason`,
    steps: [
      {
        text: 'Point the program at a proxy on its machine (docs/move-from-consul.md)',
        command: PROXY_COMMAND.split(' '),
      },
    ],
  }
}
