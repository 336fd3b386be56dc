/**
 * Discovers the initial members of a cluster through a discovery token: reads the registry, registers, and waits for the others.
 *
 * `token-registry.ts` sends the requests. `server/server.ts` decides what happens if the cluster is already full.
 */

import { setTimeout as wait } from 'node:timers/promises'
import type { Log } from '../../platform/logger.ts'
import type { InitialClusterMember } from '../config/config.ts'
import { parseCluster } from '../config/values.ts'
import { DiscoveryError } from './errors.ts'
import { type DiscoveryRegistry, type RegistryEntry, RegistryUnreachable, type RegistryView } from './token-registry.ts'

export interface TokenDiscoveryOptions {
  readonly registry: DiscoveryRegistry
  /** The discovery URL as the user gave it, for messages. */
  readonly url: string
  readonly log: Log
  /** Waits before the next try. Milliseconds. */
  readonly sleep?: (ms: number) => Promise<unknown>
}

/** This member, as it registers. */
export interface Registrant {
  readonly id: string
  readonly name: string
  readonly peerUrls: readonly string[]
}

/** The retry backoff doubles from the minimum up to the maximum. */
const BACK_OFF_MS_MIN = 2_000
const BACK_OFF_MS_MAX = 256_000
/** The delay after a poll that found nothing new. Some registries and proxies respond to a long poll immediately. */
const POLL_INTERVAL_MS = 1_000

/**
 * Registers this member and waits for the others, without a timeout.
 *
 * @returns the members of the new cluster, including this one.
 * @throws DiscoveryError with any code but MUSTER_DISCOVERY_SRV.
 */
export async function joinCluster(
  options: TokenDiscoveryOptions,
  self: Registrant,
): Promise<readonly InitialClusterMember[]> {
  const { registry, url } = options
  throwIfFull(await withRetry(options, () => registry.read()), self.id)
  const value = self.peerUrls.map((peerUrl) => `${self.name}=${peerUrl}`).join(',')
  let tries = 0
  const created = await withRetry(options, () => {
    tries += 1
    return registry.create(self.id, value)
  })
  // After a retry, an existing entry may come from our own attempt whose response was lost. On the first attempt it must come from an
  // earlier run of this member, whose votes may already count.
  if (!created && (tries === 1 || !(await withRetry(options, () => registry.read())).entries.some(isOurs))) {
    throw new DiscoveryError(
      'MUSTER_DISCOVERY_TAKEN',
      `member "${self.name}" has previously registered with discovery service token (${url}), and its data directory holds ` +
        'no cluster: check the data directory, or use a new token (discovery: found duplicate id)',
    )
  }
  return waitForAllMembers(options, self.id)

  function isOurs(entry: RegistryEntry): boolean {
    return entry.id === self.id && entry.value === value
  }
}

/** Waits for all members and returns them without registering, for a process that is not a member. Throws like `joinCluster`. */
export async function observeCluster(options: TokenDiscoveryOptions): Promise<readonly InitialClusterMember[]> {
  return waitForAllMembers(options, undefined)
}

/** Reads, and waits for changes, until there are as many entries as the cluster has members. */
async function waitForAllMembers(
  options: TokenDiscoveryOptions,
  id: string | undefined,
): Promise<readonly InitialClusterMember[]> {
  const { registry, log, sleep = wait } = options
  let knownCount = -1
  while (true) {
    const view = await withRetry(options, () => registry.read())
    if (id !== undefined) throwIfFull(view, id)
    if (view.entries.length >= view.size) return membersOf(view)
    if (view.entries.length === knownCount) await sleep(POLL_INTERVAL_MS)
    else {
      knownCount = view.entries.length
      log.info(
        { found: knownCount, wanted: view.size },
        'waiting for more members to register with the discovery token',
      )
    }
    await withRetry(options, () => registry.waitForChange(view.index))
  }
}

/** Only the first `size` entries form the cluster. */
function throwIfFull(view: RegistryView, id: string): void {
  const admitted = view.entries.slice(0, view.size)
  if (admitted.length < view.size || admitted.some((entry) => entry.id === id)) return
  const message = 'failed to join discovery cluster (discovery: cluster is full)'
  throw new DiscoveryError('MUSTER_DISCOVERY_FULL', message, membersOf(view))
}

function membersOf({ entries, size }: RegistryView): readonly InitialClusterMember[] {
  const members = entries.slice(0, size).flatMap(({ value }) => parseEntry(value))
  if (new Set(members.map(({ name }) => name)).size < size) throw unusableTokenError('discovery: found duplicate name')
  return members
}

function parseEntry(value: string): readonly InitialClusterMember[] {
  try {
    return parseCluster(value)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw unusableTokenError(`discovery: invalid URL: ${error.message}`)
  }
}

function unusableTokenError(reason: string): DiscoveryError {
  const message = `failed to join discovery cluster (${reason}): do not use the token again, make a new one`
  return new DiscoveryError('MUSTER_DISCOVERY_BAD_TOKEN', message)
}

/** Retries with exponential backoff until the registry responds. */
async function withRetry<T>(options: TokenDiscoveryOptions, attempt: () => Promise<T>): Promise<T> {
  const { log, url, sleep = wait } = options
  for (let waitMs = BACK_OFF_MS_MIN; ; waitMs = Math.min(2 * waitMs, BACK_OFF_MS_MAX)) {
    try {
      return await attempt()
    } catch (error) {
      if (!(error instanceof RegistryUnreachable)) throw error
      log.warn({ reason: error.message }, `cannot reach the discovery token ${url}: trying again in ${waitMs / 1000} s`)
      await sleep(waitMs)
    }
  }
}
