/**
 * `Keys`, the client's API for reading, writing, listing and watching keys.
 *
 * Method names follow etcdctl and the v2 API. `create` makes an in-order key.
 */
import { ErrorCode } from '../../api.ts'
import type { DocumentValue } from '../../document/json.ts'
import { ApiError } from '../errors.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import type { Response } from '../transport/transport.ts'
import { type FollowOptions, followTree, type View } from '../watch/follow.ts'
import type { Position } from '../watch/history.ts'
import { type PollOptions, type PollResult, pollOnce } from '../watch/poll.ts'
import { normalizeKeyPath, type Watched, type WatchOptions, watchKey } from '../watch/watch.ts'
import { planRevert, readHistory, revert, transact } from './change-requests.ts'
import type { Committed, HistoryPage, HistoryQuery, PlannedChange, Txn } from './changes.ts'
import { decodeWith, encodeWith } from './codec.ts'
import { type FoundDocument, readDocument } from './document.ts'
import type {
  CallOptions,
  Condition,
  Decoding,
  DeleteOptions,
  Found,
  GetOptions,
  ListOptions,
  RefreshOptions,
  WriteOptions,
} from './key-options.ts'
import type { ListedNode } from './listing-parser.ts'
import { type Listing, streamNodes } from './listing-stream.ts'
import { type EventJson, parseEvent } from './node.ts'
import { Prefix } from './prefix.ts'
import { type Renewed, renew } from './renew.ts'
import { encodeForm, encodeQuery, keyTarget, type QueryParams } from './target.ts'

/** A server can take this long to prepare a listing of a million keys before it sends the first byte. */
const LISTING_TIMEOUT_MS = 180_000

/** Keys of one cluster, or those of a namespace in it. */
export class Keys {
  readonly #http: Http
  readonly #prefix: Prefix

  /** Internal. Use `new MusterClient` or `namespace` instead. */
  constructor(http: Http, prefix: Prefix) {
    this.#http = http
    this.#prefix = prefix
  }

  /** The directory of this namespace. Empty for the whole tree. */
  get prefix(): string {
    return this.#prefix.text
  }

  /** Aborted when the client is closed. */
  get closed(): AbortSignal {
    return this.#http.closed
  }

  /**
   * Returns a `Keys` whose paths, in arguments and results, are relative to a directory. The `reason` of errors still has full keys. It is
   * valid for as long as the client is open.
   * @throws RangeError if the prefix has a `.` or `..` segment.
   */
  namespace(prefix: string): Keys {
    return new Keys(this.#http, this.#prefix.subNamespace(prefix))
  }

