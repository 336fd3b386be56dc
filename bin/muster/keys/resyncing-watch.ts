/** A watch for a consumer that cannot reread the keys itself, such as a script that receives one change at a time. */
import type { MusterClient } from '../../../src/client/client.ts'
import { ClientError } from '../../../src/client/errors.ts'
import { isNotFoundError } from '../../../src/client/keys/keys.ts'
import { isRemoval } from '../../../src/client/keys/newest-change.ts'
import type { EventJson, NodeJson } from '../../../src/client/keys/node.ts'
import type { Position } from '../../../src/client/watch/history.ts'
import type { WatchOptions } from '../../../src/client/watch/watch.ts'
import { backoffMs, pause } from '../../../src/platform/backoff.ts'
import { printNotice } from '../cli/exit.ts'

const RETRY_MS_MIN = 100
const RETRY_MS_MAX = 5_000

/** The `modifiedIndex` of each key that the consumer has seen. Its size is bounded by that of the watched directory. */
type KnownKeys = Map<string, number>

interface KeyListing extends Position {
  readonly nodes: readonly NodeJson[]
}

/** Yields every change in order. If changes were lost, it yields synthetic events that lead from the known keys to the current ones. */
export async function* watchWithResync(
  client: MusterClient,
  key: string,
  { afterIndex = 0, recursive = false }: { readonly afterIndex?: number; readonly recursive?: boolean },
): AsyncGenerator<EventJson> {
  let listing = await readKeys(client, key, { recursive, quorum: false })
  // An index from the user may lie in the future, so it is passed as `from`. The listing's index cannot, so it is passed as `after`, with
  // which the watch detects a store whose index went backwards.
  let start: WatchOptions = afterIndex > 0 ? { from: afterIndex + 1 } : { after: listing }
  let known = indexesByKey(
    listing.nodes.filter(({ modifiedIndex = 0 }) => afterIndex <= 0 || modifiedIndex <= afterIndex),
  )
  while (!client.closed.aborted) {
    for await (const item of client.watch(key, { ...start, recursive })) {
      if (item.kind === 'resync') break
      yield* trackEvent(known, item.event)
    }
    printNotice('resync: changes were lost, so the command runs for each key that differs now')
    listing = await readKeys(client, key, { recursive, quorum: true })
    yield* diffEvents(known, listing)
    known = indexesByKey(listing.nodes)
    start = { after: listing }
  }
}

/** Retries until a member responds. */
async function readKeys(
  client: MusterClient,
  key: string,
  options: { readonly recursive: boolean; readonly quorum: boolean },
): Promise<KeyListing> {
  for (let failures = 1; ; failures += 1) {
    try {
      const { node, index, clusterId } = await client.get(key, options)
      return { nodes: node.dir === true && !options.recursive ? [] : keysIn(node), index, clusterId }
    } catch (error) {
      if (isNotFoundError(error)) return { nodes: [], index: error.index, clusterId: '' }
      if (!(error instanceof ClientError) || !error.retriable) throw error
      await pause(backoffMs(failures, RETRY_MS_MAX, RETRY_MS_MIN), client.closed)
    }
  }
}

/**
 * Updates `known` and yields the event. The removal of a directory is a single event, so an extra event follows for each key that was in
 * it.
 */
function* trackEvent(known: KnownKeys, event: EventJson): Generator<EventJson> {
  const { action, node } = event
  const { key = '', modifiedIndex = 0 } = node
  if (isRemoval(event) || node.dir === true) known.delete(key)
  else known.set(key, modifiedIndex)
  yield event
  if (!isRemoval(event) || node.dir !== true) return
  for (const childKey of known.keys()) {
    if (!childKey.startsWith(`${key}/`)) continue
    known.delete(childKey)
    yield { action, node: { key: childKey, modifiedIndex } }
  }
}

/** Yields a `delete` for each key that is gone, then a `set` for each key that differs, oldest first. */
function* diffEvents(known: KnownKeys, { nodes, index }: KeyListing): Generator<EventJson> {
  const present = indexesByKey(nodes)
  for (const key of known.keys()) if (!present.has(key)) yield { action: 'delete', node: { key, modifiedIndex: index } }
  for (const node of nodes.toSorted((a, b) => (a.modifiedIndex ?? 0) - (b.modifiedIndex ?? 0)))
    if (known.get(node.key ?? '') !== node.modifiedIndex) yield { action: 'set', node }
}

function keysIn(node: NodeJson): readonly NodeJson[] {
  return node.dir === true ? (node.nodes ?? []).flatMap(keysIn) : [node]
}

function indexesByKey(nodes: readonly NodeJson[]): KnownKeys {
  return new Map(nodes.map(({ key = '', modifiedIndex = 0 }) => [key, modifiedIndex]))
}
