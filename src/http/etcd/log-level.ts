/**
 * `/config/local/log`: changes this process's log level at runtime.
 *
 * Maps etcd's level names to ours. `server/clients/http-server.ts` applies the level.
 */

import type { FastifyInstance } from 'fastify'
import { tryParseJson } from '../../platform/schema.ts'
import { decodeUtf8 } from '../request/text.ts'
import { bodyOf } from '../routing/declarations.ts'
import { HttpError, Rejection, translateRejections } from '../routing/errors.ts'
import { GO_STRING, goStruct } from './go-struct.ts'

/** A level of our log. */
export type LocalLogLevel = 'fatal' | 'error' | 'warn' | 'info' | 'debug' | 'trace'

/** A larger body gets the same error as invalid JSON. */
const BODY_BYTES_MAX = 4096

const BODY = goStruct({ level: GO_STRING })

const LEVELS: ReadonlyMap<string, LocalLogLevel> = new Map([
  ['CRITICAL', 'fatal'],
  ['C', 'fatal'],
  ['ERROR', 'error'],
  ['E', 'error'],
  ['0', 'error'],
  ['WARNING', 'warn'],
  ['W', 'warn'],
  ['1', 'warn'],
  ['NOTICE', 'info'],
  ['N', 'info'],
  ['2', 'info'],
  ['INFO', 'info'],
  ['I', 'info'],
  ['3', 'info'],
  ['DEBUG', 'debug'],
  ['D', 'debug'],
  ['4', 'debug'],
  ['TRACE', 'trace'],
  ['T', 'trace'],
  ['5', 'trace'],
])

export async function logLevelRoutes(
  app: FastifyInstance,
  options: { setLogLevel(level: LocalLogLevel): void },
): Promise<void> {
  translateRejections(app, ({ reason }) =>
    reason === 'unauthorized' ? undefined : new HttpError(400, 'Invalid json body'),
  )
  const config = { access: 'root', bypassesRaft: true, bodyBytesMax: BODY_BYTES_MAX } as const
  app.put('/config/local/log', { config }, (request, reply) => {
    const name = tryParseJson(BODY, decodeUtf8(bodyOf(request)))?.level
    if (name === undefined) throw new Rejection('malformed')
    const level = LEVELS.get(name.toUpperCase())
    if (level === undefined) throw new HttpError(400, `Invalid log level ${name}`)
    options.setLogLevel(level)
    reply.code(204).send()
  })
}
