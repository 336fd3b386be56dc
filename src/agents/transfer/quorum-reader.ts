/**
 * Reads that include every write that was acknowledged before they began.
 *
 * Each begins with a quorum read of an absent key, and then goes to the member that answered. A member that is cut off fails the quorum
 * read, so the client moves on to another. The listing itself cannot ask for a quorum: `/muster/v1/export` has no such parameter.
 */
import { ErrorCode } from '../../api.ts'
import type { MusterClient } from '../../client/client.ts'
import { ApiError, ClientError } from '../../client/errors.ts'
import type { CallOptions } from '../../client/keys/key-options.ts'
import { errorOf } from '../../client/transport/failures.ts'
import type { Position } from '../../client/watch/history.ts'
import { discontinuity } from '../../platform/lineage.ts'
import { TransferError } from './errors.ts'

/** A plain client is one too. It returns what one member has. */
export type Reader = Pick<MusterClient, 'position' | 'list' | 'peek'>

const BARRIER = '/v2/keys/_muster_position?quorum=true'

/** A member that has all acknowledged writes, and their store index. */
interface Confirmed {
  readonly endpoint: string
  readonly index: number
}

export class QuorumReader implements Reader {
  readonly #client: MusterClient
  #latest: Position | undefined

  constructor(client: MusterClient) {
    this.#client = client
  }

  position: Reader['position'] = (options = {}) =>
    this.#checked(options, (endpoint) => this.#client.position({ ...options, endpoint }))

  list: Reader['list'] = (path, options = {}) =>
    this.#checked(options, (endpoint) => this.#client.list(path, { ...options, endpoint }))

  peek: Reader['peek'] = async (path, options = {}) => {
    const { endpoint } = await confirm(this.#client, options.signal)
    return this.#client.peek(path, { ...options, endpoint })
  }

  /** @throws TransferError if the cluster is no longer the one of the earlier reads. */
  async #checked<T extends Position>({ signal }: CallOptions, read: (endpoint: string) => Promise<T>): Promise<T> {
    const before = this.#latest
    const { endpoint, index } = await confirm(this.#client, signal)
    const result = await read(endpoint)
    // A proxy may send the two requests to different members.
    if (result.index < index) throw unconfirmed(`${endpoint} is at index ${result.index}, and the cluster at ${index}`)
    const why = before && discontinuity(before, result)
    if (why !== undefined) {
      const sentence = `${endpoint} no longer has the cluster that this command began with: ${why}`
      throw new TransferError('MUSTER_TRANSFER_CLUSTER_REPLACED', sentence)
    }
    this.#latest = { clusterId: result.clusterId, index: result.index }
    return result
  }
}

/** @throws ClientError, which is retriable while no majority answers. */
export async function confirm(client: MusterClient, signal: AbortSignal | undefined): Promise<Confirmed> {
  try {
    const { status, text, endpoint, denial } = await client.request('GET', BARRIER, { signal })
    if (status === 200) return { endpoint, index: 0 }
    const error = errorOf({ status, text, denial, index: 0, reads: true, earlier: undefined })
    if (error.code === ErrorCode.keyNotFound) return { endpoint, index: error.index }
    const confirmed = status === 401 ? await confirmBySnapshot(client, signal) : undefined
    if (confirmed === undefined) throw error
    return confirmed
  } catch (error) {
    throw lacksQuorum(error) ? unconfirmed(error.message) : error
  }
}

/** The role for backups may read no key. The only quorum read that it gets is the one with which a snapshot begins. */
async function confirmBySnapshot(
  client: MusterClient,
  signal: AbortSignal | undefined,
): Promise<Confirmed | undefined> {
  try {
    const { endpoint, index, bytes } = await client.openBackup({ signal })
    for await (const _ of bytes) break
    return { endpoint, index }
  } catch (error) {
    if (error instanceof ApiError && error.status < 500) return undefined
    throw error
  }
}

/** Without a majority, a member fails a quorum read or lets it wait. */
function lacksQuorum(error: unknown): error is ClientError {
  return (
    error instanceof ClientError && (error.code === ErrorCode.raftInternal || error.code === 'MUSTER_CLIENT_TIMEOUT')
  )
}

function unconfirmed(reason: string): ClientError {
  return new ClientError('MUSTER_CLIENT_NO_LEADER', `no majority confirms that the keys are current (${reason})`, {
    definite: true,
    retriable: true,
  })
}
