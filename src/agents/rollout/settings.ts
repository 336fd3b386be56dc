/** The keys and values of one version, and their copy in the store, from which a copy that starts gets the last good version. */
import { createHash } from 'node:crypto'
import { isNothingThere, type Keys } from '../../client/keys.ts'
import { keysOf, type Lane, lanesIn } from '../../rollout/records.ts'

/** Two of them have to fit into one transaction. A larger version stops its rollout. */
export const SETTINGS_BYTES_MAX = 2 * 1024 * 1024
const ID_CHARS = 32

type Pairs = readonly (readonly [key: string, value: string])[]

export interface Settings {
  readonly id: string
  /** By followed path. */
  readonly values: ReadonlyMap<string, Pairs>
  readonly text: string
}

export function settingsOf(values: ReadonlyMap<string, Pairs>): Settings {
  const text = JSON.stringify(
    [...values].map(([path, pairs]) => [path, pairs.toSorted(([a], [b]) => (a < b ? -1 : 1))]),
  )
  return { id: hashOf(text), values, text }
}

export function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, ID_CHARS)
}

/** Undefined: the store does not have them. @throws ClientError */
export async function fetchSettings(
  client: Keys,
  directory: string,
  id: string,
  signal: AbortSignal,
): Promise<Settings | undefined> {
  try {
    const { value: text = '' } = await client.get(keysOf(directory).values(id), { quorum: true, signal })
    return hashOf(text) === id ? { id, text, values: new Map(JSON.parse(text)) } : undefined
  } catch (error) {
    if (isNothingThere(error)) return undefined
    throw error
  }
}

/** @param directory That of all groups, of a group or of a lane. @throws ClientError */
export async function readLanes(client: Keys, directory: string, signal?: AbortSignal): Promise<readonly Lane[]> {
  try {
    return lanesIn((await client.get(`${directory}/`, { recursive: true, sorted: true, quorum: true, signal })).node)
  } catch (error) {
    if (isNothingThere(error)) return []
    throw error
  }
}
