/**
 * The JSON types of nodes and events in the v2 API, and the parsing of an event.
 */
import type { Action } from '../../api.ts'
import { ClientError } from '../errors.ts'

/** A node of the tree. The root has neither key nor indexes. */
export interface NodeJson {
  readonly key?: string
  readonly value?: string
  readonly dir?: boolean
  /** RFC 3339. */
  readonly expiration?: string
  /** Remaining seconds; missing at 0, negative when overdue. */
  readonly ttl?: number
  readonly nodes?: readonly NodeJson[]
  readonly modifiedIndex?: number
  readonly createdIndex?: number
}

/** The body of a response of the keys API, or an event of a watch. */
export interface EventJson {
  readonly action: Action
  readonly node: NodeJson
  readonly prevNode?: NodeJson
}

/** An event with muster's additional metadata. Events from before the cluster recorded metadata have none of these fields. */
export interface ChangeJson extends EventJson {
  /** RFC 3339. */
  readonly time?: string
  /** A user, the name in a certificate, or an address. Missing for an expiry. */
  readonly author?: string
  /** The store indexes of the transaction's first and last change. Only the history includes the note. */
  readonly transaction?: { readonly firstIndex: number; readonly lastIndex: number; readonly note?: string }
  /** Only in the history: the contents of a deleted directory, as far as they were kept. */
  readonly removed?: readonly { readonly key: string; readonly value?: string; readonly dir?: boolean }[]
}

export function eventIndexOf({ node }: EventJson): number {
  return node.modifiedIndex ?? 0
}

/** Strips an event down to the fields of the v2 API. */
export function withoutMetadata({ action, node, prevNode }: EventJson): EventJson {
  return prevNode === undefined ? { action, node } : { action, node, prevNode }
}

/**
 * Parses one event.
 * @param isRead Whether the request was read-only.
 * @throws ClientError `MUSTER_CLIENT_BAD_ANSWER` if the text is not an event.
 */
export function parseEvent(text: string, isRead: boolean): EventJson {
  try {
    const body = JSON.parse(text) as Partial<EventJson> | null
    if (typeof body?.action === 'string') return { ...body, action: body.action, node: body.node ?? {} }
  } catch (error) {
    throw badResponseError(`not JSON: ${text.slice(0, 100)}`, error, isRead)
  }
  throw badResponseError(`not an event of the v2 API: ${text.slice(0, 100)}`, undefined, isRead)
}

/**
 * The error for a malformed response, or one that is not from a v2 server. It is not retriable.
 * @param isRead Whether the request was read-only.
 */
export function badResponseError(detail: string, cause?: unknown, isRead = true): ClientError {
  return new ClientError('MUSTER_CLIENT_BAD_ANSWER', `the answer is ${detail}`, {
    definite: isRead,
    retriable: false,
    cause,
  })
}

export function treeTooLargeError(path: string, limit: string): ClientError {
  return new ClientError(
    'MUSTER_CLIENT_ANSWER_TOO_LARGE',
    `what is below ${path} is more than ${limit}: use a smaller directory`,
    {
      definite: true,
      retriable: false,
    },
  )
}
