/** Encodes and parses the JSON bodies of requests outside the keys API. */

import { badResponseError } from '../keys/node.ts'
import type { Response } from './transport.ts'

/** A parsed JSON object whose fields have not been validated. */
export type JsonBody = Readonly<Record<string, unknown>>

/** @throws ClientError `MUSTER_CLIENT_BAD_ANSWER` if the body is not a JSON object. */
export function parseJson({ text, endpoint, isRead }: Response): JsonBody {
  try {
    const body = JSON.parse(text) as JsonBody | null
    if (typeof body === 'object' && body !== null) return body
  } catch (error) {
    throw badResponseError(`not JSON (${endpoint}): ${text.slice(0, 100)}`, error, isRead)
  }
  throw badResponseError(`no object (${endpoint}): ${text.slice(0, 100)}`, undefined, isRead)
}

/** Returns the `Request` fields for a JSON body. */
export function encodeJson(body: object | undefined): { readonly form?: string; readonly contentType?: string } {
  return body === undefined ? {} : { form: JSON.stringify(body), contentType: 'application/json' }
}
