/**
 * Recorded requests at full speed: which ones each row sends, and what a right answer is.
 *
 * Reading every answer would take the cores from the servers. So some are read before and after the load. Under load, the status of each
 * counts, and their mean size must be that of the right ones.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { Connection } from '../clients/connection.ts'
import { type Filling, type Kind, RECORDINGS, requestOf } from '../clients/requests.ts'
import { cpuMicros } from '../cpu.ts'
import { runReplay } from '../load.ts'
import { fillerOf } from '../requests.ts'
import type { Site, SiteContext, Values } from '../row.ts'
import { KEYS, PER_SERVICE, SERVICES, someTtl, VALUE_BYTES } from './services.ts'

export const CONNECTIONS = 64
/** Of each client's requests. It is even, since GETs and listings take turns where they are mixed. */
const CHECKED = 20
/** Less than one instance of a listing. */
const SIZE_TOLERANCE = 0.04
/**
 * For the connections to open before the load begins, as those of real clients have long been. Otherwise p99 would be that of their first
 * requests, and Consul would spend a second of its time on handshakes.
 */
const OPEN_MS = { plain: 1000, tls: 2000 } as const

interface Exchange {
  readonly request: string
  isRight(body: string): boolean
}

interface KeyNode {
  readonly key: string
  readonly value?: string
  readonly ttl?: number
  readonly nodes?: readonly KeyNode[]
}

export function listServices(context: SiteContext): Promise<Values> {
  return replay(context, [shuffled(SERVICES).map((name) => listing(context.site, 'fetch', name))])
}

export function getInstances(context: SiteContext): Promise<Values> {
  return replay(context, [shuffled(KEYS).map((key) => reading(context.site, 'fetch', key))])
}

/** The fast path leaves a request with an `StateOrigin` to fastify. */
export function getRouted(context: SiteContext): Promise<Values> {
  const { site } = context
  const exchanges = shuffled(KEYS)
    .map((key) => reading(site, 'fetch', key))
    .map((one) => ({ ...one, request: one.request.replace('\r\n\r\n', `\r\norigin: ${site.url}\r\n\r\n`) }))
  return replay(context, [exchanges])
}

export function readAsAll(context: SiteContext): Promise<Values> {
  const { site } = context
  const clients = new Set(RECORDINGS.filter(({ kind }) => kind === 'list').map(({ client }) => client))
  const exchangesOf = (client: string): readonly Exchange[] =>
    shuffled(KEYS).flatMap((key, at) => [
      reading(site, client, key),
      listing(site, client, SERVICES[at % SERVICES.length] as string),
    ])
  return replay(context, [...clients].map(exchangesOf))
}

export function putInstances(context: SiteContext): Promise<Values> {
  // Each key comes twice, so that a write does not bring the value that it has.
  const exchanges = shuffled([...KEYS, ...KEYS]).map((key): Exchange => {
    const value = fillerOf(VALUE_BYTES)
    return {
      request: requestTo(context.site, 'fetch', 'put', { path: `/v2/keys${key}`, value, ttl: someTtl() }),
      isRight: (body) => isInstance(nodeOf(body)) && nodeOf(body).value === value,
    }
  })
  return replay(context, [exchanges], context.effort.settleSeconds)
}

export function askHealth(context: SiteContext): Promise<Values> {
  const exchangeOf = (name: string): Exchange => ({
    request: requestTo(context.site, 'curl', 'health', { path: `/v1/health/service/${name}` }),
    isRight(body) {
      const entries: readonly { Service: { Service: string } }[] = JSON.parse(body)
      return entries.length === PER_SERVICE && entries.every(({ Service }) => Service.Service === name)
    },
  })
  return replay(context, [shuffled(SERVICES).map(exchangeOf)])
}

/** In one piece, as all requests of these rows were recorded. */
export function requestTo({ url, login }: Site, client: string, kind: Kind, filling: Omit<Filling, 'host'>): string {
  return requestOf(client, kind, { host: new URL(url).host, login, ...filling }).join('')
}

function reading(site: Site, client: string, key: string): Exchange {
  return {
    request: requestTo(site, client, 'get', { path: `/v2/keys${key}` }),
    isRight: (body) => isInstance(nodeOf(body)) && nodeOf(body).key === key,
  }
}

function listing(site: Site, client: string, name: string): Exchange {
  return {
    request: requestTo(site, client, 'list', { path: `/v2/keys/services/${name}` }),
    isRight(body) {
      const { key, nodes = [] } = nodeOf(body)
      return key === `/services/${name}` && nodes.length === PER_SERVICE && nodes.every(isInstance)
    },
  }
}

function nodeOf(body: string): KeyNode {
  return JSON.parse(body).node
}

function isInstance({ value, ttl = 0 }: KeyNode): boolean {
  return value?.length === VALUE_BYTES && ttl > 0
}

function shuffled(names: readonly string[]): readonly string[] {
  const ranked = names.map((name) => ({ name, rank: Math.random() }))
  return ranked.sort((a, b) => a.rank - b.rank).map(({ name }) => name)
}

/** @param groups The exchanges of each client. @param settleSeconds Of further warm-up, which the write path needs. */
async function replay(
  { site, workspace, effort, onWarm }: SiteContext,
  groups: readonly (readonly Exchange[])[],
  settleSeconds = 0,
): Promise<Values> {
  const requests = groups.map((group) => group.map(({ request }) => request))
  const load = (seconds: number, afterMs = 0) =>
    runReplay(workspace, { url: site.url, connections: CONNECTIONS, seconds, fromMs: Date.now() + afterMs }, requests)
  await check(site, groups)
  await load(settleSeconds + effort.warmUpSeconds)
  const openMs = site.url.startsWith('https:') ? OPEN_MS.tls : OPEN_MS.plain
  const [before, { operations, seconds, p99Ms, errors, bytes }] = await Promise.all([
    sleep(openMs)
      .then(onWarm)
      .then(() => cpuMicros(site.pids)),
    load(effort.seconds, openMs),
  ])
  const cpu = cpuMicros(site.pids) - before
  if (operations === 0) throw new Error('no request was answered in time')
  if (errors > 0) throw new Error(`${errors} of ${operations} requests failed`)
  const [size, rightSize] = [bytes / operations, await check(site, groups)]
  // When the load ends, each connection may have one answer that is not counted.
  if (Math.abs(size / rightSize - 1) > SIZE_TOLERANCE + CONNECTIONS / operations) {
    throw new Error(`answers under load had ${size.toFixed(0)} bytes, and right ones have ${rightSize.toFixed(0)}`)
  }
  return { rate: operations / seconds, p99Ms, cpuMicros: cpu / operations, answerBytes: size }
}

/** @returns the mean size of the answers. @throws Error when one is wrong. */
async function check({ url }: Site, groups: readonly (readonly Exchange[])[]): Promise<number> {
  let sum = 0
  for (const group of groups) {
    using connection = new Connection(url)
    for (const { request, isRight } of group.slice(0, CHECKED)) {
      const { status, body, bytes } = await connection.send(request)
      if (status !== 200 || !isRight(body)) {
        throw new Error(`a wrong answer to ${request.split('\r\n')[0]}: ${status} ${body.slice(0, 200)}`)
      }
      sum += bytes
    }
  }
  return sum / (groups.length * CHECKED)
}
