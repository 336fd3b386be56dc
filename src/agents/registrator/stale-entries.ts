/**
 * Removes entries that an earlier registrator on this host left behind, in the layouts `registrator` and `json`. Other layouts rely on
 * their TTL.
 *
 * An entry is stale if its id starts with our host name, this agent does not register it, and a registrator wrote it. That is the case if
 * its record has our host as `agent`, or if it has no record, like the original Registrator's entries, which may never expire. Only the
 * record distinguishes a service name with a slash from a service of another registrator whose prefix is below ours.
 */
import { META_NAME } from '../../catalog/layouts/services.ts'
import { parseAddress } from '../../catalog/names.ts'
import { parseRecord } from '../../catalog/record.ts'
import type { AgentLog } from '../log.ts'
import type { Agent } from '../register/agent.ts'
import type { KeyStore } from '../register/ports.ts'

/** The most entries read from one listing. Any others are left to their TTL. */
const ENTRIES_MAX = 200_000

export interface StaleCleanupOptions {
  readonly store: KeyStore
  /** The normalized path of the services directory. */
  readonly prefix: string
  readonly hostName: string
  readonly agent: Agent
  readonly log: AgentLog
}

interface StoredInstance {
  value: string | undefined
  meta: string | undefined
}

/** Removes the stale entries and returns their number. @throws ClientError; the signal's reason. */
export async function removeStale(options: StaleCleanupOptions, signal: AbortSignal): Promise<number> {
  const { store, prefix, hostName, agent, log } = options
  const root = prefix === '/' ? '' : prefix
  /** Entries by service directory and instance id. */
  const services = new Map<string, Map<string, StoredInstance>>()
  // Read addresses before records. A `muster register` agent that registers meanwhile writes its record first, so we never see its address
  // without it.
  for (const [path, value] of await store.list(prefix, ENTRIES_MAX, signal)) {
    const at = path.lastIndexOf('/')
    const directory = path.slice(0, at)
    const id = path.slice(at + 1)
    if (value === undefined || directory.length <= root.length || !id.startsWith(`${hostName}:`)) continue
    services.set(directory, (services.get(directory) ?? new Map()).set(id, { value, meta: undefined }))
  }
  for (const [directory, entries] of services) {
    // A record without an address has a TTL, so such records are searched only in directories that also have an address of this host.
    for (const [path, meta] of await store.list(`${directory}/${META_NAME}`, ENTRIES_MAX, signal)) {
      const id = path.slice(path.lastIndexOf('/') + 1)
      if (id.startsWith(`${hostName}:`) && meta !== undefined) entries.set(id, { value: entries.get(id)?.value, meta })
    }
  }
  let removed = 0
  for (const [directory, entries] of services) {
    const service = directory.slice(root.length + 1)
    for (const [id, entry] of entries) {
      const path = `${directory}/${id}`
      if (agent.has(`${service}/${id}`) || !isFromOurRegistrator(service, id, entry, hostName)) continue
      if (entry.value !== undefined) await store.removeIfValue(path, entry.value, signal)
      if (entry.meta !== undefined) await store.removeIfValue(`${directory}/${META_NAME}/${id}`, entry.meta, signal)
      log.info({ service, id }, 'removed a stale entry')
      removed++
    }
  }
  return removed
}

function isFromOurRegistrator(service: string, id: string, { value, meta }: StoredInstance, hostName: string): boolean {
  const record = parseRecord(service, id, meta ?? value ?? '')
  const isNested = service.includes('/')
  if (record === undefined) return !isNested && value !== undefined && parseAddress(value) !== undefined
  return record.agent === hostName && (!isNested || nameIn(meta ?? value ?? '') === service)
}

/** The `name` field of a record: the service's path relative to the prefix of the registrator that wrote it. */
function nameIn(record: string): unknown {
  return (JSON.parse(record) as { readonly name?: unknown }).name
}
