/**
 * Linearizable reads: they include every write that was acknowledged before they began.
 *
 * Each starts with a quorum read of an absent key, and then goes to the member that responded. A member that is cut off fails the quorum
 * read, so the client moves on to another. The listing itself cannot request a quorum, because `/muster/v1/export` has no such parameter.
 */
import { ErrorCode } from '../../api.ts'
import type { MusterClient } from '../../client/client.ts'
import { ApiError, ClientError } from '../../client/errors.ts'
import type { CallOptions } from '../../client/keys/key-options.ts'
import { errorOf } from '../../client/transport/failures.ts'
import type { Position } from '../../client/watch/history.ts'
import { describeHistoryMismatch } from '../../platform/lineage.ts'
import { TransferError } from './errors.ts'

/** A plain client also implements this, and returns the local state of one member. */
export type ClusterReader = Pick<MusterClient, 'position' | 'list' | 'peek'>

const BARRIER = '/v2/keys/_muster_position?quorum=true'

/** A member that has all acknowledged writes, and their store index. */
interface UpToDateMember {
  readonly endpoint: string
  readonly index: number
}

export class QuorumReader implements ClusterReader {
  readonly #client: MusterClient
  #latest: Position | undefined

  constructor(client: MusterClient) {
    this.#client = client
  }

  position: ClusterReader['position'] = (options = {}) =>
    this.#readAfterBarrier(options, (endpoint) => this.#client.position({ ...options, endpoint }))

  list: ClusterReader['list'] = (path, options = {}) =>
    this.#readAfterBarrier(options, (endpoint) => this.#client.list(path, { ...options, endpoint }))

  peek: ClusterReader['peek'] = async (path, options = {}) => {
    const { endpoint } = await readBarrier(this.#client, options.signal)
    return this.#client.peek(path, { ...options, endpoint })
  }

  /** @throws TransferError if the cluster was replaced since the earlier reads. */
  async #readAfterBarrier<T extends Position>(
    { signal }: CallOptions,
    read: (endpoint: string) => Promise<T>,
  ): Promise<T> {
    const before = this.#latest
    const { endpoint, index } = await readBarrier(this.#client, signal)
    const result = await read(endpoint)
    // A proxy may send the two requests to different members.
    if (result.index < index)
      throw noQuorumError(`${endpoint} is at index ${result.index}, and the cluster at ${index}`)
    const why = before && describeHistoryMismatch(before, result)
    if (why !== undefined) {
      const message = `${endpoint} no longer has the cluster that this command began with: ${why}`
      throw new TransferError('MUSTER_TRANSFER_CLUSTER_REPLACED', message)
    }
    this.#latest = { clusterId: result.clusterId, index: result.index }
    return result
  }
}

/** @throws ClientError, which is retriable while there is no quorum. */
export async function readBarrier(client: MusterClient, signal: AbortSignal | undefined): Promise<UpToDateMember> {
  try {
    const { status, text, endpoint, denial } = await client.request('GET', BARRIER, { signal })
    if (status === 200) return { endpoint, index: 0 }
    const error = errorOf({ status, text, denial, index: 0, isRead: true, earlierError: undefined })
    if (error.code === ErrorCode.keyNotFound) return { endpoint, index: error.index }
    const confirmed = status === 401 ? await readBarrierBySnapshot(client, signal) : undefined
    if (confirmed === undefined) throw error
    return confirmed
  } catch (error) {
    throw lacksQuorum(error) ? noQuorumError(error.message) : error
  }
}

/** A user with only the backup role may not read any key. The only quorum read that it can make is the one at the start of a snapshot. */
async function readBarrierBySnapshot(
  client: MusterClient,
  signal: AbortSignal | undefined,
): Promise<UpToDateMember | undefined> {
  try {
    const { endpoint, index, bytes } = await client.openBackup({ signal })
    for await (const _ of bytes) break
    return { endpoint, index }
  } catch (error) {
    if (error instanceof ApiError && error.status < 500) return undefined
    throw error
  }
}

/** Without a majority, a quorum read fails or times out. */
function lacksQuorum(error: unknown): error is ClientError {
  return (
    error instanceof ClientError && (error.code === ErrorCode.raftInternal || error.code === 'MUSTER_CLIENT_TIMEOUT')
  )
}

function noQuorumError(reason: string): ClientError {
  return new ClientError('MUSTER_CLIENT_NO_LEADER', `no majority confirms that the keys are current (${reason})`, {
    definite: true,
    retriable: true,
  })
}
