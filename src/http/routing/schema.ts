/**
 * Building blocks for the schemas of the routes under `/muster/v1`. `scripts/openapi.ts` generates their part of `docs/openapi.yaml` from
 * them.
 *
 * A schema's `title` becomes its name in that document. Its `$comment` is the error message for a client that violates it.
 */

import type {} from 'fastify'
import { JSON_TYPE } from '../response/send.ts'

declare module 'fastify' {
  interface FastifySchema {
    readonly tags: readonly string[]
    readonly operationId: string
    readonly summary: string
  }
}

export const TEXT = { type: 'string', format: 'utf-8' } as const
export const FLAG = { type: 'boolean' } as const

export function integer(minimum: number, maximum = Number.MAX_SAFE_INTEGER): object {
  return { type: 'integer', minimum, maximum }
}

/** An object schema that rejects unknown fields, so that a misspelled condition is not silently ignored. */
export function closedObject(properties: object, ...required: string[]): object {
  return { type: 'object', additionalProperties: false, ...(required.length > 0 && { required }), properties }
}

/** @param shapes Names of the document's `components.schemas`. */
export function responseOf(description: string, shapes: readonly string[], type = JSON_TYPE): object {
  const anyOf = shapes.map((name) => ({ $ref: `#/components/schemas/${name}` }))
  return { description, content: { [type]: { schema: anyOf.length === 1 ? anyOf[0] : { anyOf } } } }
}

/** Like `responseOf`, with the headers of `/v2/keys`. */
export function indexedResponseOf(description: string, shapes: readonly string[], type = JSON_TYPE): object {
  const names = {
    'X-Etcd-Cluster-Id': 'ClusterId',
    'X-Etcd-Index': 'Index',
    'X-Raft-Index': 'RaftIndex',
    'X-Raft-Term': 'RaftTerm',
  }
  const headers = Object.entries(names).map(([header, name]) => [header, { $ref: `#/components/headers/${name}` }])
  return { ...responseOf(description, shapes, type), headers: Object.fromEntries(headers) }
}

/** Refers to error responses in the OpenAPI document: 'KeyError' for a thrown `KeyApiError`, and 'Refusal' for an `HttpError`. */
export function errorResponses(name: 'KeyError' | 'Refusal', ...statuses: number[]): object {
  return Object.fromEntries(statuses.map((status) => [status, { $ref: `#/components/responses/${name}` }]))
}
