/** Asks a server how far its store has come. */
import { ClientError } from '../errors.ts'
import { keyTarget } from '../keys/target.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import type { Position } from './history.ts'

/** The current store position, from a HEAD request that needs only read permission on the key. */
export async function fetchPosition(http: Http, path: string, signal: AbortSignal | undefined): Promise<Position> {
  const response = await http.request({ method: 'HEAD', target: keyTarget(path, {}), signal })
  const { status, index } = response
  if (status !== 200 && status !== 404 && index === 0) throw errorOf(response)
  return response
}

/**
 * The position that a majority confirms, or undefined if the read is refused.
 *
 * @throws ClientError (retriable) if no majority responds; the signal's reason.
 */
export async function fetchQuorumPosition(
  http: Http,
  path: string,
  signal: AbortSignal | undefined,
): Promise<Position | undefined> {
  try {
    return await http.request({ method: 'GET', target: keyTarget(path, { quorum: true }), signal })
  } catch (error) {
    if (error instanceof ClientError && !error.retriable) return undefined
    throw error
  }
}
