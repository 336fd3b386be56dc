/**
 * Benchmarks that replay recorded requests at full speed. Defines each benchmark's requests and how its responses are verified.
 *
 * Parsing every response would take CPU away from the servers, so a sample is verified before and after the load. Under load, only the
 * status of each response is checked, and the mean response size must match that of the verified ones.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { RawConnection } from '../clients/connection.ts'
import { RECORDINGS, type RequestKind, type RequestValues, requestOf } from '../clients/requests.ts'
import { cpuMicros } from '../cpu.ts'
import { runReplay } from '../load.ts'
import { randomValue } from '../requests.ts'
import type { Deployment, DeploymentContext, MetricValues } from '../row.ts'
import { INSTANCES_PER_SERVICE, KEYS, randomTtl, SERVICES, VALUE_BYTES } from './services.ts'

export const CONNECTIONS = 64
/** How many of each client's requests are verified. It is even, because GETs and listings alternate in the mixed benchmark. */
const CHECKED_PER_CLIENT = 20
/** The allowed deviation of the mean response size. It is less than the size of one instance in a listing. */
const SIZE_TOLERANCE = 0.04
/**
 * Time for the connections to open before the load starts, since real clients keep their connections open. Otherwise p99 would reflect the
 * first requests, and Consul would spend a second of the measurement on handshakes.
 */
const CONNECT_MS = { plain: 1000, tls: 2000 } as const

interface CheckedRequest {
  readonly request: string
  isCorrect(body: string): boolean
}

interface ResponseNode {
  readonly key: string
  readonly value?: string
  readonly ttl?: number
  readonly nodes?: readonly ResponseNode[]
}

export function listServices(context: DeploymentContext): Promise<MetricValues> {
  return replay(context, [shuffled(SERVICES).map((name) => listRequest(context.deployment, 'fetch', name))])
}

export function getInstances(context: DeploymentContext): Promise<MetricValues> {
  return replay(context, [shuffled(KEYS).map((key) => getRequest(context.deployment, 'fetch', key))])
}

/** Adds an Origin header, which makes the request bypass the fast path and go through fastify. */
export function getThroughRouter(context: DeploymentContext): Promise<MetricValues> {
  const { deployment } = context
  const checkedRequests = shuffled(KEYS)
    .map((key) => getRequest(deployment, 'fetch', key))
    .map((one) => ({ ...one, request: one.request.replace('\r\n\r\n', `\r\norigin: ${deployment.url}\r\n\r\n`) }))
  return replay(context, [checkedRequests])
}

export function replayReadsOfAllClients(context: DeploymentContext): Promise<MetricValues> {
  const { deployment } = context
  const clients = new Set(RECORDINGS.filter(({ kind }) => kind === 'list').map(({ client }) => client))
  const requestsFor = (client: string): readonly CheckedRequest[] =>
    shuffled(KEYS).flatMap((key, at) => [
      getRequest(deployment, client, key),
      listRequest(deployment, client, SERVICES[at % SERVICES.length] as string),
    ])
  return replay(context, [...clients].map(requestsFor))
}

export function putInstances(context: DeploymentContext): Promise<MetricValues> {
  // Each key appears twice with different values, so that no write repeats the key's current value.
  const checkedRequests = shuffled([...KEYS, ...KEYS]).map((key): CheckedRequest => {
    const value = randomValue(VALUE_BYTES)
    return {
      request: requestTo(context.deployment, 'fetch', 'put', { path: `/v2/keys${key}`, value, ttl: randomTtl() }),
      isCorrect: (body) => isInstance(nodeOf(body)) && nodeOf(body).value === value,
    }
  })
  return replay(context, [checkedRequests], context.workload.clusterWarmUpSeconds)
}

export function queryHealth(context: DeploymentContext): Promise<MetricValues> {
  const requestFor = (name: string): CheckedRequest => ({
    request: requestTo(context.deployment, 'curl', 'health', { path: `/v1/health/service/${name}` }),
    isCorrect(body) {
      const entries: readonly { Service: { Service: string } }[] = JSON.parse(body)
      return entries.length === INSTANCES_PER_SERVICE && entries.every(({ Service }) => Service.Service === name)
    },
  })
  return replay(context, [shuffled(SERVICES).map(requestFor)])
}

