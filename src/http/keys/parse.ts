/**
 * Parses the query and form of a `/v2/keys` request into a read, a watch, a write command or an error with one of etcd's 2xx error codes.
 *
 * The parameters are validated in the same order as in etcd.
 */
import { ErrorCode } from '../../api.ts'
import type { KeyCommand, PrevIndex, Ttl } from '../../store/commands/command.ts'
import { copyString } from '../../store/tree/path.ts'
import { emptyForm, type KeysForm, readPairs } from '../request/form.ts'

export interface ReadRequest {
  readonly kind: 'read'
  readonly path: string
  readonly recursive: boolean
  readonly sorted: boolean
  readonly quorum: boolean
  /** Narrows the listing of a directory to what the waiter with this ticket needs (`store/tree/listing.ts`). Not in etcd. */
  readonly queueTicket?: number
}

export interface WatchKeyRequest {
  readonly kind: 'watch'
  readonly path: string
  readonly recursive: boolean
  readonly stream: boolean
  /** The first index of interest. 0 watches from now on. */
  readonly since: number | bigint
}

export interface WriteRequest {
  readonly kind: 'write'
  /** Its strings may be slices of the request. The tree keeps none of them, since members apply what they decode from the log. */
  readonly command: KeyCommand
  /** The parameter as given, which the permission check uses. `command` includes it only where it has an effect. */
  readonly recursive: boolean
  /** Whether the response contains only the action. */
  readonly noValueOnSuccess: boolean
}

/** An invalid parameter. The response is error `code` with this cause and index 0. */
export interface InvalidRequest {
  readonly kind: 'invalid'
  readonly code: ErrorCode
  readonly cause: string
}

export type KeysRequest = ReadRequest | WatchKeyRequest | WriteRequest | InvalidRequest

export type KeysMethod = 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE'

/** The shared form of all requests that have no query and no body. */
const EMPTY_FORM: KeysForm = Object.freeze(emptyForm())
/** Above this many seconds, the expiration could overflow 64-bit nanoseconds. */
const TTL_SIMPLE_MAX_S = 4_000_000_000
const UINT64_MAX = 2n ** 64n - 1n

/**
 * Parses a request for the key at `path`.
 *
 * @param path A canonical path: it begins with `/`, and has no trailing slash unless it is the root.
 * @param query The raw query as Latin-1 text, without `?`.
 * @param body The form as Latin-1 text. Empty if there is none or it must be ignored.
 * @param clock Read only if there is a TTL, to compute the `expiration` that clients see.
 */
export function parseKeysRequest(
  method: KeysMethod,
  path: string,
  query: string,
  body: string,
  clock: { wallNowMs(): number },
): KeysRequest {
  let form = EMPTY_FORM
  if (query === '' && body === '') {
    // Most requests are reads without parameters.
    if (method === 'GET' || method === 'HEAD') {
      return { kind: 'read', path, recursive: false, sorted: false, quorum: false }
    }
  } else {
    form = emptyForm()
    const fault = readPairs(body, form) ?? (query === '' ? undefined : readPairs(query, form))
    if (fault !== undefined) return invalidRequest(ErrorCode.invalidForm, fault)
  }
  const prevIndex = parseUint(form.prevIndex)
  if (prevIndex === undefined) return invalidRequest(ErrorCode.indexNotNumber, 'invalid value for "prevIndex"')
  const waitIndex = parseUint(form.waitIndex)
  if (waitIndex === undefined) return invalidRequest(ErrorCode.indexNotNumber, 'invalid value for "waitIndex"')
  const fault = firstBadFlag(form)
  if (fault !== undefined) return invalidRequest(ErrorCode.invalidField, fault)
  const wait = parseBool(form.wait) === true
  if (wait && method !== 'GET')
    return invalidRequest(ErrorCode.invalidField, '"wait" can only be used with GET requests')
  if (form.prevValue === '') return invalidRequest(ErrorCode.prevValueRequired, '"prevValue" cannot be empty')
  if (isBadFlag(form.noValueOnSuccess)) {
    return invalidRequest(ErrorCode.invalidField, 'invalid value for "noValueOnSuccess"')
  }
  const ttlSeconds = form.ttl === undefined || form.ttl === '' ? undefined : parseUint(form.ttl)
  if (ttlSeconds === undefined && form.ttl !== undefined && form.ttl !== '') {
    return invalidRequest(ErrorCode.ttlNotNumber, 'invalid value for "ttl"')
  }
  if (isBadFlag(form.prevExist)) return invalidRequest(ErrorCode.invalidField, 'invalid value for prevExist')
  if (isBadFlag(form.refresh)) return invalidRequest(ErrorCode.invalidField, 'invalid value for refresh')
  const refresh = parseBool(form.refresh) === true
  if (refresh && form.value !== undefined && form.value !== '') {
    return invalidRequest(ErrorCode.refreshValue, 'A value was provided on a refresh')
  }
  if (refresh && ttlSeconds === undefined) return invalidRequest(ErrorCode.refreshTtlRequired, 'No TTL value set')

  if (method === 'GET' || method === 'HEAD') {
    const recursive = parseBool(form.recursive) === true
    const quorum = parseBool(form.quorum) === true && method === 'GET'
    if (wait && !quorum) {
      const stream = parseBool(form.stream) === true
      return { kind: 'watch', path: copyString(path), recursive, stream, since: waitIndex }
    }
    const read = { kind: 'read', path, recursive, sorted: parseBool(form.sorted) === true, quorum } as const
    if (form.queueTicket === undefined) return read
    const queueTicket = parseUint(form.queueTicket)
    return typeof queueTicket === 'number'
      ? { ...read, queueTicket }
      : invalidRequest(ErrorCode.invalidField, 'invalid value for "queueTicket"')
  }
  const ttl = ttlSeconds === undefined ? undefined : makeTtl(ttlSeconds, clock.wallNowMs())
  const command =
    method === 'PUT'
      ? putCommand(path, form, prevIndex, ttl, refresh)
      : method === 'POST'
        ? createCommand(path, form, ttl, true)
        : deleteCommand(path, form, prevIndex)
  const recursive = parseBool(form.recursive) === true
  const noValueOnSuccess = parseBool(form.noValueOnSuccess) === true && method !== 'DELETE'
  return { kind: 'write', command, recursive, noValueOnSuccess }
}

