/** What load is asked for and what comes back: shared by load.ts and the worker process. */

/** A load: so many connections, each with one request at a time. */
export interface LoadSpec {
  /** Of one member, without a path. */
  readonly url: string
  /** `mixed`: nine GETs to a PUT. */
  readonly method: 'PUT' | 'GET' | 'mixed'
  readonly connections: number
  readonly seconds: number
  /** Requests go to so many keys: at random, or in turn with `operationsMax`. 0: each names a new one. */
  readonly keys: number
  /** `flat`: `/v2/keys/bench/N`. `nested`: `/v2/keys/bulk/N/1000/N`, which only our worker can do. */
  readonly layout: 'flat' | 'nested'
  readonly valueBytes: number
  /** Appended to each path; empty or beginning with `?`. */
  readonly query: string
  /** The header of that name; missing: none is sent. */
  readonly authorization?: string
  /** The body of each PUT, instead of a value of `valueBytes`. */
  readonly form?: string
  /** Each request has a connection of its own. */
  readonly closes?: boolean
  /** Ends after so many operations and not by the time. Only our worker can do this. */
  readonly operationsMax?: number
}

/** What a load did. */
export interface LoadResult {
  readonly operations: number
  readonly seconds: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  /** Answers of 400 and above, timeouts, and failures of connections. */
  readonly errors: number
}

/** A load of prepared requests. */
export interface ReplaySpec extends Pick<LoadSpec, 'url' | 'connections' | 'seconds'> {
  /** Connections open at once, but the load and its seconds begin at this time of `Date.now`. */
  readonly fromMs: number
}

export interface ReplayResult extends LoadResult {
  /** Of all answers, with their heads. */
  readonly bytes: number
}
