/** Removes instances that a member holds back from expiry. The leader clears their marks away. */

import { ErrorCode } from '../api.ts'
import { ApiError } from '../client/errors.ts'
import type { Keys } from '../client/keys/keys.ts'
import { isNotFoundError } from '../client/keys/keys.ts'
import { placeOf } from './instance-list.ts'
import { UNCONFIRMED_SUFFIX } from './layouts/services.ts'

/** Yields the id of each that was removed. @throws RegisterError on a name that is none; ClientError. */
export async function* removeUnconfirmed(
  client: Keys,
  name: string,
  only?: string,
): AsyncGenerator<string, void, void> {
  const { directory, records = '' } = placeOf(name, {})
  const indexes = new Map([...(await indexesIn(client, directory)), ...(await indexesIn(client, records))])
  /** A key that is newer than its mark was renewed. */
  const removeOlder = async (path: string, markIndex: number): Promise<boolean> => {
    const prevIndex = indexes.get(path)
    if (prevIndex === undefined || prevIndex > markIndex) return false
    try {
      await client.cad(path, { prevIndex })
      return true
    } catch (error) {
      if (isNotFoundError(error) || (error instanceof ApiError && error.code === ErrorCode.compareFailed)) return false
      throw error
    }
  }
  for (const [path, markIndex] of indexes) {
    const id = path.slice(records.length + 1, -UNCONFIRMED_SUFFIX.length)
    if (path !== `${records}/${only ?? id}${UNCONFIRMED_SUFFIX}`) continue
    if (!(await removeOlder(`${directory}/${id}`, markIndex))) continue
    await removeOlder(`${records}/${id}`, markIndex)
    yield id
  }
}

async function indexesIn(client: Keys, directory: string): Promise<readonly (readonly [string, number])[]> {
  try {
    const { node } = await client.get(directory, { quorum: true, sorted: true })
    return (node.nodes ?? []).map(({ key = '', modifiedIndex = 0 }) => [key, modifiedIndex])
  } catch (error) {
    if (isNotFoundError(error)) return []
    throw error
  }
}
