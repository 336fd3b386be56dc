/** The requests that `muster status` sends to one URL, to find the member's identity, whether it is serving, and its health and metrics. */

import type { ClientsJson } from '../../../src/api.ts'
import { parseMetric } from '../../../src/attention/metric-samples.ts'
import { isStarting, type Status } from '../../../src/client/cluster/status.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'

export interface ServingProbe {
  readonly kind: 'serving'
  readonly url: string
  readonly status: Status
}

export interface StartingProbe {
  readonly kind: 'starting'
  readonly url: string
  /** Empty if the member does not report it. */
  readonly id: string
  readonly name: string
  readonly reason: string
}

export interface FailedProbe {
  readonly kind: 'failed'
  readonly url: string
  readonly error: ClientError
}

export type Probe = ServingProbe | StartingProbe | FailedProbe

/** The fields that we read from the 503 response of a starting member to `/muster/v1/status`. */
interface LoadingStatus {
  readonly role?: unknown
  readonly member?: { readonly id?: unknown; readonly name?: unknown }
  readonly message?: unknown
}

export async function probe(client: ClusterClient, url: string): Promise<Probe> {
  try {
    return { kind: 'serving', url, status: await client.status({ endpoint: url }) }
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    const starting =
      error instanceof ApiError && error.status >= 500 ? await probeStarting(client, url, error) : undefined
    return starting ?? { kind: 'failed', url, error }
  }
}

async function probeStarting(client: ClusterClient, url: string, error: ApiError): Promise<StartingProbe | undefined> {
  const starting = (text: unknown, member: LoadingStatus['member'] = {}): StartingProbe => ({
    kind: 'starting',
    url,
    id: String(member?.id ?? ''),
    name: String(member?.name ?? ''),
    reason: String(text).replace(/^this member does not serve yet: /, ''),
  })
  // At an advertised URL the client requests `/v2/members` first, and sends nothing else after this error.
  if (isStarting(error)) return starting(error.reason)
  const body = await getJson<LoadingStatus>(client, url, '/muster/v1/status', 503)
  if (body?.role !== 'loading') return undefined
  return starting(body.message ?? 'loading its data, or waiting for a majority', body.member)
}

/** Fetches the health, metrics and clients of a serving member. */
export async function fetchDetails(client: ClusterClient, { endpoint, dataBytes }: Status) {
  const [health, metrics = '', clients] = await Promise.all([
    getText(client, endpoint, '/health'),
    getText(client, endpoint, '/metrics'),
    getJson<ClientsJson>(client, endpoint, '/muster/v1/clients'),
  ])
  // A proxy forwards all other requests, but its `/metrics` describe the proxy itself.
  const isProxy = /^etcd_proxy_requests_total/m.test(metrics)
  return {
    healthy: /"health":\s*"?true"?/.test(health ?? ''),
    memoryBytes: isProxy ? undefined : gaugeOf(metrics, 'process_resident_memory_bytes'),
    storageBytes: dataBytes ?? gaugeOf(metrics, 'etcd_mvcc_db_total_size_in_bytes'),
    tokensExpiring: gaugeOf(metrics, 'muster_tokens_expiring'),
    clients,
  }
}

/** Undefined if the request fails, has another status, or returns no JSON. The shape is not checked. */
export async function getJson<T>(
  client: ClusterClient,
  endpoint: string,
  target: string,
  status = 200,
): Promise<T | undefined> {
  const text = await getText(client, endpoint, target, status)
  try {
    return JSON.parse(text ?? '') ?? undefined
  } catch {
    return undefined
  }
}

async function getText(
  client: ClusterClient,
  endpoint: string,
  target: string,
  status = 200,
): Promise<string | undefined> {
  try {
    const response = await client.request('GET', target, { endpoint })
    return response.status === status ? response.text : undefined
  } catch (error) {
    if (error instanceof ClientError) return undefined
    throw error
  }
}

function gaugeOf(text: string, name: string): number | undefined {
  const value = parseMetric(text, name)[0]?.value
  return Number.isNaN(value) ? undefined : value
}
