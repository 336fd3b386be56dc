/**
 * What it takes to carry single requests to single servers, and what comes back.
 *
 * Owns: the port that `http.ts` has, the head of an answer, redirects, bounds of answers. Leaves to others: connections (wire,
 * short-wire).
 */

import type { Readable } from 'node:stream'
import { type ClusterIdentity, parseIdentityHeaders } from '../../platform/cluster-identity.ts'
import { scaledToHeap } from '../../platform/heap-scaling.ts'
import type { LoginVerdict } from '../errors.ts'
import { ClientError, LOGIN_VERDICTS } from '../errors.ts'
import { type Endpoints, originOf } from '../failover/endpoints.ts'

export interface Ask {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE'
  /** Path and query. */
  readonly target: string
  /** A form, encoded; or the body of the type that `contentType` names. */
  readonly form?: string | undefined
  readonly contentType?: string
  readonly signal?: AbortSignal | undefined
  /** Instead of the client's. */
  readonly timeoutMs?: number | undefined
  /** For the body alone, likewise; 0: no limit, the caller has one. */
  readonly bodyTimeoutMs?: number
  /** May be sent again though it may have been applied. Reads always may. */
  readonly repeatable?: boolean
  /** Instead of the client's `retry.attemptsMax`. */
  readonly attemptsMax?: number | undefined
  /** Ask this server and no other. */
  readonly endpoint?: string | undefined
  /** On a connection of its own, apart from those for short requests. */
  readonly waits?: boolean
  /** Goes ahead of the requests that wait for a lean client's connection. */
  readonly isUrgent?: boolean
  /** An answer of 5xx is an answer like any other. */
  readonly anyStatus?: boolean
  /** Without the login: nobody knows yet whose server this is. */
  readonly isAnonymous?: boolean
}

/** Bytes of an answer that is taken as a whole: a value of 10 MiB, twice, with every character escaped. */
export const ANSWER_BYTES_MAX = scaledToHeap(128 * 1024 * 1024, 1)
/** Answers of this length are taken in the fastest way. */
const SMALL_BYTES_MAX = 64 * 1024
/** Followers of etcd 0.4 send writers to the leader. */
const REDIRECTS_MAX = 5

/** Connections to the servers of one cluster. */
export interface Carrier {
  /** Sends a request and returns once the head of the answer is here. @throws what the connection throws. */
  send(endpoint: string, ask: Ask, timeoutMs: number, endpoints: Endpoints): Promise<OpenAnswer>
  /** Whether nothing of the request can have reached a server. @param thrown by `send`. */
  isNeverSent(thrown: unknown): boolean
  /** Closes a lean client's spare connections for short requests. That server keeps one, or all while requests to it are pending. */
  shed?(endpoint: string): void
  /** Ends what is under way and closes all connections. */
  close(): Promise<void>
}

/** The body of an answer as it comes: read it, or `destroy` it. */
export type AnswerBody = Readable & {
  text(): Promise<string>
  /** Reads it and forgets it. */
  dump(): Promise<void>
}

/** The head of an answer, and its body as it comes. */
export interface OpenAnswer {
  readonly status: number
  /** `X-Etcd-Index`; 0 when the server sent none. */
  readonly index: number
  /** `X-Raft-Index` and `X-Raft-Term`, likewise. */
  readonly raftIndex: number
  readonly raftTerm: number
  /** `X-Etcd-Cluster-Id`; empty when the server sent none, as etcd 0.4. */
  readonly clusterId: string
  readonly identity: ClusterIdentity
  /** Which server answered. */
  readonly endpoint: string
  readonly body: AnswerBody
  /** Its `Content-Length`; infinite without one. */
  readonly bytes: number
  /** The server says that its data may be old. */
  readonly isStale: boolean
  readonly login: LoginVerdict
  /** With status 401: why, if the server says so. */
  readonly denial?: string | undefined
}

/** A whole answer. */
export interface Answer extends Omit<OpenAnswer, 'body'> {
  readonly text: string
  /** The request changes nothing. */
  readonly reads: boolean
  /** An earlier request of this call failed without saying whether it was applied. */
  readonly earlier: ClientError | undefined
}

/** An answer as it is on a connection. */
export interface RawHead {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: AnswerBody
}

/** Asks a server, and those that it sends us to. @param request one request to `origin`; `path` stays as it is, dots included. */
export async function openAnswer(
  endpoint: string,
  target: string,
  request: (origin: string, path: string) => Promise<RawHead>,
): Promise<OpenAnswer> {
  let origin = originOf(endpoint)
  let path = endpoint.slice(origin.length) + target
  for (let redirects = 0; ; redirects += 1) {
    const { status, headers, body } = await request(origin, path)
    const location = status > 300 && status < 400 ? elsewhere(headers['location'], origin + path) : undefined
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
        denial: denialIn(headers['x-muster-denial']),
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

function denialIn(header: string | string[] | undefined): string | undefined {
  try {
    return typeof header === 'string' ? decodeURIComponent(header) : undefined
  } catch {
    // No member wrote that.
    return undefined
  }
}

/** Where a redirect leads; undefined when it is none, or leads from https to http. */
function elsewhere(location: string | string[] | undefined, from: string): URL | undefined {
  if (typeof location !== 'string' || !URL.canParse(location, from)) return undefined
  const url = new URL(location, from)
  if (url.protocol === 'http:') return from.startsWith('https:') ? undefined : url
  return url.protocol === 'https:' ? url : undefined
}

/** Takes a body as text. @throws ClientError when it is too large; what the connection throws. */
export async function readAll({ body, bytes: announced }: OpenAnswer, ask: Ask): Promise<string> {
  if (announced <= SMALL_BYTES_MAX || ask.method === 'HEAD') return body.text()
  if (announced > ANSWER_BYTES_MAX && announced !== Number.POSITIVE_INFINITY) {
    body.destroy()
    throw tooLarge(ask)
  }
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of body as AsyncIterable<Buffer>) {
    bytes += piece.length
    if (bytes > ANSWER_BYTES_MAX) throw tooLarge(ask)
    pieces.push(piece)
  }
  return pieces.length === 1 ? (pieces[0] as Buffer).toString('utf8') : Buffer.concat(pieces).toString('utf8')
}

function tooLarge(ask: Ask): ClientError {
  return new ClientError('MUSTER_CLIENT_ANSWER_TOO_LARGE', `the answer to ${ask.method} ${ask.target} is too large`, {
    definite: ask.method === 'GET',
    retriable: false,
  })
}