/** Returns the request as one string. All requests of these benchmarks were recorded as a single packet. */
export function requestTo(
  { url, login }: Deployment,
  client: string,
  kind: RequestKind,
  values: Omit<RequestValues, 'host'>,
): string {
  return requestOf(client, kind, { host: new URL(url).host, login, ...values }).join('')
}

function getRequest(deployment: Deployment, client: string, key: string): CheckedRequest {
  return {
    request: requestTo(deployment, client, 'get', { path: `/v2/keys${key}` }),
    isCorrect: (body) => isInstance(nodeOf(body)) && nodeOf(body).key === key,
  }
}

function listRequest(deployment: Deployment, client: string, name: string): CheckedRequest {
  return {
    request: requestTo(deployment, client, 'list', { path: `/v2/keys/services/${name}` }),
    isCorrect(body) {
      const { key, nodes = [] } = nodeOf(body)
      return key === `/services/${name}` && nodes.length === INSTANCES_PER_SERVICE && nodes.every(isInstance)
    },
  }
}

function nodeOf(body: string): ResponseNode {
  return JSON.parse(body).node
}

function isInstance({ value, ttl = 0 }: ResponseNode): boolean {
  return value?.length === VALUE_BYTES && ttl > 0
}

function shuffled(names: readonly string[]): readonly string[] {
  const ranked = names.map((name) => ({ name, rank: Math.random() }))
  return ranked.sort((a, b) => a.rank - b.rank).map(({ name }) => name)
}

/** @param groups The requests of each client. @param extraWarmUpSeconds Extra warm-up time, which the write path needs. */
async function replay(
  { deployment, workspace, workload, onWarmedUp }: DeploymentContext,
  groups: readonly (readonly CheckedRequest[])[],
  extraWarmUpSeconds = 0,
): Promise<MetricValues> {
  const requests = groups.map((group) => group.map(({ request }) => request))
  const load = (seconds: number, afterMs = 0) =>
    runReplay(
      workspace,
      { url: deployment.url, connections: CONNECTIONS, seconds, fromMs: Date.now() + afterMs },
      requests,
    )
  await verifyResponses(deployment, groups)
  await load(extraWarmUpSeconds + workload.warmUpSeconds)
  const connectMs = deployment.url.startsWith('https:') ? CONNECT_MS.tls : CONNECT_MS.plain
  const [before, { operations, seconds, p99Ms, errors, bytes }] = await Promise.all([
    sleep(connectMs)
      .then(onWarmedUp)
      .then(() => cpuMicros(deployment.pids)),
    load(workload.seconds, connectMs),
  ])
  const cpu = cpuMicros(deployment.pids) - before
  if (operations === 0) throw new Error('no request was answered in time')
  if (errors > 0) throw new Error(`${errors} of ${operations} requests failed`)
  const size = bytes / operations
  const expectedSize = await verifyResponses(deployment, groups)
  // When the load ends, each connection may have one response that is not counted.
  if (Math.abs(size / expectedSize - 1) > SIZE_TOLERANCE + CONNECTIONS / operations) {
    throw new Error(`answers under load had ${size.toFixed(0)} bytes, and right ones have ${expectedSize.toFixed(0)}`)
  }
  return { rate: operations / seconds, p99Ms, cpuMicros: cpu / operations, answerBytes: size }
}

/** @returns The mean size of the responses. @throws Error if a response is incorrect. */
async function verifyResponses({ url }: Deployment, groups: readonly (readonly CheckedRequest[])[]): Promise<number> {
  let sum = 0
  for (const group of groups) {
    using connection = new RawConnection(url)
    for (const { request, isCorrect } of group.slice(0, CHECKED_PER_CLIENT)) {
      const { status, body, bytes } = await connection.send(request)
      if (status !== 200 || !isCorrect(body)) {
        throw new Error(`a wrong answer to ${request.split('\r\n')[0]}: ${status} ${body.slice(0, 200)}`)
      }
      sum += bytes
    }
  }
  return sum / (groups.length * CHECKED_PER_CLIENT)
}
