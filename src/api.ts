/**
 * The public v2 API contract: JSON shapes, numeric error codes, their messages and HTTP statuses. This file has no logic.
 */

/** Error codes of the keys API. Only the lock module of etcd 0.4 uses 205 to 208. Codes are part of the API and are never reused. */
export const ErrorCode = {
  keyNotFound: 100,
  compareFailed: 101,
  notFile: 102,
  notDirectory: 104,
  keyExists: 105,
  rootReadOnly: 107,
  directoryNotEmpty: 108,
  unauthorized: 110,
  prevValueRequired: 201,
  ttlNotNumber: 202,
  indexNotNumber: 203,
  timeoutNotNumber: 205,
  nameRequired: 206,
  indexOrValueRequired: 207,
  indexAndValue: 208,
  invalidField: 209,
  invalidForm: 210,
  refreshValue: 211,
  refreshTtlRequired: 212,
  raftInternal: 300,
  leaderElection: 301,
  eventIndexCleared: 401,
  /** Sent only by members that run 1.3.0, and only under `/muster/v1/`. */
  upgradeRequired: 600,
} as const
export type ErrorCode = (typeof ErrorCode)[keyof typeof ErrorCode]

/** The highest store index that `/muster/v1/index` can advance to. The safe integers above it last for centuries of writes. */
export const ADVANCED_INDEX_MAX = 2 ** 52

/** Size limits of one transaction. */
export const TRANSACTION_LIMITS = {
  changesMax: 10_000,
  conditionsMax: 10_000,
  /** Conditions with `unchangedSince`. The limit is low because a member that runs 1.3.0 scans all keys below the directory for each one. */
  unchangedMax: 16,
  /** Distinct ancestor directories of the changed keys. Each may have to be created. */
  directoriesMax: 30_000,
  /**
   * Total size of the refreshed values, counted once per refresh. The response repeats them, and the next checkpoint writes them in one
   * batch.
   */
  refreshedBytesMax: 32 * 1024 * 1024,
  noteCharsMax: 1024,
} as const

/** Keys that one request may renew. */
export const RENEWED_KEYS_MAX = 10_000

/** Keys that one stream of events may watch. */
export const STREAM_KEYS_MAX = 1000

/** Appears in the cause of error 300 when the member would deny the request, but may not have the latest users, roles and tokens. */
export const ACCESS_UNCONFIRMED = 'MUSTER_ACCESS_UNCONFIRMED'

/** Whether the `code` of an error response means that a membership change was rejected before it was proposed. */
export function isRejectedChange(code: string | undefined): boolean {
  return code === 'MUSTER_MEMBERS_UNSETTLED' || code === 'MUSTER_LAST_MEMBER' || code === 'MUSTER_OVERLOADED'
}

/** Message and HTTP status of each code. */
export const ERRORS: Readonly<Record<ErrorCode, { readonly status: number; readonly message: string }>> = {
  100: { status: 404, message: 'Key not found' },
  101: { status: 412, message: 'Compare failed' },
  102: { status: 403, message: 'Not a file' },
  104: { status: 400, message: 'Not a directory' },
  105: { status: 412, message: 'Key already exists' },
  107: { status: 400, message: 'Root is read only' },
  108: { status: 403, message: 'Directory not empty' },
  110: { status: 401, message: 'The request requires user authentication' },
  201: { status: 400, message: 'PrevValue is Required in POST form' },
  202: { status: 400, message: 'The given TTL in POST form is not a number' },
  203: { status: 400, message: 'The given index in POST form is not a number' },
  205: { status: 400, message: 'The given timeout in POST form is not a number' },
  206: { status: 400, message: 'Name is required in POST form' },
  207: { status: 400, message: 'Index or value is required' },
  208: { status: 400, message: 'Index and value cannot both be specified' },
  209: { status: 400, message: 'Invalid field' },
  210: { status: 400, message: 'Invalid POST form' },
  211: { status: 400, message: 'Value provided on refresh' },
  212: { status: 400, message: 'A TTL must be provided on refresh' },
  300: { status: 500, message: 'Raft Internal Error' },
  301: { status: 500, message: 'During Leader Election' },
  401: { status: 400, message: 'The event in requested index is outdated and cleared' },
  600: { status: 409, message: 'A member has to be upgraded first' },
}

