/**
 * Turns the body of a listing response into a stream of nodes, and detects truncation.
 */

import { ClientError } from '../errors.ts'
import { asClientError } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import type { StreamingResponse } from '../transport/transport.ts'
import { type ListedNode, ListingParser } from './listing-parser.ts'
import type { Prefix } from './prefix.ts'

/** A subtree at one moment. */
export interface Listing {
  /** Store index of that moment. */
  readonly index: number
  /** Empty if the server does not report it. */
  readonly clusterId: string
  /** The member marked its data as possibly stale, and no fresh member was found. */
  readonly stale?: true
  /** All nodes in batches, parents first, starting with the listed node. Start iterating within a minute, and read to the end or `break`. */
  readonly nodes: AsyncIterable<readonly ListedNode[]>
}

/** A response that the caller has not started to read is destroyed after this time, to free its connection. */
const UNREAD_TIMEOUT_MS = 60_000

/**
 * Yields the nodes of a response as they arrive. The caller must start reading within a minute.
 * @throws ClientError `MUSTER_CLIENT_ANSWER_CUT` if the body is truncated or was not read in time; the signal's reason.
 */
export function streamNodes(
  response: StreamingResponse,
  prefix: Prefix,
  http: Http,
  signal: AbortSignal | undefined,
): AsyncGenerator<readonly ListedNode[], void, void> {
  // The reader gets errors by iterating. Until it starts, an error event without a listener would crash the process.
  response.body.on('error', () => undefined)
  const unreadTimer = setTimeout(() => response.body.destroy(), UNREAD_TIMEOUT_MS).unref()
  return readNodes(response, prefix, http, signal, unreadTimer)
}

async function* readNodes(
  response: StreamingResponse,
  prefix: Prefix,
  http: Http,
  signal: AbortSignal | undefined,
  unreadTimer: NodeJS.Timeout,
): AsyncGenerator<readonly ListedNode[], void, void> {
  clearTimeout(unreadTimer)
  const parser = new ListingParser()
  try {
    for await (const chunk of response.body as AsyncIterable<Buffer>) {
      const nodes = parser.push(chunk)
      if (nodes.length > 0) yield relativeTo(nodes, prefix)
    }
  } catch (error) {
    throw toBodyError(error, response.endpoint, http, signal)
  }
  const rest = parser.finish()
  if (rest.length > 0) yield relativeTo(rest, prefix)
  if (!parser.complete) throw toBodyError(undefined, response.endpoint, http, signal)
}

/** Returns the error to throw for a body that ended early: the abort reason, if any, or else a ClientError. */
export function toBodyError(error: unknown, endpoint: string, http: Http, signal: AbortSignal | undefined): unknown {
  const interruption = http.interruption(signal)
  if (interruption !== undefined) return interruption.reason
  if (error instanceof ClientError) return error
  const cause = error === undefined ? undefined : asClientError(error, endpoint, true)
  const why = cause === undefined ? '' : `: ${cause.message}`
  return new ClientError('MUSTER_CLIENT_ANSWER_CUT', `${endpoint} stopped in the middle of a listing${why}`, {
    definite: true,
    retriable: true,
    cause,
  })
}

function relativeTo(nodes: readonly ListedNode[], prefix: Prefix): readonly ListedNode[] {
  if (prefix.text === '') return nodes
  return nodes.map((node) => ({ ...node, path: prefix.toRelativePath(node.path) }))
}
