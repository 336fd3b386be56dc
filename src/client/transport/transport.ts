/**
 * The interface for sending one request to one server, with response parsing, redirects and size limits.
 *
 * `undici-transport.ts` and `node-http-transport.ts` implement it and manage the connections.
 */

import type { Readable } from 'node:stream'
import { type ClusterIdentity, parseIdentityHeaders } from '../../platform/cluster-identity.ts'
import { scaledToHeap } from '../../platform/heap-scaling.ts'
import type { LoginVerdict } from '../errors.ts'
import { ClientError, LOGIN_VERDICTS } from '../errors.ts'
import { type Endpoints, originOf } from '../failover/endpoints.ts'

export interface Request {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE'
  /** Path and query. */
  readonly target: string
  /** The request body: an encoded form, unless `contentType` is set. */
  readonly form?: string | undefined
  readonly contentType?: string
  readonly signal?: AbortSignal | undefined
  /** Overrides the client's timeout. */
  readonly timeoutMs?: number | undefined
  /** Overrides the timeout for the body only. 0 disables it, for a caller that has its own. */
  readonly bodyTimeoutMs?: number
  /** The request is safe to repeat even if it may have been applied. Reads always are. */
  readonly repeatable?: boolean
  /** Overrides the client's `retry.attemptsMax`. */
  readonly attemptsMax?: number | undefined
  /** Send the request only to this server. */
  readonly endpoint?: string | undefined
  /** A long poll or stream. It gets its own connection, outside the pool for short requests. */
  readonly isWatch?: boolean
  /** The request goes to the front of the queue, in a client with the option `lean`. */
  readonly isUrgent?: boolean
  /** Return a 5xx response instead of throwing. */
  readonly anyStatus?: boolean
  /** Send no credentials, because the server's cluster has not been verified yet. */
  readonly isAnonymous?: boolean
}

/** The largest buffered response: enough for two 10 MiB values with every character escaped. */
export const RESPONSE_BYTES_MAX = scaledToHeap(128 * 1024 * 1024, 1)
/** Bodies up to this length are read on a fast path. */
const SMALL_BYTES_MAX = 64 * 1024
/** Followers of etcd 0.4 redirect writes to the leader. */
const REDIRECTS_MAX = 5

/** Connections to the servers of one cluster. */
export interface Transport {
  /** Sends a request, and resolves once the status and headers have arrived. @throws the connection's error. */
  send(endpoint: string, request: Request, timeoutMs: number, endpoints: Endpoints): Promise<StreamingResponse>
  /** Whether no part of the request can have reached a server. @param thrown The error from `send`. */
  isNeverSent(thrown: unknown): boolean
  /**
   * Closes the spare connections for short requests, in a client with the option `lean`. The given server keeps one, or all while it has
   * pending requests.
   */
  closeSpareConnections?(endpoint: string): void
  /** Aborts the requests in progress and closes all connections. */
  close(): Promise<void>
}

/** A streaming response body. The caller must read it or `destroy` it. */
export type ResponseBody = Readable & {
  text(): Promise<string>
  /** Reads and discards the body. */
  dump(): Promise<void>
}

/** A response whose status and headers have arrived, with its body as a stream. */
export interface StreamingResponse {
  readonly status: number
  /** `X-Etcd-Index`; 0 when the server sent none. */
  readonly index: number
  /** `X-Raft-Index` and `X-Raft-Term`; 0 when the server sent none. */
  readonly raftIndex: number
  readonly raftTerm: number
  /** `X-Etcd-Cluster-Id`; empty when the server sent none, like etcd 0.4. */
  readonly clusterId: string
  /** Identifies the server's cluster. Parsed from the response headers. */
  readonly identity: ClusterIdentity
  /** The server that responded. */
  readonly endpoint: string
  readonly body: ResponseBody
  /** The `Content-Length`, or Infinity without one. */
  readonly bytes: number
  /** The server marked its data as possibly stale. */
  readonly isStale: boolean
  /** With status 401: whether the server accepted the credentials. */
  readonly login: LoginVerdict
  /** With status 401: the reason for the denial, if the server gave one. */
  readonly denial?: string | undefined
}

