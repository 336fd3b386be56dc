/**
 * `/muster/v1/snapshot`: everything that this member holds, as the file that `muster snapshot` reads. Ours.
 *
 * Owns: who may (root and the role for backups, where authentication is enabled), how many at a time, that it lacks nothing that was acknowledged before it was asked for, and
 * the pace: no faster than the client reads. Leaves to others: the file (`server/clients/backup-stream.ts`).
 */

import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import { type Denial, rejectionOf } from '../access/permit.ts'
import { refusedAnswer, successPairs } from '../keys/reply.ts'
import type { Refusal, SavedState } from '../ports.ts'
import { closeIfUnread, sendHead, sendMessage } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { FOR_BACKUPS } from '../routing/declarations.ts'
import { HttpError } from '../routing/errors.ts'
import { replyWith } from '../routing/reply.ts'
import { errorResponses, FLAG, indexedResponseOf, responseOf } from '../routing/schema.ts'

const schema = {
  tags: ['backup'],
  operationId: 'getSnapshot',
  summary: 'Download a backup',
  querystring: {
    type: 'object',
    properties: {
      quorum: {
        ...FLAG,
        default: true,
        description: 'With `false`, save what this member has, also without a majority.',
      },
    },
  },
  response: {
    200: indexedResponseOf('The file that `muster snapshot restore` reads.', ['Bytes'], 'application/octet-stream'),
    500: responseOf('No majority answers (error 300), or the data cannot be read.', ['KeyError', 'Message']),
    ...errorResponses('Refusal', 401, 503),
  },
}

export async function snapshotRoutes(
  app: FastifyInstance,
  { member, guard, audit, limits, log, share }: RouteContext,
): Promise<void> {
  const sending = share('exportsMax')
  // Any other word than `false` has always asked for a quorum.
  const lenient = { ...FOR_BACKUPS, schema, attachValidation: true }
  app.get<{ Querystring: { quorum: unknown } }>('/muster/v1/snapshot', lenient, async (request, reply) => {
    if (request.query.quorum !== false) {
      const refusal = await new Promise<Refusal | Denial | undefined>((done) => request.permit.quorumRead(done))
      if (refusal !== undefined && 'denied' in refusal) throw rejectionOf(refusal)
      if (refusal !== undefined) return replyWith(reply, refusedAnswer(member, refusal))
    }
    if (!sending.take(request.socket)) throw new HttpError(503, 'too many snapshots (exportsMax reached)')
    const response = reply.hijack().raw
    const holds = guard.streams.track(response, request.permit)
    const opened = ({ index }: SavedState): void => {
      audit.action(request.caller, 'backup.taken', { index })
      sendHead(response, 200, successPairs(member, index).with(1, 'application/octet-stream'))
    }
    try {
      await send(response, member.openSavedState(), opened, holds, limits.stallMsMax)
    } catch (error) {
      log.error({ err: error }, 'a snapshot could not be sent to its end')
      // What was cut off has no digest, so nobody takes it for whole.
      if (response.headersSent) response.destroy()
      else sendMessage(response, 500, [], 'Internal Server Error')
    } finally {
      sending.give(request.socket)
    }
  })
}

/** Sends the bytes as the client takes them, and leaves them when it is gone. */
async function send(
  response: ServerResponse,
  opening: Promise<SavedState>,
  opened: (state: SavedState) => void,
  holds: () => boolean,
  stallMsMax: number,
): Promise<void> {
  const state = await opening
  let isBegun = false
  for await (const piece of state.bytes) {
    if (response.destroyed || !holds()) return
    if (!isBegun) opened(state)
    isBegun = true
    if (!response.write(piece) && !(await drained(response, stallMsMax))) return
  }
  response.end()
  closeIfUnread(response, stallMsMax)
}

/** Whether there is room again; a client that leaves for so long what it got is let go. */
async function drained(response: ServerResponse, stallMsMax: number): Promise<boolean> {
  const over = new AbortController()
  const timer = setTimeout(() => response.destroy(), stallMsMax)
  try {
    await Promise.race([
      once(response, 'drain', { signal: over.signal }),
      once(response, 'close', { signal: over.signal }),
    ])
    return !response.destroyed
  } finally {
    clearTimeout(timer)
    over.abort()
  }
}
