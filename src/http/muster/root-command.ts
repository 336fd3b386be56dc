/** Builds the route options for a root-only POST with a small JSON body. */

import type { FastifySchema, RouteShorthandOptions } from 'fastify'
import { JSON_TYPE } from '../response/send.ts'
import { HttpError, Rejection } from '../routing/errors.ts'

const BODY_BYTES_MAX = 1024

/** @param invalidBodyMessage The error message for a body that does not match the schema. */
export function rootCommandOptions(
  schema: FastifySchema,
  invalidBodyMessage: string,
  config?: { readonly bypassesRaft: true },
): RouteShorthandOptions {
  return {
    schema,
    config: { access: 'root', bodyBytesMax: BODY_BYTES_MAX, ...config },
    // A page of another site can send forms and plain text to a member, but it cannot send JSON without a CORS preflight.
    preParsing: async ({ raw }) => {
      const type = raw.headers['content-type']?.split(';', 1)[0]?.trim().toLowerCase()
      if (type !== JSON_TYPE) throw new HttpError(415, `the body must be ${JSON_TYPE}`)
    },
    errorHandler: (error) => {
      const status = error instanceof Rejection && error.status
      if (status === 413) throw new HttpError(status, `${error.message}: at most ${BODY_BYTES_MAX} bytes are allowed`)
      throw status === 400 ? new HttpError(status, invalidBodyMessage) : error
    },
  }
}