export function invalidRequest(code: ErrorCode, cause: string): InvalidRequest {
  return { kind: 'invalid', code, cause }
}

function putCommand(
  path: string,
  form: KeysForm,
  prevIndex: PrevIndex,
  ttl: Ttl | undefined,
  refresh: boolean,
): KeyCommand {
  const prevExist = parseBool(form.prevExist)
  const compares = (prevIndex !== 0 || form.prevValue !== undefined) && prevExist !== false
  const value = form.value ?? ''
  if (compares) {
    const prevValue = form.prevValue ?? ''
    return { kind: 'compareAndSwap', path, value, ttl, refresh, prevIndex, prevValue }
  }
  if (prevExist === true) return { kind: 'update', path, value, ttl, refresh }
  if (prevExist === false) return createCommand(path, form, ttl, false)
  return { kind: 'set', path, value, dir: parseBool(form.dir) === true, ttl, refresh }
}

function createCommand(path: string, form: KeysForm, ttl: Ttl | undefined, inOrder: boolean): KeyCommand {
  const value = form.value ?? ''
  return { kind: 'create', path, value, dir: parseBool(form.dir) === true, ttl, inOrder }
}

function deleteCommand(path: string, form: KeysForm, prevIndex: PrevIndex): KeyCommand {
  if (prevIndex !== 0 || form.prevValue !== undefined) {
    return { kind: 'compareAndDelete', path, prevIndex, prevValue: form.prevValue ?? '' }
  }
  return { kind: 'delete', path, dir: parseBool(form.dir) === true, recursive: parseBool(form.recursive) === true }
}

/** etcd keeps an expiration as signed 64-bit nanoseconds, and lets huge ttls wrap around. */
export function makeTtl(seconds: number | bigint, wallMs: number): Ttl {
  if (typeof seconds === 'number' && seconds <= TTL_SIMPLE_MAX_S) {
    return { ms: seconds * 1000, expirationMs: wallMs + seconds * 1000 }
  }
  const nowNs = BigInt(Math.trunc(wallMs)) * 1_000_000n
  const expirationNs = BigInt.asIntN(64, nowNs + BigInt.asIntN(64, BigInt(seconds) * 1_000_000_000n))
  const expirationMs = Number(expirationNs / 1_000_000n)
  return { ms: expirationMs - Math.trunc(wallMs), expirationMs }
}

/** Returns 0 for a missing parameter, undefined for an invalid one, and a bigint above the safe integer range. */
function parseUint(text: string | undefined): number | bigint | undefined {
  if (text === undefined) return 0
  if (!/^[0-9]+$/.test(text)) return undefined
  if (text.length <= 15) return Number(text)
  const value = BigInt(text)
  if (value > UINT64_MAX) return undefined
  return value <= Number.MAX_SAFE_INTEGER ? Number(value) : value
}

/** Returns undefined for a missing or invalid parameter. */
function parseBool(text: string | undefined): boolean | undefined {
  switch (text) {
    case '1':
    case 't':
    case 'T':
    case 'TRUE':
    case 'true':
    case 'True':
      return true
    case '0':
    case 'f':
    case 'F':
    case 'FALSE':
    case 'false':
    case 'False':
      return false
    default:
      return undefined
  }
}

function isBadFlag(text: string | undefined): boolean {
  return text !== undefined && parseBool(text) === undefined
}

function firstBadFlag(form: KeysForm): string | undefined {
  if (isBadFlag(form.recursive)) return 'invalid value for "recursive"'
  if (isBadFlag(form.sorted)) return 'invalid value for "sorted"'
  if (isBadFlag(form.wait)) return 'invalid value for "wait"'
  if (isBadFlag(form.dir)) return 'invalid value for "dir"'
  if (isBadFlag(form.quorum)) return 'invalid value for "quorum"'
  return isBadFlag(form.stream) ? 'invalid value for "stream"' : undefined
}
