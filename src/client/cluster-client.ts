/**
 * `ClusterClient`: the key methods of `Keys` plus the cluster-wide calls, such as members, status and backups.
 *
 * The caller supplies the transport, so that short-lived commands need not load undici.
 */
import type { Writable } from 'node:stream'
import { type BackupOptions, type OpenBackup, openBackup } from './cluster/backup.ts'
import { type ExportSummary, exportTo } from './cluster/export.ts'
import { Members } from './cluster/members.ts'
import { fetchStatus, type Status } from './cluster/status.ts'
import { EndpointSync } from './failover/endpoint-sync.ts'
import type { CallOptions } from './keys/key-options.ts'
import { Keys } from './keys/keys.ts'
import { Prefix } from './keys/prefix.ts'
import type { ClientOptions, ClientSettings } from './options.ts'
import { errorOf } from './transport/failures.ts'
import { Http } from './transport/http.ts'
import { encodeJson, parseJson } from './transport/json-body.ts'
import type { Transport } from './transport/transport.ts'
import { type FollowTogetherOptions, followTrees, type View } from './watch/follow.ts'

export interface RequestOptions extends CallOptions {
  /** Sent as JSON. */
  readonly body?: object
}

/** The response to `request`. */
export interface RawAnswer {
  readonly status: number
  readonly text: string
  /** The server that responded. */
  readonly endpoint: string
  /** With status 401: the reason for the denial, if the server gave one. */
  readonly denial?: string | undefined
  /** The server marked its data as possibly stale, and no fresh member was found. */
  readonly stale?: true
}

/** A client of one cluster, over any transport. Close it at the end, or bind it with `await using`. */
export class ClusterClient extends Keys {
  readonly members: Members
  readonly #http: Http
  readonly #sync: EndpointSync

  /** @throws RangeError for an invalid endpoint or numeric option. */
  constructor(options: ClientOptions, makeTransport: (settings: ClientSettings) => Transport) {
    const http = new Http(options, makeTransport)
    super(http, new Prefix(''))
    this.#http = http
    this.members = new Members(http)
    this.#sync = new EndpointSync(http, this.members, options)
  }

  /** The URLs in use: the given ones first, then those learned from the cluster. */
  get endpoints(): readonly string[] {
    return this.#http.endpoints.urls
  }

  /** Whether the last watch got an event stream, as it does on muster. Views then never show a partial transaction. */
  get hasStreams(): boolean {
    return this.#http.streamSupport.isAvailable
  }

  /**
   * Like `follow`, but for several paths whose views are all at the same index. Yields the changed views by path. muster only.
   * @throws NoStreams on other servers; otherwise as `follow`.
   */
  followTogether(
    paths: readonly string[],
    options: FollowTogetherOptions = {},
  ): AsyncGenerator<ReadonlyMap<string, View>, void, void> {
    return followTrees(this.#http, new Prefix(''), paths, options)
  }

  /**
   * Fetches the members and adds their client URLs to the endpoints. The given endpoints always stay, and URLs with another scheme are
   * ignored, so a bad member list does no harm.
   * @returns all endpoints. @throws ClientError.
   */
  async sync(options: CallOptions = {}): Promise<readonly string[]> {
    await this.#sync.syncNow(options)
    return this.endpoints
  }

  /** The status of the current server, or of the one that `endpoint` names. @throws ClientError. */
  status(options: CallOptions = {}): Promise<Status> {
    return fetchStatus(this.#http, options)
  }

  /**
   * Writes all keys to a stream as the JSON of a recursive listing, and ends the stream. muster includes hidden keys if the user may read
   * them, and etcd does not.
   * @throws ClientError, or the stream's error.
   */
  snapshot(destination: Writable, options: CallOptions = {}): Promise<ExportSummary> {
    return exportTo(this.#http, destination, options)
  }

  /**
   * Opens a backup of the whole store at one index, with hidden keys, users and roles, in the format of `muster snapshot restore`. With
   * authentication enabled it needs root or the role `muster:backup`.
   * @throws ApiError 404 on etcd; ClientError.
   */
  openBackup(options: BackupOptions = {}): Promise<OpenBackup> {
    return openBackup(this.#http, options)
  }

  /**
   * Sends any API request that has no method of its own. Only reads are repeated after a lost response.
   * @param target The encoded path and query.
   * @throws ApiError for a 5xx status unless `endpoint` is set; ClientError; RangeError if the target has no leading slash.
   */
  async request(
    method: 'GET' | 'PUT' | 'POST' | 'DELETE',
    target: string,
    options: RequestOptions = {},
  ): Promise<RawAnswer> {
    if (!target.startsWith('/')) throw new RangeError(`"${target}" is not a path: expected a leading slash`)
    const { body, ...call } = options
    const anyStatus = call.endpoint !== undefined
    const request = { ...call, ...encodeJson(body), method, target, anyStatus }
    const { status, text, endpoint, denial, isStale } = await this.#http.request(request)
    return { status, text, endpoint, ...(denial !== undefined && { denial }), ...(isStale && { stale: true }) }
  }

  /**
   * Raises the store index, as at the end of a migration, so that new in-order keys sort after the copied ones. Older watches get "index
   * cleared", unless `keepsHistory` is set. It is idempotent, and needs root if authentication is enabled.
   * @param to The minimum index.
   * @returns the new index. @throws ApiError 404 on etcd; ClientError.
   */
  async advanceIndex(to: number, options: CallOptions & { readonly keepsHistory?: boolean } = {}): Promise<number> {
    const request = {
      ...options,
      ...encodeJson(options.keepsHistory === true ? { skipTo: to } : { to }),
      repeatable: true,
    }
    const response = await this.#http.request({
      ...request,
      method: 'POST',
      target: '/muster/v1/index',
    })
    if (response.status !== 200) throw errorOf(response)
    return Number(parseJson(response)['index'])
  }

  /** Closes all connections. Watch loops end, and calls in progress reject with `MUSTER_CLIENT_CLOSED`. */
  async close(): Promise<void> {
    this.#sync.close()
    await this.#http.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}
