/**
 * What is asked of a cluster.
 *
 * Owns: the life of a client, and what is asked of a cluster as a whole. Leaves to others: keys (keys), members (members),
 * fail-over (http), copies of all keys (export), connections (whoever makes it).
 */
import type { Writable } from 'node:stream'
import { type BackupOptions, type OpenBackup, openBackup } from './cluster/backup.ts'
import { type Exported, exportTo } from './cluster/export.ts'
import { Members } from './cluster/members.ts'
import { type Status, statusOf } from './cluster/status.ts'
import { EndpointSync } from './failover/endpoint-sync.ts'
import type { CallOptions } from './keys/key-options.ts'
import { Keys } from './keys/keys.ts'
import { Prefix } from './keys/prefix.ts'
import type { ClientOptions, Settings } from './options.ts'
import { encodeJson, parseJson } from './transport/answer-json.ts'
import type { Carrier } from './transport/carrier.ts'
import { errorOf } from './transport/failures.ts'
import { Http } from './transport/http.ts'
import { type FollowTogetherOptions, followTrees, type View } from './watch/follow.ts'

export interface RequestOptions extends CallOptions {
  /** Sent as JSON. */
  readonly body?: object
}

/** Any answer. */
export interface RawAnswer {
  readonly status: number
  readonly text: string
  /** Which server answered. */
  readonly endpoint: string
  /** With status 401: why, if the server says so. */
  readonly denial?: string | undefined
  /** The server says that its data may be old, and no fresh one was found. */
  readonly stale?: true
}

/** A client of one cluster, by whichever connections. Close it at the end, or bind it with `await using`. */
export class ClusterClient extends Keys {
  readonly members: Members
  readonly #http: Http
  readonly #sync: EndpointSync

  /** @throws RangeError on an endpoint that is none, and on numbers that make no sense. */
  constructor(options: ClientOptions, makeWire: (settings: Settings) => Carrier) {
    const http = new Http(options, makeWire)
    super(http, new Prefix(''))
    this.#http = http
    this.members = new Members(http)
    this.#sync = new EndpointSync(http, this.members, options)
  }

  /** Where this client asks: the given URLs first, then those that the cluster told of. */
  get endpoints(): readonly string[] {
    return this.#http.endpoints.urls
  }

  /** Whether the last watch got a stream of events, as on muster. Views then hold no part of a transaction. */
  get hasStreams(): boolean {
    return this.#http.streams.works
  }

  /**
   * As `follow`, for several paths whose views all stand at one index. Yields those that have changed, by their paths. muster only.
   * @throws NoStreams on other servers; as `follow`.
   */
  followTogether(
    paths: readonly string[],
    options: FollowTogetherOptions = {},
  ): AsyncGenerator<ReadonlyMap<string, View>, void, void> {
    return followTrees(this.#http, new Prefix(''), paths, options)
  }

  /**
   * Asks the cluster for its members and uses their client URLs too, from now on. Those that were given stay, and URLs of
   * another scheme are left out, so a cluster that tells nonsense takes nothing away.
   * @returns all endpoints. @throws ClientError.
   */
  async sync(options: CallOptions = {}): Promise<readonly string[]> {
    await this.#sync.now(options)
    return this.endpoints
  }

  /** What the server that is asked, or the one that `endpoint` names, says of itself. @throws ClientError. */
  status(options: CallOptions = {}): Promise<Status> {
    return statusOf(this.#http, options)
  }

  /**
   * Writes all keys into a stream, as the JSON of a recursive listing: of muster with all that is hidden (with authentication enabled: for root
   * only), of etcd what it lists. The stream is ended. @throws ClientError; what the stream throws.
   */
  snapshot(into: Writable, options: CallOptions = {}): Promise<Exported> {
    return exportTo(this.#http, into, options)
  }

  /**
   * Opens everything that a muster holds at one index, as the file that `muster snapshot restore` takes: keys, hidden ones too, users,
   * roles. With authentication enabled: for root only. @throws ApiError 404 on etcd; ClientError.
   */
  openBackup(options: BackupOptions = {}): Promise<OpenBackup> {
    return openBackup(this.#http, options)
  }

  /**
   * Any request to the API, for what has no method here. It is sent once, but for reads.
   * @param target path and query, encoded.
   * @throws ApiError on 5xx of a server that was not named; ClientError; RangeError on a target without a slash in front.
   */
  async request(
    method: 'GET' | 'PUT' | 'POST' | 'DELETE',
    target: string,
    options: RequestOptions = {},
  ): Promise<RawAnswer> {
    if (!target.startsWith('/')) throw new RangeError(`"${target}" is not a path: expected a leading slash`)
    const { body, ...call } = options
    const anyStatus = call.endpoint !== undefined
    const ask = { ...call, ...encodeJson(body), method, target, anyStatus }
    const { status, text, endpoint, denial, isStale } = await this.#http.ask(ask)
    return { status, text, endpoint, ...(denial !== undefined && { denial }), ...(isStale && { stale: true }) }
  }

  /**
   * Takes the store index on, as the end of a move needs it: what is created in order then sorts behind what was copied. Watches
   * from before are told that the past is gone, unless `keepsHistory`. Needs root where authentication is enabled; may be sent twice.
   * @param to the least that it shall be. @returns where it stands. @throws ApiError 404 on etcd; ClientError.
   */
  async advanceIndex(to: number, options: CallOptions & { readonly keepsHistory?: boolean } = {}): Promise<number> {
    const ask = { ...options, ...encodeJson(options.keepsHistory === true ? { skipTo: to } : { to }), repeatable: true }
    const answer = await this.#http.ask({
      ...ask,
      method: 'POST',
      target: '/muster/v1/index',
    })
    if (answer.status !== 200) throw errorOf(answer)
    return Number(parseJson(answer)['index'])
  }

  /** Ends what is under way and closes all connections. Loops of watches end; calls reject with `MUSTER_CLIENT_CLOSED`. */
  async close(): Promise<void> {
    this.#sync.close()
    await this.#http.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}
