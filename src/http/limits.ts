/**
 * The limits of the client API, with their units and defaults.
 *
 * Each comment states what happens beyond the limit, and names the file that enforces it. The limits enforced by `node:http` are set in
 * `connections/listeners.ts`.
 */
export interface HttpLimits {
  /** The size of a request body. If exceeded: error 210 `http: POST too large`, and the rest is discarded. `request/body.ts`. */
  readonly bodyBytesMax: number
  /** The size of a value in UTF-8. 0 allows any value that fits into a body. If exceeded: error 209. `keys/key-limits.ts`. */
  readonly valueBytesMax: number
  /** The total size of all bodies that are being received or queued, except small ones. If exceeded: error 300. `request/body.ts`. */
  readonly bodiesBytesMax: number
  /**
   * The total size of the large writes in progress. A write that exceeds it runs alone. Further writes are queued.
   * `keys/large-write-queue.ts`.
   */
  readonly largeWritesBytesMax: number
  /** How long a large write may be queued. If exceeded: error 300. `keys/large-write-queue.ts`. */
  readonly largeWaitMsMax: number
  /** The size of the request line and headers. If exceeded: 431, and the connection is closed. `node:http`. */
  readonly headerBytesMax: number
  /**
   * The size of a key in UTF-8, and its number of path segments. For a POST, both include the generated name. If exceeded: error 209. Each
   * ancestor directory has its own record and row with its full path, so a key's cost grows with its depth times its length.
   * `keys/key-limits.ts`.
   */
  readonly keyBytesMax: number
  readonly keySegmentsMax: number
  /** Open connections, across all listeners. Further connections are closed immediately. `connections/connection-limit.ts`. */
  readonly connectionsMax: number
  /**
   * The process's limit of open files. A warning is logged when a connection gets one of the last descriptors.
   * `connections/connection-limit.ts`.
   */
  readonly openFilesMax: number
  /** Like `connectionsMax`, for the listeners that serve only metrics. */
  readonly metricsConnectionsMax: number
  /**
   * Pipelined requests queued on one connection, not counting those in one more read. At the limit, reading pauses until the queue shrinks,
   * and a disconnect goes unnoticed during that time. `connections/pipelining.ts`.
   */
  readonly pipelinedMax: number
  /** Open watches (if exceeded: error 300, `keys/watch.ts`), and open blocking queries (if exceeded: 429, `consul/blocked-queries.ts`). */
  readonly watchersMax: number
  /** Writes and quorum reads in flight. If exceeded: error 300. `keys/handler.ts`. */
  readonly inFlightMax: number
  /**
   * Requests waiting for an etcd 0.4 lock. If exceeded: error 300. Each waiter writes twice per TTL, but at most twice a second.
   * `etcd/legacy/locks.ts`.
   */
  readonly locksMax: number
  /**
   * Listings rendered concurrently (if exceeded: error 300, `keys/handler.ts`), and requests waiting for a digest of the store (if
   * exceeded: 503, `muster/status.ts`).
   */
  readonly listingsMax: number
  /**
   * Passwords waiting to be hashed, from uncached logins and password changes. If exceeded: error 300, or 503 at `/v2/auth` and
   * `/v2/members`. `auth/logins.ts`, which also has limits per client address.
   */
  readonly passwordsWaitingMax: number
  /** Concurrent exports, and concurrent snapshots. If exceeded: 503. `muster/export.ts`, `muster/snapshot.ts`. */
  readonly exportsMax: number
  /**
   * The total size of the Consul API responses being rendered or sent. Identical responses count once. If exceeded: 503.
   * `consul/shared-bodies.ts`.
   */
  readonly catalogBytesMax: number
  /** Keys in one response of Consul's key-value API. If exceeded: 413. `consul/kv.ts`. */
  readonly consulKeysMax: number
  /**
   * The size of the cache of Consul API responses, and also of the cache of small listings. The oldest are evicted.
   * `response/body-cache.ts`.
   */
  readonly bodyCacheBytesMax: number
  /** Concurrent history searches, for `history` and `revert`. If exceeded: error 300. `changes/history-searcher.ts`. */
  readonly historyReadsMax: number
  /** Bytes buffered for one slow stream. Further events are sent from the history as the client reads. `keys/fan-out.ts`. */
  readonly streamBufferBytesMax: number
  /**
   * The time from a request's first byte to the end of its headers. For the first request it starts when the connection opens. If exceeded:
   * 408, and the connection is closed. `node:http`.
   */
  readonly headersMsMax: number
  /** The time from a request's first byte to the end of its body. If exceeded: 408, and the connection is closed. `node:http`. */
  readonly requestMsMax: number
  /** How often `headersMsMax` and `requestMsMax` are checked. `node:http`. */
  readonly timeoutCheckIntervalMs: number
  /** How long a client may leave a response unread. If exceeded, the connection is closed. `response/send.ts`, `keys/listing.ts`. */
  readonly stallMsMax: number
  /** How long all listings and digests together may block the event loop before they yield. `keys/time-slicer.ts`. */
  readonly sliceMsMax: number
}

export const HTTP_LIMITS: HttpLimits = {
  bodyBytesMax: 10 * 1024 * 1024,
  valueBytesMax: 0,
  bodiesBytesMax: 256 * 1024 * 1024,
  largeWritesBytesMax: 4 * 1024 * 1024,
  largeWaitMsMax: 5_000,
  headerBytesMax: 64 * 1024,
  keyBytesMax: 4096,
  keySegmentsMax: 256,
  connectionsMax: 20_000,
  openFilesMax: Number.POSITIVE_INFINITY,
  metricsConnectionsMax: 64,
  pipelinedMax: 64,
  watchersMax: 100_000,
  inFlightMax: 20_000,
  locksMax: 10_000,
  listingsMax: 64,
  exportsMax: 4,
  catalogBytesMax: 256 * 1024 * 1024,
  consulKeysMax: 100_000,
  bodyCacheBytesMax: 8 * 1024 * 1024,
  historyReadsMax: 8,
  passwordsWaitingMax: 1000,
  streamBufferBytesMax: 1024 * 1024,
  headersMsMax: 60_000,
  requestMsMax: 300_000,
  timeoutCheckIntervalMs: 5_000,
  stallMsMax: 120_000,
  sliceMsMax: 5,
}
