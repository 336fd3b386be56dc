/**
 * Finds the newest configuration change below a path in the history.
 *
 * It skips what running programs write there: keys with a TTL, keys in a directory with a TTL, and the directories created for them.
 */

import { isWithin, selfAndAncestors } from '../../document/node.ts'
import { ApiError } from '../errors.ts'
import { eventIndexOf } from '../watch/watch.ts'
import type { Keys } from './keys.ts'
import type { ChangeJson } from './node.ts'

/** The size of later pages. The first has only one event, because a page that cannot be filled makes the member scan its whole history. */
const PAGE_EVENTS_MAX = 1000

export interface ChangeSearch {
  /** Only changes with a lower store index are searched. */
  readonly before?: number | undefined
  /** Paths whose changes are ignored. */
  readonly except?: readonly string[]
  readonly signal?: AbortSignal
}

/** @throws ClientError */
export async function newestChange(
  client: Keys,
  path: string,
  search: ChangeSearch = {},
): Promise<ChangeJson | undefined> {
  const { except = [], signal } = search
  const hasTtlByDirectory = new Map<string, boolean>([['/', false]])
  const isInDirectoryWithTtl = async (key: string): Promise<boolean> => {
    for (const directory of selfAndAncestors(key).slice(1)) {
      if (!isWithin(path, directory)) break
      if (!hasTtlByDirectory.has(directory)) hasTtlByDirectory.set(directory, await hasTtl(client, directory, signal))
      if (hasTtlByDirectory.get(directory) === true) return true
    }
    return false
  }
  for (let { before } = search, limit = 1, more = true; more; limit = PAGE_EVENTS_MAX) {
    const page = await client.history(path, { before, limit, quorum: true, signal })
    for (const event of page.events) {
      const { key = '/', dir } = event.node
      before = eventIndexOf(event)
      if (dir === true && event.prevNode?.expiration !== undefined) hasTtlByDirectory.set(key, true)
      if (isConfigChange(event) && !except.some((one) => isWithin(one, key)) && !(await isInDirectoryWithTtl(key)))
        return event
    }
    more = page.more
  }
  return undefined
}

export function isRemoval({ action }: ChangeJson): boolean {
  return action === 'delete' || action === 'compareAndDelete' || action === 'expire'
}

function isConfigChange(event: ChangeJson): boolean {
  const { node, prevNode, transaction } = event
  if (isRemoval(event)) return event.action !== 'expire' && prevNode?.expiration === undefined
  if (node.expiration !== undefined) return false
  if (transaction !== undefined) return true
  return node.dir !== true && (node.value !== prevNode?.value || prevNode?.expiration !== undefined)
}

async function hasTtl(client: Keys, directory: string, signal: AbortSignal | undefined): Promise<boolean> {
  try {
    return (await client.peek(`${directory}/`, { signal }))?.ttlSeconds !== undefined
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) return false
    throw error
  }
}
