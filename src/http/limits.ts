/**
 * The bounds of the client API, each with what happens when it is reached.
 *
 * Owns: names, units and defaults. Who enforces a limit is named beside it; those of `node:http` are set in `server.ts`.
 */
export interface HttpLimits {
  /** Bytes of a form. One more: error 210 `http: POST too large`, and the rest is thrown away. `request/body.ts`. */
  readonly bodyBytesMax: number
  /** Bytes of a value in UTF-8; 0: as many as a form has room for. More: error 209. `keys/key-limits.ts`. */
  readonly valueBytesMax: number
  /** Bytes of all forms that are being received or wait for their turn, small ones aside. More: error 300. `request/body.ts`. */
  readonly bodiesBytesMax: number
  /** Bytes of large forms whose writes are carried out at a time; a longer one is alone. More wait. `keys/large-work.ts`. */
  readonly largeBytesMax: number
  /** Milliseconds for which they wait. Longer: error 300. `keys/large-work.ts`. */
  readonly largeWaitMsMax: number
  /** Bytes of a request's line and headers. More: 431, and the connection closes. `node:http`. */
  readonly headBytesMax: number
  /**
   * Bytes of a key in UTF-8, and names in it; for a POST with the name that it will make. More: error 209. Each directory on
   * the way to a key has a record and a row of its own with its whole path, so what a key costs grows with its depth times
   * its length. `keys/key-limits.ts`.
   */
  readonly keyBytesMax: number
  readonly keySegmentsMax: number
  /** Open connections of all listeners together. One more is closed at once. `connections/connection-limit.ts`. */
  readonly connectionsMax: number
  /** Files that this process may have open. When a connection gets one of the last: a line in the log. `connections/connection-limit.ts`. */
  readonly openFilesMax: number
  /** The same as `connectionsMax` for all listeners that serve metrics only. */
  readonly metricsConnectionsMax: number
  /**
   * Requests that may wait on one connection for the answers to those before, beside what one more read brings. More: nothing is read
   * from it until there are fewer; meanwhile it is not seen when the client goes away. `connections/pipelining.ts`.
   */
  readonly pipelinedMax: number
  /** Watches waiting or streaming. One more: error 300. `keys/watch.ts`. And blocking queries; one more: 429. `consul/waiters.ts`. */
  readonly watchersMax: number
  /** Writes and quorum reads waiting for their answer. One more: error 300. `keys/handler.ts`. */
  readonly inFlightMax: number
  /**
   * Requests waiting for locks of 0.4. One more: error 300. Each that waits writes twice in its TTL, but no more than twice a second.
   * `etcd/legacy/locks.ts`.
   */
  readonly locksMax: number
  /**
   * Listings being rendered at a time. One more: error 300. `keys/handler.ts`. And requests that wait for a digest; one more:
   * 503. `muster/status.ts`.
   */
  readonly listingsMax: number
  /**
   * Passwords that wait to be hashed: those of logins that are not remembered, and new ones. One more: error 300, and 503 at
   * `/v2/auth` and `/v2/members`. `auth/logins.ts`, which has bounds for one client address besides.
   */
  readonly passwordsWaitingMax: number
  /** Exports being rendered at a time, and snapshots being sent. One more: 503. `muster/export.ts`, `muster/snapshot.ts`. */
  readonly exportsMax: number
  /** Bytes of answers of Consul's API that are being rendered or sent; equal ones count once. More: 503. `consul/shared-bodies.ts`. */
  readonly catalogBytesMax: number
  /** Keys in one answer of Consul's key-value API. More: 413. `consul/kv.ts`. */
  readonly consulKeysMax: number
  /** Bytes of such answers that are kept for the next request, and as many of small listings. More: the oldest go. `response/kept-bodies.ts`. */
  readonly keptBytesMax: number
  /** Searches of the history at a time, for `history` and `revert`. One more: error 300. `changes/past.ts`. */
  readonly historyReadsMax: number
  /**
   * Bytes that may wait in this process for one slow stream. More: it gets the rest from the history, as it reads.
   * `keys/fan-out.ts`.
   */
  readonly streamBufferBytesMax: number
  /**
   * Milliseconds from a request's first byte (the first request: from the opening of its connection) to the end of its head.
   * Later: 408, and the connection closes. `node:http`.
   */
  readonly headMsMax: number
  /** Milliseconds from a request's first byte to the end of its body. Later: the same. `node:http`. */
  readonly requestMsMax: number
  /** Milliseconds between looks for requests that are too slow. `node:http`. */
  readonly slowLookMs: number
  /** Milliseconds for which a client may leave an answer unread. Later: the connection closes. `response/send.ts`, `keys/listing.ts`. */
  readonly stallMsMax: number
  /** Milliseconds that all listings and digests together may hold the loop before others get a turn. `keys/slices.ts`. */
  readonly sliceMsMax: number
}

export const HTTP_LIMITS: HttpLimits = {
  bodyBytesMax: 10 * 1024 * 1024,
  valueBytesMax: 0,
  bodiesBytesMax: 256 * 1024 * 1024,
  largeBytesMax: 4 * 1024 * 1024,
  largeWaitMsMax: 5_000,
  headBytesMax: 64 * 1024,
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
  keptBytesMax: 8 * 1024 * 1024,
  historyReadsMax: 8,
  passwordsWaitingMax: 1000,
  streamBufferBytesMax: 1024 * 1024,
  headMsMax: 60_000,
  requestMsMax: 300_000,
  slowLookMs: 5_000,
  stallMsMax: 120_000,
  sliceMsMax: 5,
}
