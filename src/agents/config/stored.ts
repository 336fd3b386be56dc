/**
 * What the store holds below a prefix, read with no more rights than those on the prefix.
 *
 * Owns: the listing, and the hidden keys that a file names, which no listing shows.
 */
import { ApiError } from '../../client/errors.ts'
import { isNothingThere, type Keys } from '../../client/keys.ts'
import type { NodeJson } from '../../client/node.ts'
import { ConfigError } from './errors.ts'

export interface StoredKey {
  /** Undefined: a directory. */
  readonly value: string | undefined
  /** It has a TTL, or lies in a directory that has one. */
  readonly expires: boolean
}

export interface Stored {
  /** Everything up to this store index is in it. */
  readonly index: number
  readonly exists: boolean
  /** By path, without the prefix itself. Each directory comes before what is in it. */
  readonly keys: ReadonlyMap<string, StoredKey>
}

/** @param named Paths of which the hidden ones are asked for. @throws ConfigError; ClientError. */
export async function readStored(
  client: Pick<Keys, 'get'>,
  prefix: string,
  named: Iterable<string> = [],
): Promise<Stored> {
  const keys = new Map<string, StoredKey>()
  const { node, index } = await list(client, prefix)
  if (node === undefined) return { index, exists: false, keys }
  if (node.dir !== true)
    throw new ConfigError('MUSTER_CONFIG_MISFIT', `${prefix} is a value, and a prefix has to be a directory`)
  for (const child of node.nodes ?? []) collect(child, false, keys)
  for (const path of named) {
    const hidden = /\/_[^/]*$/.test(path) ? (await list(client, path)).node : undefined
    if (hidden !== undefined) collect(hidden, false, keys)
  }
  return { index, exists: true, keys }
}

/** With a slash at the end, which a role for `/app/*` covers as well as one for `/app*`. */
async function list(
  client: Pick<Keys, 'get'>,
  path: string,
): Promise<{ readonly node?: NodeJson; readonly index: number }> {
  try {
    return await client.get(path === '/' ? path : `${path}/`, { recursive: true, quorum: true, sorted: true })
  } catch (error) {
    if (error instanceof ApiError && isNothingThere(error)) return { index: error.index }
    throw error
  }
}

function collect(node: NodeJson, isInExpiring: boolean, keys: Map<string, StoredKey>): void {
  const expires = isInExpiring || node.expiration !== undefined
  keys.set(node.key ?? '/', { value: node.dir === true ? undefined : (node.value ?? ''), expires })
  for (const child of node.nodes ?? []) collect(child, expires, keys)
}
