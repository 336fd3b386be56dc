/**
 * Converts error responses, and the errors of undici and Node.js, to `ClientError`s that show whether the request may have been applied.
 */

import { ErrorCode } from '../../api.ts'
import type { LoginVerdict } from '../errors.ts'
import { ApiError, ClientError } from '../errors.ts'
import { describeTlsFailure } from './tls-failures.ts'

/** The fields of a response that are needed to build its error. */
export interface ErrorResponse {
  readonly status: number
  readonly text: string
  /** `X-Etcd-Index`, used if the body has no index. */
  readonly index: number
  /** Whether the request was read-only. */
  readonly isRead: boolean
  /** The error of an earlier attempt of this call that may have been applied. */
  readonly earlierError: ClientError | undefined
  /** With status 401: whether the server accepted the credentials. */
  readonly login?: LoginVerdict
  /** With status 401: the reason for the denial, if the server gave one. */
  readonly denial?: string | undefined
  /** The server marked its data as possibly stale. */
  readonly isStale?: boolean
}

/** Builds the ApiError for a response with an error status. */
export function errorOf(response: ErrorResponse): ApiError {
  const error = parseError(response)
  error.login = response.login
  error.stale = response.isStale === true
  if (response.denial !== undefined) error.message += `: ${response.denial}`
  return error
}

function parseError({ status, text, index, isRead, earlierError }: ErrorResponse): ApiError {
  // A watch begins with a HEAD request, whose response has no body to parse.
  if (status === 401 && text === '') {
    const message = 'The request requires user authentication'
    return new ApiError(status, ErrorCode.unauthorized, message, 'Insufficient credentials', index, {
      earlierError,
      isRead,
    })
  }
  try {
    const body = JSON.parse(text) as Partial<Record<'errorCode' | 'message' | 'cause' | 'index' | 'code', unknown>>
    const code = typeof body.errorCode === 'number' ? body.errorCode : 0
    const errorIndex = typeof body.index === 'number' && body.index > 0 ? body.index : index
    const message = String(body.message ?? '')
    // During a rolling upgrade a member of 1.3.0 may respond, which has the code only at the end of the message.
    const condition = typeof body.code === 'string' ? body.code : /\((MUSTER_\w+)\)$/.exec(message)?.[1]
    return new ApiError(status, code, message, String(body.cause ?? ''), errorIndex, {
      earlierError,
      isRead,
      condition,
    })
  } catch {
    return new ApiError(status, 0, text.trim().slice(0, 200), '', index, { earlierError, isRead })
  }
}

/**
 * Converts an error that was thrown during a request.
 * @param definite The request was certainly not applied, because it is a read or was never sent.
 * @param earlierError The error of an earlier attempt of this call that may have been applied.
 */
export function asClientError(
  thrown: unknown,
  endpoint: string,
  definite: boolean,
  earlierError?: ClientError,
): ClientError {
  if (thrown instanceof ClientError) return thrown
  const traits = { definite: definite && earlierError === undefined, retriable: true, cause: earlierError ?? thrown }
  if (thrown instanceof OtherClusterError)
    return new ClientError('MUSTER_CLIENT_OTHER_CLUSTER', `another cluster answers at ${endpoint}`, traits)
  if (thrown instanceof IdentityRefusedError && thrown.status >= 500)
    return errorOf({ status: thrown.status, text: thrown.text, index: 0, isRead: traits.definite, earlierError })
  const { code, message } = describe(thrown)
  if (code === 'UND_ERR_HEADERS_TIMEOUT' || code === 'UND_ERR_BODY_TIMEOUT') {
    return new ClientError('MUSTER_CLIENT_TIMEOUT', `${endpoint} did not answer in time`, traits)
  }
  return new ClientError('MUSTER_CLIENT_UNREACHABLE', `cannot reach ${endpoint}: ${message}`, traits)
}

/** The error for a closed client. @param definite No request of this call was sent, or it is a read. */
export function closedError(definite: boolean): ClientError {
  return new ClientError('MUSTER_CLIENT_CLOSED', 'the client is closed', { definite, retriable: false })
}

function describe(thrown: unknown): { readonly code: string; readonly message: string } {
  if (!(thrown instanceof Error)) return { code: '', message: String(thrown) }
  const code = 'code' in thrown && typeof thrown.code === 'string' ? thrown.code : ''
  // A name with several addresses gives an AggregateError without a message of its own.
  return { code, message: describeTlsFailure(thrown) ?? (thrown.message === '' ? code : thrown.message) }
}

export function noResponseError(endpoint: string): ClientError {
  return new ClientError('MUSTER_CLIENT_TIMEOUT', `${endpoint} did not answer in time`, {
    definite: true,
    retriable: true,
  })
}

/** The server belongs to another cluster. Whatever it did with the request, the client's own cluster has not applied it. */
export class OtherClusterError extends Error {
  override readonly message = 'another cluster answers at that address'
}

/** A server refused to report its cluster identity, so the request was not sent to it. */
export class IdentityRefusedError extends Error {
  readonly status: number
  readonly text: string

  constructor(status: number, text: string) {
    super(`it does not say which cluster it belongs to: GET /v2/members got status ${status}`)
    this.status = status
    this.text = text
  }
}

export function staleError(endpoint: string): ClientError {
  return new ClientError('MUSTER_CLIENT_NO_LEADER', `${endpoint} is behind, or has no leader: its data may be stale`, {
    definite: true,
    retriable: true,
  })
}

/** Whether the failure is the server's, so that another server or a later retry may succeed. */
export function isServerFailure(error: ClientError): boolean {
  return error.retriable && !(error instanceof ApiError && error.status < 500)
}

export function busyError(what: string, limit: string): ClientError {
  return new ClientError('MUSTER_CLIENT_BUSY', `too many ${what} are under way (${limit} reached)`, {
    definite: true,
    retriable: true,
  })
}