/** A response whose body has been read. */
export interface Response extends Omit<StreamingResponse, 'body'> {
  readonly text: string
  /** Whether the request was read-only. */
  readonly isRead: boolean
  /** The error of an earlier attempt of this call that may have been applied. */
  readonly earlierError: ClientError | undefined
}

/** A response before its headers are interpreted. */
export interface RawResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: ResponseBody
}

/**
 * Sends a request and follows redirects.
 * @param sendOne Sends one request to `origin`. It must not normalize `path`, even if that has dot segments.
 */
export async function sendWithRedirects(
  endpoint: string,
  target: string,
  sendOne: (origin: string, path: string) => Promise<RawResponse>,
): Promise<StreamingResponse> {
  let origin = originOf(endpoint)
  let path = endpoint.slice(origin.length) + target
  for (let redirects = 0; ; redirects += 1) {
    const { status, headers, body } = await sendOne(origin, path)
    const location = status > 300 && status < 400 ? redirectTarget(headers['location'], origin + path) : undefined
    if (location === undefined || redirects >= REDIRECTS_MAX) {
      const identity = parseIdentityHeaders(headers)
      return {
        status,
        index: Number(headers['x-etcd-index'] ?? 0),
        raftIndex: Number(headers['x-raft-index'] ?? 0),
        raftTerm: Number(headers['x-raft-term'] ?? 0),
        clusterId: identity.clusterId,
        identity,
        isStale: 'x-muster-stale-ms' in headers,
        login: LOGIN_VERDICTS.find((verdict) => verdict === headers['x-muster-login']),
        denial: parseDenial(headers['x-muster-denial']),
        endpoint,
        body,
        bytes: Number(headers['content-length'] ?? Number.POSITIVE_INFINITY),
      }
    }
    await body.dump()
    origin = location.origin
    path = location.pathname + location.search
  }
}

function parseDenial(header: string | string[] | undefined): string | undefined {
  try {
    return typeof header === 'string' ? decodeURIComponent(header) : undefined
  } catch {
    // The header is malformed, so it is not from a member.
    return undefined
  }
}

/** The target of a redirect. Undefined if it is invalid, or leads from https to http. */
function redirectTarget(location: string | string[] | undefined, from: string): URL | undefined {
  if (typeof location !== 'string' || !URL.canParse(location, from)) return undefined
  const url = new URL(location, from)
  if (url.protocol === 'http:') return from.startsWith('https:') ? undefined : url
  return url.protocol === 'https:' ? url : undefined
}

/** Reads the whole body as text. @throws ClientError if it is too large; the connection's error. */
export async function readAll({ body, bytes: contentLength }: StreamingResponse, request: Request): Promise<string> {
  if (contentLength <= SMALL_BYTES_MAX || request.method === 'HEAD') return body.text()
  if (contentLength > RESPONSE_BYTES_MAX && contentLength !== Number.POSITIVE_INFINITY) {
    body.destroy()
    throw tooLargeError(request)
  }
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of body as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > RESPONSE_BYTES_MAX) throw tooLargeError(request)
    chunks.push(chunk)
  }
  return chunks.length === 1 ? (chunks[0] as Buffer).toString('utf8') : Buffer.concat(chunks).toString('utf8')
}

function tooLargeError(request: Request): ClientError {
  return new ClientError(
    'MUSTER_CLIENT_ANSWER_TOO_LARGE',
    `the answer to ${request.method} ${request.target} is too large`,
    {
      definite: request.method === 'GET',
      retriable: false,
    },
  )
}

export function isRead({ method }: Request): boolean {
  return method === 'GET' || method === 'HEAD'
}
