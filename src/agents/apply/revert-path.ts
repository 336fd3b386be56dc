/**
 * Checks whether the path given to `muster revert` identifies the change to revert.
 *
 * A user who gives a path means the most recent change there. If an older change would be reverted instead, the user must give an index.
 */

import { isForbidden } from '../../client/errors.ts'
import { readStoredDocument, type StoredDocument } from '../../client/keys/document.ts'
import type { Keys } from '../../client/keys/keys.ts'
import type { ChangeJson } from '../../client/keys/node.ts'
import { pastEvents } from '../../client/keys/past-events.ts'
import { eventIndexOf } from '../../client/watch/watch.ts'
import { isWithin, parentOf } from '../../document/node.ts'
import { decodeShape, isShapeKey, retypedPaths, shapeKey } from '../../document/shape.ts'

/** @param newest The change that `newestChange` found at the path. @throws RangeError; ClientError. */
export async function checkRevertPath(
  client: Keys,
  path: string,
  newest: ChangeJson,
  warn: (message: string) => void,
): Promise<void> {
  const index = eventIndexOf(newest)
  const later = await describeLaterChange(client, path, newest.transaction?.lastIndex ?? index)
  if (later !== undefined)
    throw new RangeError(
      `nothing was written: after index ${index}, ${later}. Name the change that you mean: muster revert INDEX`,
    )
  const outside = await findKeyOutside(client, path, index)
  // A transaction is reverted as a whole. Reverting half of it would create a state that never existed.
  if (outside !== undefined)
    warn(`that change also changed ${outside}, which is outside ${path}; a revert takes back all of it`)
}

async function findKeyOutside(client: Keys, path: string, index: number): Promise<string | undefined> {
  const keys = (await client.planRevert(index)).flatMap(({ key, value, prevValue }) => {
    // The directories above the path, and their shapes (hidden keys that record lists, order and types), are created and removed along with
    // its contents.
    if (isShapeKey(key) && isWithin(parentOf(key), path)) return keysWithChangedType(key, prevValue, value)
    return isWithin(key, path) && value === undefined ? [] : [key]
  })
  return keys.find((key) => !isWithin(path, key))
}

/** Describes a later change of configuration that `newestChange` skips or cannot see. */
async function describeLaterChange(client: Keys, path: string, index: number): Promise<string | undefined> {
  // List before reading the history, so that the history has every write that the listing shows.
  const { root, shapeIndexes } = await listIfPermitted(client, path)
  const written = new Set<string | undefined>()
  for await (const event of pastEvents(client, path, { after: index })) {
    const { node, prevNode } = event
    written.add(node.key)
    if (node.expiration === undefined || prevNode === undefined || prevNode.expiration !== undefined) continue
    if ((prevNode.createdIndex ?? 0) <= index) return `${node.key} got a TTL at index ${eventIndexOf(event)}`
  }
  const pending = root === undefined ? [] : [root]
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    if (node.expiration !== undefined) continue
    if (node.dir !== true && (node.modifiedIndex ?? 0) > index && !written.has(node.key))
      return `${node.key} had a change that the history does not show, as after a purge`
    for (const child of node.nodes ?? []) pending.push(child)
  }
  for (const [directory, modifiedIndex] of shapeIndexes) {
    const key = shapeKey(directory)
    for await (const event of modifiedIndex > index ? pastEvents(client, key, { after: index }) : []) {
      const found = keysWithChangedType(key, event.prevNode?.value, event.node.value).find((one) => isWithin(path, one))
      if (found !== undefined) return `${found} got another type at index ${eventIndexOf(event)}`
    }
  }
  return undefined
}

/** A user with permission for a single key may not list anything. */
async function listIfPermitted(client: Keys, path: string): Promise<Pick<StoredDocument, 'root' | 'shapeIndexes'>> {
  try {
    return await readStoredDocument(client, path, { mayHaveShape: () => false })
  } catch (error) {
    if (isForbidden(error)) return { root: undefined, shapeIndexes: new Map() }
    throw error
  }
}

function keysWithChangedType(key: string, before: string | undefined, after: string | undefined): string[] {
  return [...retypedPaths(decodeShape(before), decodeShape(after), parentOf(key))]
}
