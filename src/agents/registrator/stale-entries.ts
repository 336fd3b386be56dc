/**
 * Entries that an earlier registrator of this host left behind.
 *
 * Owns: telling them from those of others, and removing them. Layouts `registrator` and `json`; elsewhere the TTL does it.
 *
 * An entry is ours to remove when its id begins with our host name, nothing here registers it, and it is a registrator's: its
 * record names our host as its agent, or it has none, as those of the old registrator, which may never end by themselves. A name with
 * a slash is told from a service in another registrator's directory below ours by the record alone.
 */
import { META_NAME } from '../../catalog/layouts/services.ts'
import { parseAddress } from '../../catalog/names.ts'
import { parseRecord } from '../../catalog/record.ts'
import type { AgentLog } from '../log.ts'
import type { Agent } from '../register/agent.ts'
import type { KeyStore } from '../register/ports.ts'

/** Entries that are looked at; of more the rest is left to its TTL. */
const ENTRIES_MAX = 200_000

export interface StaleOptions {
  readonly store: KeyStore
  /** Directory of the services, clean. */
  readonly prefix: string
  readonly hostName: string
  readonly agent: Agent
  readonly log: AgentLog
}

interface Entry {
  value: string | undefined
  meta: string | undefined
}

/** Removes them; how many. @throws ClientError; the signal's reason. */
export async function removeStale(options: StaleOptions, signal: AbortSignal): Promise<number> {
  const { store, prefix, hostName, agent, log } = options
  const root = prefix === '/' ? '' : prefix
  /** By the directory of the service and the id. */
  const services = new Map<string, Map<string, Entry>>()
  // Addresses before records: a sidecar that registers meanwhile writes its record first, so an address has one when we look.
  for (const [path, value] of await store.list(prefix, ENTRIES_MAX, signal)) {
    const at = path.lastIndexOf('/')
    const [directory, id] = [path.slice(0, at), path.slice(at + 1)]
    if (value === undefined || directory.length <= root.length || !id.startsWith(`${hostName}:`)) continue
    services.set(directory, (services.get(directory) ?? new Map()).set(id, { value, meta: undefined }))
  }
  for (const [directory, entries] of services) {
    // What has a record alone has a TTL, too; it is taken along where there is more to look at.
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
      if (agent.has(`${service}/${id}`) || !isRegistrators(service, id, entry, hostName)) continue
      if (entry.value !== undefined) await store.removeIf(path, entry.value, signal)
      if (entry.meta !== undefined) await store.removeIf(`${directory}/${META_NAME}/${id}`, entry.meta, signal)
      log.info({ service, id }, 'removed a stale entry')
      removed++
    }
  }
  return removed
}

function isRegistrators(service: string, id: string, { value, meta }: Entry, hostName: string): boolean {
  const record = parseRecord(service, id, meta ?? value ?? '')
  const isNested = service.includes('/')
  if (record === undefined) return !isNested && value !== undefined && parseAddress(value) !== undefined
  return record.agent === hostName && (!isNested || nameIn(meta ?? value ?? '') === service)
}

/** The name that a record has, which is that of its key below the directory for which it was written. */
function nameIn(record: string): unknown {
  return (JSON.parse(record) as { readonly name?: unknown }).name
}
