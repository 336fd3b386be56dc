/**
 * Implements `KeyStore` on top of the client library.
 *
 * It sets request timeouts and turns expected API errors into return values. `registration.ts` handles all other failures.
 */

import { ErrorCode } from '../../api.ts'
import type { RegistrationKey } from '../../catalog/layouts/keys.ts'
import { ApiError } from '../../client/errors.ts'
import { type Txn, TxnError, type TxnSet } from '../../client/keys/changes.ts'
import type { CallOptions } from '../../client/keys/key-options.ts'
import { isNotFoundError, type Keys } from '../../client/keys/keys.ts'
import type { KeyStore, StoredKey } from './ports.ts'

/** The client methods that the store needs. */
export type KeyStoreClient = Pick<
  Keys,
  'get' | 'set' | 'add' | 'setDir' | 'updateDir' | 'refresh' | 'cad' | 'delete' | 'list'
> &
  Partial<Pick<Keys, 'renew' | 'txn'>>

/** Attempts for one call, including failovers. The caller retries indefinitely on top of that. */
const ATTEMPTS_MAX = 3
const TIMEOUT_MS_MIN = 1_000
const TIMEOUT_MS_MAX = 5_000

/** The timeout for one request, short enough for several to fit between two heartbeats. */
export function requestTimeoutMs(refreshMs: number): number {
  return Math.round(Math.min(TIMEOUT_MS_MAX, Math.max(TIMEOUT_MS_MIN, refreshMs / 2)))
}

/** @param timeoutMs for one request */
export function createKeyStore(client: KeyStoreClient, timeoutMs: number | (() => number)): KeyStore {
  const callOptions = (signal: AbortSignal): CallOptions => ({
    signal,
    timeoutMs: typeof timeoutMs === 'number' ? timeoutMs : timeoutMs(),
    attemptsMax: ATTEMPTS_MAX,
  })

  async function read(path: string, signal: AbortSignal): Promise<StoredKey | undefined> {
    try {
      const { node } = await client.get(path, { ...callOptions(signal), quorum: true })
      const key = { value: node.value ?? '', directory: node.dir === true, permanent: node.ttl === undefined }
      return node.ttl === undefined ? key : { ...key, renewal: { index: node.modifiedIndex ?? 0, ttl: node.ttl } }
    } catch (error) {
      if (isNotFoundError(error)) return undefined
      throw error
    }
  }

  const renew = client.renew?.bind(client)
  const txn = client.txn?.bind(client)

  return {
    read,
    ...(renew && {
      renew: async (paths, ttl, signal) => (await renew(paths, { ...callOptions(signal), ttl })).checksums,
    }),
    ...(txn && { createAll: (keys, ttl, signal) => createAll(keys, ttl, (all) => txn(all, callOptions(signal))) }),
    async write(path, value, ttl, signal) {
      await client.set(path, value, { ...callOptions(signal), ttl, brief: true })
    },
    async add(path, value, signal) {
      try {
        await client.add(path, value, { ...callOptions(signal), brief: true })
      } catch (error) {
        if (!isApiError(error, ErrorCode.keyExists)) throw error
      }
    },
    async makeDirectory(path, ttl, signal) {
      try {
        await client.setDir(path, { ...callOptions(signal), ttl })
      } catch (error) {
        if (!isApiError(error, ErrorCode.notFile)) throw error
        await client.updateDir(path, { ...callOptions(signal), ttl })
      }
    },
    async refresh(path, ttl, signal) {
      try {
        const { node, prevNode } = await client.refresh(path, { ...callOptions(signal), ttl })
        const value = node.value ?? ''
        const directory = node.dir === true
        const permanent = prevNode !== undefined && prevNode.ttl === undefined
        return {
          value,
          directory,
          permanent,
          clearedValue: !directory && value === '' && (prevNode?.value ?? '') !== '',
        }
      } catch (error) {
        if (isNotFoundError(error)) return undefined
        throw error
      }
    },
    async removeIfValue(path, value, signal) {
      try {
        await client.cad(path, { ...callOptions(signal), prevValue: value })
        return 'removed'
      } catch (error) {
        if (isNotFoundError(error)) return 'gone'
        if (isApiError(error, ErrorCode.compareFailed) || isApiError(error, ErrorCode.notFile)) return 'other'
        throw error
      }
    },
    async remove(path, signal) {
      try {
        await client.delete(path, callOptions(signal))
      } catch (error) {
        if (!isNotFoundError(error)) throw error
      }
    },
    async removeDirectory(path, signal) {
      try {
        await client.delete(path, { ...callOptions(signal), recursive: true })
      } catch (error) {
        if (!isNotFoundError(error)) throw error
      }
    },
    async claim(path, value, ttl, signal) {
      try {
        await client.add(path, value, { ...callOptions(signal), ttl, brief: true })
        return true
      } catch (error) {
        if (!isApiError(error, ErrorCode.keyExists)) throw error
        // The existing value may be our own, from a request whose response was lost.
        return (await read(path, signal))?.value === value
      }
    },
    async list(directory, max, signal) {
      const found = new Map<string, string | undefined>()
      try {
        for await (const nodes of (await client.list(directory, { signal })).nodes) {
          for (const { path, value, dir } of nodes) {
            if (path !== directory && found.size < max) found.set(path, dir ? undefined : value)
          }
        }
      } catch (error) {
        if (!isNotFoundError(error)) throw error
      }
      return found
    },
  }
}

async function createAll(
  keys: readonly RegistrationKey[],
  ttl: number,
  send: (txn: Txn) => Promise<unknown>,
): Promise<RegistrationKey | undefined> {
  const exclusive = keys.filter(({ kind }) => kind === 'instance' || kind === 'directory')
  // Use conditions instead of create-only writes, so that watchers see the same `set` event as at a first registration.
  const conditions = exclusive.map(({ path }) => ({ key: path, prevExist: false }))
  const changes = keys.map(({ path: key, value, kind }): TxnSet => {
    if (kind === 'directory') return { action: 'set', key, dir: true, ttl }
    return { action: 'set', key, value, ttl: kind === 'inDirectory' ? undefined : ttl }
  })
  try {
    await send({ conditions, changes })
    return undefined
  } catch (error) {
    const conflictingKey =
      error instanceof TxnError ? (error.part === 'condition' ? exclusive : keys)[error.position] : undefined
    if (conflictingKey === undefined) throw error
    return conflictingKey
  }
}

function isApiError(error: unknown, code: number): boolean {
  return error instanceof ApiError && error.code === code
}