/** The `action` field of a response or watch event. Add new actions at the end. */
export type Action = 'get' | 'set' | 'create' | 'update' | 'compareAndSwap' | 'delete' | 'compareAndDelete' | 'expire'

/** A member as `/v2/members` shows it. */
export interface MemberJson {
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly clientURLs: readonly string[]
}

/** Body of `/v2/stats/store`, in wire order. */
export interface StoreStatsJson {
  getsSuccess: number
  getsFail: number
  setsSuccess: number
  setsFail: number
  deleteSuccess: number
  deleteFail: number
  updateSuccess: number
  updateFail: number
  createSuccess: number
  createFail: number
  compareAndSwapSuccess: number
  compareAndSwapFail: number
  compareAndDeleteSuccess: number
  compareAndDeleteFail: number
  expireCount: number
  watchers: number
}

/** Request counts of one client address. */
export interface ClientJson {
  readonly address: string
  /** The last user who logged in from this address. */
  user?: string
  requests: number
  /** The number of requests that a limit rejected. */
  refused: number
  /** The limit that most recently rejected a request from this address. */
  limit?: string
}

/** Body of `/muster/v1/clients`. */
export interface ClientsJson {
  /** The length of the period that the counts cover. */
  readonly seconds: number
  /** The clients with the most requests. */
  readonly busiest: readonly ClientJson[]
  /** The clients with the most rejected requests. */
  readonly refused: readonly ClientJson[]
}

/** The format of every token. Secret scanners can search for it. */
export const TOKEN_PATTERN = /^muster_[0-9a-f]{48}$/

/** A token, as `/muster/v1/tokens` lists it. Times are RFC 3339. */
export interface TokenJson {
  /** The first 16 hex digits of its SHA-256. */
  readonly id: string
  readonly user: string
  readonly created: string
  /** Absent if the token never expires. */
  readonly expiration?: string | undefined
  readonly note?: string | undefined
}

/** Roles that every cluster has, beside `root`. */
export const BUILT_IN_ROLES = {
  backup: 'muster:backup',
  monitor: 'muster:monitor',
  discovery: 'muster:discovery',
} as const

/** The names that work in a `/v2/auth` path. A user's name must also work in Basic authentication, where a colon ends it. */
export const AUTH_NAMES = {
  user: { pattern: '^(?!\\.\\.?$)[^/:]{1,256}$', rule: 'must have 1 to 256 characters, and no slash or colon' },
  role: { pattern: '^(?!\\.\\.?$)[^/]{1,256}$', rule: 'must have 1 to 256 characters, and no slash' },
} as const

/** The desired users and roles, as sent to `/muster/v1/access`. */
export interface AccessJson {
  readonly users: readonly { readonly user: string; readonly roles: readonly string[] }[]
  readonly roles: readonly {
    readonly role: string
    readonly read: readonly string[]
    readonly write: readonly string[]
  }[]
}

/** A change to one user, role or token, or to whether authentication is enabled. */
export interface AccessChangeJson {
  readonly kind: 'user' | 'role' | 'token' | 'authentication'
  readonly name: string
  readonly action: 'added' | 'changed' | 'removed'
  /** Roles and permissions that are granted (`gains`) or revoked (`losses`), such as `role shop` or `read /config/*`. Never a secret. */
  readonly gains: readonly string[]
  readonly losses: readonly string[]
}

/** This directory has a key for each member that runs with `--allow-downgrade`, or that was removed while it ran with that option. */
export const ALLOW_DOWNGRADE_DIRECTORY = '/_muster_allow_downgrade'

/** One caller's refused attempts to register one service through Consul's API. */
export interface RefusedRegistrationJson {
  /** Untrusted text from the request. Empty if it named no service. */
  readonly service: string
  /** The address of the connection. */
  readonly address: string
  /** The last address in `X-Forwarded-For`: the caller of a proxy. */
  readonly forwardedFor: string | null
  readonly count: number
  /** The wall time of the last attempt. */
  readonly lastMs: number
}
