/** The requests of `muster status` to one URL: which member is there, whether it serves, and its health and metrics. */
import type { ClientsJson } from '../../../src/api.ts'
import { isStarting, type Status } from '../../../src/client/cluster/status.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'

export interface Serving {
  readonly kind: 'serving'
  readonly url: string
  readonly status: Status
}

export interface Starting {
  readonly kind: 'starting'
  readonly url: string
  /** Empty where it does not say. */
  readonly id: string
  readonly name: string
  readonly reason: string
}

export interface Failed {
  readonly kind: 'failed'
  readonly url: string
  readonly error: ClientError
}

export type Probe = Serving | Starting | Failed

/** The fields that we read of the 503 with which a starting member answers `/muster/v1/status`. */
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
    const starting = error instanceof ApiError && error.status >= 500 ? await startingAt(client, url, error) : undefined
    return starting ?? { kind: 'failed', url, error }
  }
}

async function startingAt(client: ClusterClient, url: string, error: ApiError): Promise<Starting | undefined> {
  const starting = (text: unknown, member: LoadingStatus['member'] = {}): Starting => ({
    kind: 'starting',
    url,
    id: String(member?.id ?? ''),
    name: String(member?.name ?? ''),
    reason: String(text).replace(/^this member does not serve yet: /, ''),
  })
  // At an advertised URL the client asks `/v2/members` first, and sends nothing else after this refusal.
  if (isStarting(error)) return starting(error.reason)
  const body = await getJson<LoadingStatus>(client, url, '/muster/v1/status', 503)
  if (body?.role !== 'loading') return undefined
  return starting(body.message ?? 'loading its data, or waiting for a majority', body.member)
}

/** What a serving member tells beside its status. */
export async function detailsOf(client: ClusterClient, { endpoint, dataBytes }: Status) {
  const [health, metrics = '', clients] = await Promise.all([
    getText(client, endpoint, '/health'),
    getText(client, endpoint, '/metrics'),
    getJson<ClientsJson>(client, endpoint, '/muster/v1/clients'),
  ])
  // A proxy forwards everything else, but answers `/metrics` about itself.
  const isProxy = /^etcd_proxy_requests_total/m.test(metrics)
  return {
    healthy: /"health":\s*"?true"?/.test(health ?? ''),
    memoryBytes: isProxy ? undefined : metric(metrics, 'process_resident_memory_bytes'),
    storageBytes: dataBytes ?? metric(metrics, 'etcd_mvcc_db_total_size_in_bytes'),
    tokensExpiring: metric(metrics, 'muster_tokens_expiring'),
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

function metric(text: string, name: string): number | undefined {
  const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]
  return value === undefined || value.toLowerCase() === 'nan' ? undefined : Number(value)
}
