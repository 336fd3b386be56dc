/**
 * Removes unconfirmed instances: those that stopped renewing but are kept by `--hold-mass-expiry`. The leader then deletes their marker
 * keys.
 */

import { ErrorCode } from '../api.ts'
import { ApiError } from '../client/errors.ts'
import type { Keys } from '../client/keys/keys.ts'
import { isNotFoundError } from '../client/keys/keys.ts'
import { resolveLookup } from './instance-list.ts'
import { UNCONFIRMED_SUFFIX } from './layouts/services.ts'

/** Yields the id of each removed instance. @throws RegisterError for an invalid name; ClientError. */
export async function* removeUnconfirmed(
  client: Keys,
  name: string,
  onlyId?: string,
): AsyncGenerator<string, void, void> {
  const { directory, recordsDirectory = '' } = resolveLookup(name, {})
  const indexes = new Map([
    ...(await readModifiedIndexes(client, directory)),
    ...(await readModifiedIndexes(client, recordsDirectory)),
  ])
  /** Deletes a key unless it is newer than its marker, which means that it was renewed. */
  const removeIfNotRenewed = async (path: string, markerIndex: number): Promise<boolean> => {
    const prevIndex = indexes.get(path)
    if (prevIndex === undefined || prevIndex > markerIndex) return false
    try {
      await client.cad(path, { prevIndex })
      return true
    } catch (error) {
      if (isNotFoundError(error) || (error instanceof ApiError && error.code === ErrorCode.compareFailed)) return false
      throw error
    }
  }
  for (const [path, markerIndex] of indexes) {
    const id = path.slice(recordsDirectory.length + 1, -UNCONFIRMED_SUFFIX.length)
    if (path !== `${recordsDirectory}/${onlyId ?? id}${UNCONFIRMED_SUFFIX}`) continue
    if (!(await removeIfNotRenewed(`${directory}/${id}`, markerIndex))) continue
    await removeIfNotRenewed(`${recordsDirectory}/${id}`, markerIndex)
    yield id
  }
}

async function readModifiedIndexes(client: Keys, directory: string): Promise<readonly (readonly [string, number])[]> {
  try {
    const { node } = await client.get(directory, { quorum: true, sorted: true })
    return (node.nodes ?? []).map(({ key = '', modifiedIndex = 0 }) => [key, modifiedIndex])
  } catch (error) {
    if (isNotFoundError(error)) return []
    throw error
  }
}
