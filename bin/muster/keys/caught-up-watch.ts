/** A watch for a consumer that cannot read the keys again, such as a script that gets one change at a time. */
import type { MusterClient } from '../../../src/client/client.ts'
import { ClientError } from '../../../src/client/errors.ts'
import { isNotFoundError } from '../../../src/client/keys/keys.ts'
import { isRemoval } from '../../../src/client/keys/newest-change.ts'
import type { EventJson, NodeJson } from '../../../src/client/keys/node.ts'
import type { Position } from '../../../src/client/watch/history.ts'
import type { WatchOptions } from '../../../src/client/watch/watch.ts'
import { backoffMs, pause } from '../../../src/platform/backoff.ts'
import { say } from '../cli/exit.ts'

const RETRY_MS_MIN = 100
const RETRY_MS_MAX = 5_000

/** The `modifiedIndex` of each key that the consumer knows. The watched directory bounds them. */
type Known = Map<string, number>

interface Reading extends Position {
  readonly nodes: readonly NodeJson[]
}

/** Every change, in order. In the place of changes that were lost come those that lead from the known keys to the present ones. */
export async function* changesOf(
  client: MusterClient,
  key: string,
  { afterIndex = 0, recursive = false }: { readonly afterIndex?: number; readonly recursive?: boolean },
): AsyncGenerator<EventJson> {
  let reading = await read(client, key, { recursive, quorum: false })
  // An index that the user names may lie in the future. One that was read cannot, so the watch notices a store that went back.
  let start: WatchOptions = afterIndex > 0 ? { from: afterIndex + 1 } : { after: reading }
  let known = knownOf(reading.nodes.filter(({ modifiedIndex = 0 }) => afterIndex <= 0 || modifiedIndex <= afterIndex))
  while (!client.closed.aborted) {
    for await (const seen of client.watch(key, { ...start, recursive })) {
      if (seen.kind === 'resync') break
      yield* apply(known, seen.event)
    }
    say('resync: changes were lost, so the command runs for each key that differs now')
    reading = await read(client, key, { recursive, quorum: true })
    yield* difference(known, reading)
    known = knownOf(reading.nodes)
    start = { after: reading }
  }
}

/** Tries until a member answers. */
async function read(
  client: MusterClient,
  key: string,
  how: { readonly recursive: boolean; readonly quorum: boolean },
): Promise<Reading> {
  for (let failures = 1; ; failures += 1) {
    try {
      const { node, index, clusterId } = await client.get(key, how)
      return { nodes: node.dir === true && !how.recursive ? [] : keysIn(node), index, clusterId }
    } catch (error) {
      if (isNotFoundError(error)) return { nodes: [], index: error.index, clusterId: '' }
      if (!(error instanceof ClientError) || !error.retriable) throw error
      await pause(backoffMs(failures, RETRY_MS_MAX, RETRY_MS_MIN), client.closed)
    }
  }
}

/** Yields the event. The removal of a directory is one event, so one follows for each key that went with it. */
function* apply(known: Known, event: EventJson): Generator<EventJson> {
  const { action, node } = event
  const { key = '', modifiedIndex = 0 } = node
  if (isRemoval(event) || node.dir === true) known.delete(key)
  else known.set(key, modifiedIndex)
  yield event
  if (!isRemoval(event) || node.dir !== true) return
  for (const below of known.keys()) {
    if (!below.startsWith(`${key}/`)) continue
    known.delete(below)
    yield { action, node: { key: below, modifiedIndex } }
  }
}

/** A `delete` for each key that is gone, then a `set` for each that differs, oldest first. */
function* difference(known: Known, { nodes, index }: Reading): Generator<EventJson> {
  const present = knownOf(nodes)
  for (const key of known.keys()) if (!present.has(key)) yield { action: 'delete', node: { key, modifiedIndex: index } }
  for (const node of nodes.toSorted((a, b) => (a.modifiedIndex ?? 0) - (b.modifiedIndex ?? 0)))
    if (known.get(node.key ?? '') !== node.modifiedIndex) yield { action: 'set', node }
}

function keysIn(node: NodeJson): readonly NodeJson[] {
  return node.dir === true ? (node.nodes ?? []).flatMap(keysIn) : [node]
}

function knownOf(nodes: readonly NodeJson[]): Known {
  return new Map(nodes.map(({ key = '', modifiedIndex = 0 }) => [key, modifiedIndex]))
}
