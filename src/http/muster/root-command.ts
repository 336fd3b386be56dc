/**
 * Commands for root with a small JSON body: `POST`, and everything that comes before the command itself.
 *
 * Owns: who may (root, where authentication is enabled), also when time has passed over the body; what is no such body. Leaves to others: what a body may
 * say, and doing it. The type has to be JSON because a page of another site can send forms and plain text to a member, but not JSON unasked.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { Cors, HeaderPairs } from '../access/cors.ts'
import type { Guard } from '../access/guard.ts'
import { BodyBudget, readBody } from '../keys/body.ts'
import { sendEarly, sendMessage } from '../response/send.ts'
import { route } from '../routing/route.ts'

/** Bytes of a body. A longer one is refused with 413. */
const BODY_BYTES_MAX = 1024
/** Bytes of all such bodies being received at a time. One body is too short to be counted against it (`keys/body.ts`). */
const BODIES_BYTES_MAX = 64 * 1024

export interface RootCommand<T extends object> {
  readonly cors: Cors
  readonly guard: Guard
  /** @param body Of any JSON. @returns undefined when it makes no sense. */
  read(body: unknown): T | undefined
  /** What is said then. Must need no escapes in JSON. */
  readonly wanted: string
  run(wish: T, response: ServerResponse, pairs: HeaderPairs): void
}

/** Registers the path. */
export function routeForRoot<T extends object>(app: FastifyInstance, path: string, command: RootCommand<T>): void {
  const { cors, guard } = command
  const budget = new BodyBudget(BODIES_BYTES_MAX)
  route(app, path, 'POST', cors, (response, pairs, { raw }) => {
    guard.admitRoot(raw, response, pairs, (user) => {
      if (!isJson(raw)) {
        sendMessage(response, 415, pairs, [], 'the body must be application/json')
        return
      }
      readBody(response, BODY_BYTES_MAX, budget, (body) => {
        if (typeof body !== 'string') {
          const type = ['Content-Type', 'application/json']
          const message = `the request body is too large: at most ${BODY_BYTES_MAX} bytes are allowed`
          sendEarly(response, 413, pairs, type, JSON.stringify({ message }))
          return
        }
        const wish = command.read(parsed(body))
        if (wish === undefined) sendMessage(response, 400, pairs, [], command.wanted)
        else guard.confirmRoot(user, raw, response, pairs, () => command.run(wish, response, pairs))
      })
    })
  })
}

function isJson(request: IncomingMessage): boolean {
  return request.headers['content-type']?.split(';', 1)[0]?.trim().toLowerCase() === 'application/json'
}

/** Undefined for what is no JSON. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
