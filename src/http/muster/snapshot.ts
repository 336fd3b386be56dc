/**
 * `/muster/v1/snapshot`: downloads a backup of this member's complete state, in the format that `muster snapshot` reads.
 *
 * With authentication enabled it requires root or the backup role. A quorum read first ensures that the backup has every acknowledged
 * write. `server/clients/backup-stream.ts` produces the file.
 */

import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import { type AccessDenial, rejectionOf } from '../access/permit.ts'
import { failureResponse, successHeaders } from '../keys/responses.ts'
import type { BackupStream, ClusterRefusal } from '../ports.ts'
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
  { member, guard, audit, limits, log, createLimit }: RouteContext,
): Promise<void> {
  const snapshotLimit = createLimit('exportsMax')
  // Any value other than `false` has always meant a quorum read.
  const lenientOptions = { ...FOR_BACKUPS, schema, attachValidation: true }
  app.get<{ Querystring: { quorum: unknown } }>('/muster/v1/snapshot', lenientOptions, async (request, reply) => {
    if (request.query.quorum !== false) {
      const refusal = await new Promise<ClusterRefusal | AccessDenial | undefined>((done) =>
        request.permit.quorumRead(done),
      )
      if (refusal !== undefined && 'denied' in refusal) throw rejectionOf(refusal)
      if (refusal !== undefined) return replyWith(reply, failureResponse(member, refusal))
    }
    if (!snapshotLimit.tryAcquire(request.socket)) throw new HttpError(503, 'too many snapshots (exportsMax reached)')
    const response = reply.hijack().raw
    const checkAccess = guard.streams.track(response, request.permit)
    const onOpened = ({ index }: BackupStream): void => {
      audit.recordAction(request.caller, 'backup.taken', { index })
      sendHead(response, 200, successHeaders(member, index).with(1, 'application/octet-stream'))
    }
    try {
      await sendBackup(response, member.openBackup(), onOpened, checkAccess, limits.stallMsMax)
    } catch (error) {
      log.error({ err: error }, 'a snapshot could not be sent to its end')
      // A truncated file lacks the digest, so it cannot be mistaken for a complete backup.
      if (response.headersSent) response.destroy()
      else sendMessage(response, 500, [], 'Internal Server Error')
    } finally {
      snapshotLimit.release(request.socket)
    }
  })
}

/** Sends the file as fast as the client reads it, and stops if the client disconnects. */
async function sendBackup(
  response: ServerResponse,
  opening: Promise<BackupStream>,
  onOpened: (state: BackupStream) => void,
  checkAccess: () => boolean,
  stallMsMax: number,
): Promise<void> {
  const state = await opening
  let hasStarted = false
  for await (const chunk of state.bytes) {
    if (response.destroyed || !checkAccess()) return
    if (!hasStarted) onOpened(state)
    hasStarted = true
    if (!response.write(chunk) && !(await waitForDrain(response, stallMsMax))) return
  }
  response.end()
  closeIfUnread(response, stallMsMax)
}

/** Resolves to true when the response has drained, or to false if it closes. A client that does not read for `stallMsMax` is disconnected. */
async function waitForDrain(response: ServerResponse, stallMsMax: number): Promise<boolean> {
  const abortController = new AbortController()
  const timer = setTimeout(() => response.destroy(), stallMsMax)
  try {
    await Promise.race([
      once(response, 'drain', { signal: abortController.signal }),
      once(response, 'close', { signal: abortController.signal }),
    ])
    return !response.destroyed
  } finally {
    clearTimeout(timer)
    abortController.abort()
  }
}
