/** The load generator's input and result types, shared by load.ts and the worker processes. */

/** A load to generate. Each connection sends one request at a time. */
export interface LoadSpec {
  /** The URL of one member, without a path. */
  readonly url: string
  /** `mixed` sends nine GETs for each PUT. */
  readonly method: 'PUT' | 'GET' | 'mixed'
  readonly connections: number
  readonly seconds: number
  /** The number of distinct keys, chosen at random, or in sequence with `operationsMax`. With 0, each request uses a new key. */
  readonly keys: number
  /** `flat` uses `/v2/keys/bench/N`. `nested` uses `/v2/keys/bulk/N/1000/N` and is supported only by load-worker.ts. */
  readonly layout: 'flat' | 'nested'
  readonly valueBytes: number
  /** Appended to each path; empty or beginning with `?`. */
  readonly query: string
  /** The value of the Authorization header, if one is sent. */
  readonly authorization?: string
  /** The body of each PUT, instead of a value of `valueBytes`. */
  readonly form?: string
  /** Whether the connection is closed after each request. */
  readonly closes?: boolean
  /** Stops after this many operations instead of after `seconds`. Supported only by load-worker.ts. */
  readonly operationsMax?: number
}

/** The result of a load run. */
export interface LoadRunResult {
  readonly operations: number
  readonly seconds: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  /** Responses with status 400 or above, timeouts and connection failures. */
  readonly errors: number
}

/** A load of prepared requests. */
export interface ReplaySpec extends Pick<LoadSpec, 'url' | 'connections' | 'seconds'> {
  /** The `Date.now` time at which the load starts and from which `seconds` counts. Connections are opened immediately. */
  readonly fromMs: number
}

export interface ReplayLoadResult extends LoadRunResult {
  /** The total size of all responses, including headers. */
  readonly bytes: number
}