  /** Reads a key, or a directory with its direct children. @throws ApiError 100 if it does not exist; ClientError. */
  get(path: string, options?: GetOptions): Promise<Found>
  get<T>(path: string, options: GetOptions & Decoding<T>): Promise<Found<T>>
  async get<T>(path: string, options: GetOptions & Partial<Decoding<T>> = {}): Promise<Found<T>> {
    const { quorum, recursive, sorted, queueTicket, codec } = options
    const target = keyTarget(this.#prefix.toFullKey(path), { quorum, recursive, sorted, queueTicket })
    const response = await this.#http.request({ ...callOptionsOf(options), method: 'GET', target })
    const event = this.#eventOf(response)
    const { value } = event.node
    return toFound(response, event, value === undefined ? undefined : decodeWith(codec, path, value))
  }

  /** Writes a value unconditionally, and creates missing parent directories. @throws ApiError 102 on a directory; ClientError. */
  set(path: string, value: string, options?: WriteOptions): Promise<Found>
  set<T>(path: string, value: T, options: WriteOptions & Decoding<T>): Promise<Found<T>>
  set<T>(path: string, value: T, options: WriteOptions & Partial<Decoding<T>> = {}): Promise<Found<T>> {
    return this.#write('PUT', path, value, options, {}, false)
  }

  /**
   * Creates an in-order key in a directory. The server names it with an increasing 20-digit number, which is in `node.key`. It is not
   * retried after a lost response: if an error is not `definite`, check for your value before you call again.
   * @throws ApiError 104 if the path is not a directory; ClientError.
   */
  create(path: string, value: string, options?: WriteOptions): Promise<Found>
  create<T>(path: string, value: T, options: WriteOptions & Decoding<T>): Promise<Found<T>>
  create<T>(path: string, value: T, options: WriteOptions & Partial<Decoding<T>> = {}): Promise<Found<T>> {
    return this.#write('POST', path, value, options, {}, false)
  }

  /**
   * Writes a value if the key does not exist. It may be retried, so an error 105 that is not `definite` may be caused by the first attempt.
   * @throws ApiError 105 if the key exists; ClientError.
   */
  add(path: string, value: string, options?: WriteOptions): Promise<Found>
  add<T>(path: string, value: T, options: WriteOptions & Decoding<T>): Promise<Found<T>>
  add<T>(path: string, value: T, options: WriteOptions & Partial<Decoding<T>> = {}): Promise<Found<T>> {
    return this.#write('PUT', path, value, options, { prevExist: false }, true)
  }

  /** Writes a value if the key exists. @throws ApiError 100 if it does not; ClientError. */
  update(path: string, value: string, options?: WriteOptions): Promise<Found>
  update<T>(path: string, value: T, options: WriteOptions & Decoding<T>): Promise<Found<T>>
  update<T>(path: string, value: T, options: WriteOptions & Partial<Decoding<T>> = {}): Promise<Found<T>> {
    return this.#write('PUT', path, value, options, { prevExist: true }, false)
  }

  /**
   * Compare and swap. It may be retried, so an error 101 that is not `definite` may be caused by the first attempt.
   * @throws ApiError 101 if the condition fails, 100 if the key does not exist; RangeError without a condition; ClientError.
   */
  cas(path: string, value: string, options: Condition & WriteOptions): Promise<Found>
  cas<T>(path: string, value: T, options: Condition & WriteOptions & Decoding<T>): Promise<Found<T>>
  async cas<T>(path: string, value: T, options: Condition & WriteOptions & Partial<Decoding<T>>): Promise<Found<T>> {
    return this.#write('PUT', path, value, options, conditionOf(options, true), true)
  }

  /** Compare and delete. It may be retried like `cas`. @throws ApiError 101, 100, 102; RangeError; ClientError. */
  async cad(path: string, options: Condition & CallOptions): Promise<Found> {
    const target = keyTarget(this.#prefix.toFullKey(path), conditionOf(options, true))
    const response = await this.#http.request({ ...callOptionsOf(options), method: 'DELETE', target, repeatable: true })
    return toFound<string>(response, this.#eventOf(response), undefined)
  }

  /**
   * Sets a new TTL on a key or directory without waking watchers, with an optional condition. Needs muster, or etcd 2.3 or later.
   * @throws ApiError 100; ClientError.
   */
  async refresh(path: string, options: RefreshOptions): Promise<Found> {
    const condition = conditionOf(options, false)
    const form = encodeForm({ refresh: true, prevExist: true, ttl: options.ttl, ...condition })
    const repeatable = options.prevIndex !== undefined || options.prevValue !== undefined
    return this.#send('PUT', path, form, options, repeatable)
  }

  /**
   * Resets the TTLs of up to 10,000 keys with one request, without waking watchers. muster only.
   * @throws ApiError with status 404 on other servers, and 409 while a member runs an older version; ClientError.
   */
  renew(paths: readonly string[], options: CallOptions & { readonly ttl: number }): Promise<Renewed> {
    return renew(this.#http, this.#prefix, paths, options.ttl, callOptionsOf(options))
  }

  /** Deletes a key. @throws ApiError 100 if it does not exist, 102 and 108 on directories; ClientError. */
  async delete(path: string, options: DeleteOptions = {}): Promise<Found> {
    const target = keyTarget(this.#prefix.toFullKey(path), { dir: options.dir, recursive: options.recursive })
    const response = await this.#http.request({ ...callOptionsOf(options), method: 'DELETE', target })
    return toFound<string>(response, this.#eventOf(response), undefined)
  }

  /** Creates a directory. @throws ApiError 105 if the path exists; ClientError. */
  mkdir(path: string, options: WriteOptions = {}): Promise<Found> {
    const form = encodeForm({ dir: true, prevExist: false, ttl: options.ttl })
    return this.#send('PUT', path, form, options, true)
  }

  /** Creates a directory, replacing any value at the path. @throws ApiError 102 if it is already a directory; ClientError. */
  setDir(path: string, options: WriteOptions = {}): Promise<Found> {
    return this.#send('PUT', path, encodeForm({ dir: true, ttl: options.ttl }), options, false)
  }

  /** Changes the TTL of a directory; undefined makes it permanent. @throws ApiError 100; ClientError. */
  updateDir(path: string, options: WriteOptions = {}): Promise<Found> {
    return this.#send('PUT', path, encodeForm({ dir: true, prevExist: true, ttl: options.ttl }), options, false)
  }

  /** Creates an in-order directory that the server names. @throws as `create`. */
  createDir(path: string, options: WriteOptions = {}): Promise<Found> {
    return this.#send('POST', path, encodeForm({ dir: true, ttl: options.ttl }), options, false)
  }

  /** Streams a whole subtree. @throws ApiError 100; ApiError 404 with code 0 for `hidden` on etcd; ClientError. */
  async list(path: string, options: ListOptions = {}): Promise<Listing> {
    const full = this.#prefix.toFullKey(path)
    const target =
      options.hidden === true
        ? `/muster/v1/export?${encodeQuery({ path: full })}`
        : keyTarget(full, { recursive: true })
    const timeoutMs = options.timeoutMs ?? LISTING_TIMEOUT_MS
    const response = await this.#http.open({ ...callOptionsOf(options), method: 'GET', target, timeoutMs })
    return {
      index: response.index,
      clusterId: response.clusterId,
      ...(response.isStale && { stale: true }),
      nodes: streamNodes(response, this.#prefix, this.#http, options.signal),
    }
  }

  /** Reads one node without its children, however many it has. Undefined if it does not exist. @throws ApiError; ClientError. */
  async peek(path: string, options: CallOptions = {}): Promise<ListedNode | undefined> {
    try {
      const target = keyTarget(this.#prefix.toFullKey(path), {})
      const response = await this.#http.open({ ...callOptionsOf(options), method: 'GET', target })
      for await (const [node] of streamNodes(response, this.#prefix, this.#http, options.signal)) return node
    } catch (error) {
      if (!isNotFoundError(error)) throw error
    }
    return undefined
  }

  /** Returns the current store index and the cluster id, by reading a key that does not exist. */
  async position(options: CallOptions = {}): Promise<Position> {
    const target = keyTarget(this.#prefix.toFullKey('/_muster_position'), {})
    const response = await this.#http.request({ ...callOptionsOf(options), method: 'GET', target })
    const { status, index, clusterId } = response
    if (status !== 200 && status !== 404) throw errorOf(response)
    return { index, clusterId }
  }

  /** One long poll for at most one event. @throws ApiError with code 401 if the history no longer has the index; ClientError. */
  async poll(path: string, options: PollOptions): Promise<PollResult> {
    const polled = await pollOnce(this.#http, this.#prefix.toFullKey(path), options)
    return polled.event === undefined ? polled : { ...polled, event: this.#prefix.relativeEvent(polled.event) }
  }

  /**
   * Yields each event of a key or subtree once, in order. It survives broken connections and failovers, and ends when the signal aborts or
   * the client is closed. Events are fetched on demand, so a slow reader causes no buffering. If events were lost, it yields `resync` and
   * continues from there, and the caller should read everything again.
   * @throws ApiError or ClientError if a retry would not help.
   */
  watch(path: string, options: WatchOptions = {}): AsyncGenerator<Watched, void, void> {
    return watchKey(this.#http, this.#prefix, path, options)
  }

  /**
   * Yields a view of a subtree, now and after each change. A missing path gives an empty view. It reads once and then applies events, and
   * reads again if events were lost. It ends like `watch`. Hidden keys are left out, and so is a directory that was created only for a
   * hidden key, since there is no event for it.
   * @throws ClientError `MUSTER_CLIENT_ANSWER_TOO_LARGE` if the subtree exceeds the limits; otherwise as `watch`.
   */
  follow(path: string, options: FollowOptions = {}): AsyncGenerator<View, void, void> {
    return followTree(this.#http, this.#prefix, path, options)
  }

  /**
   * Applies all changes atomically if the conditions hold. muster only. It is not retried after a lost response: if an error is not
   * `definite`, read to find the outcome.
   * @throws TxnError if a condition or a change fails; ApiError; ClientError.
   */
  async txn(txn: Txn, options: CallOptions = {}): Promise<Committed> {
    return transact(this.#http, this.#prefix, txn, callOptionsOf(options))
  }

  /**
   * Linearizably reads the document that `muster apply` wrote at a path, with its lists, order and types, and all later changes to its
   * keys. Keys with a TTL are left out. `T` is not checked.
   * @throws ApiError 100 if the path does not exist; ClientError.
   */
  async document<T = DocumentValue>(path: string, options: CallOptions = {}): Promise<FoundDocument<T>> {
    // Read outside the namespace, since the hidden key that records the document's structure may be in a parent directory.
    const rootKeys = new Keys(this.#http, new Prefix(''))
    return readDocument(
      { get: (key, getOptions) => rootKeys.get(key, { ...options, ...getOptions }) },
      normalizeKeyPath(this.#prefix.toFullKey(path)),
    )
  }

  /** The past changes of a key or subtree, with times and authors. muster only. @throws ApiError; ClientError. */
  async history(path: string, options: HistoryQuery & CallOptions = {}): Promise<HistoryPage> {
    return readHistory(this.#http, this.#prefix, path, options, callOptionsOf(options))
  }

  /**
   * Undoes the change or transaction at an index, with a new transaction. muster only.
   * @throws ApiError 101 if its keys have changed since, 401 if the history no longer has it; ClientError.
   */
  revert(index: number, options: { readonly note?: string | undefined } & CallOptions = {}): Promise<Committed> {
    return revert(this.#http, this.#prefix, index, options.note, callOptionsOf(options))
  }

  /** Returns the changes that `revert` would make. @throws as `revert`. */
  planRevert(index: number, options: CallOptions = {}): Promise<readonly PlannedChange[]> {
    return planRevert(this.#http, this.#prefix, index, callOptionsOf(options))
  }

  async #write<T>(
    method: 'PUT' | 'POST',
    path: string,
    value: T,
    options: WriteOptions & Partial<Decoding<T>>,
    parameters: QueryParams,
    repeatable: boolean,
  ): Promise<Found<T>> {
    const form = encodeForm({ value: encodeWith(options.codec, path, value), ttl: options.ttl, ...parameters })
    return { ...(await this.#send(method, path, form, options, repeatable)), value }
  }

  async #send(
    method: 'PUT' | 'POST',
    path: string,
    form: string,
    options: CallOptions & { readonly brief?: boolean },
    repeatable: boolean,
  ): Promise<Found> {
    const target = keyTarget(this.#prefix.toFullKey(path), { noValueOnSuccess: options.brief })
    const response = await this.#http.request({ ...callOptionsOf(options), method, target, form, repeatable })
    const event = this.#eventOf(response)
    return toFound(response, event, event.node.value)
  }

  #eventOf(response: Response): EventJson {
    if (response.status !== 200 && response.status !== 201) throw errorOf(response)
    return this.#prefix.relativeEvent(parseEvent(response.text, response.isRead))
  }
}

/** Whether an error means that the path does not exist. */
export function isNotFoundError(error: unknown): error is ApiError {
  return error instanceof ApiError && (error.code === ErrorCode.keyNotFound || error.code === ErrorCode.notDirectory)
}

function callOptionsOf({ signal, timeoutMs, attemptsMax, endpoint }: CallOptions): CallOptions {
  return { signal, timeoutMs, attemptsMax, endpoint }
}

function toFound<T>(response: Response, { action, node, prevNode }: EventJson, value: T | undefined): Found<T> {
  const { index, raftIndex, raftTerm, clusterId, status } = response
  const found = { action, node, value, index, raftIndex, raftTerm, clusterId, created: status === 201 }
  if (response.isStale && response.isRead) return { ...found, stale: true }
  return prevNode === undefined ? found : { ...found, prevNode }
}

/** Validates a condition. Servers treat index 0 as no condition, and would write unconditionally. */
function conditionOf({ prevIndex, prevValue }: Condition, isRequired: boolean): QueryParams {
  if (prevIndex !== undefined && !(Number.isSafeInteger(prevIndex) && prevIndex > 0)) {
    throw new RangeError(`prevIndex is ${prevIndex}: expected a whole number from 1 on`)
  }
  if (prevValue === '') throw new RangeError('prevValue is empty: the API cannot compare with that')
  if (isRequired && prevIndex === undefined && prevValue === undefined) {
    throw new RangeError('no condition is given: expected prevIndex or prevValue')
  }
  return { prevIndex, prevValue }
}
