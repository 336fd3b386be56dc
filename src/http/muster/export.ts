/**
 * `/muster/v1/export?path=/`: a recursive listing that includes hidden keys, which etcd never lists.
 *
 * With authentication enabled it requires root or the backup role. The body has the format of a recursive GET, so that one parser handles
 * both.
 */

import type { ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import { cleanPath, ROOT } from '../../store/tree/path.ts'
import { rejectionOf } from '../access/permit.ts'
import { renderNode } from '../keys/json.ts'
import { sendListing } from '../keys/listing.ts'
import { failureResponse, sendResponse, successHeaders } from '../keys/responses.ts'
import { send } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { FOR_BACKUPS } from '../routing/declarations.ts'
import { HttpError } from '../routing/errors.ts'
import { withRawResponse } from '../routing/reply.ts'
import { errorResponses, indexedResponseOf } from '../routing/schema.ts'

const schema = {
  tags: ['backup'],
  operationId: 'exportKeys',
  summary: 'List keys recursively, hidden ones too',
  querystring: {
    type: 'object',
    properties: { path: { type: 'string', default: '/', description: 'The key or directory.' } },
  },
  response: {
    200: indexedResponseOf('As a recursive GET.', ['Event']),
    ...errorResponses('KeyError', 400, 404),
    ...errorResponses('Refusal', 401, 503),
  },
}

export async function exportRoutes(
  app: FastifyInstance,
  { member, audit, slicer, limits, createLimit }: RouteContext,
): Promise<void> {
  const exportLimit = createLimit('exportsMax')
  const render = (response: ServerResponse, path: string): void => {
    if (response.destroyed) return exportLimit.release(response.req.socket)
    const found = member.store.tree.get(path)
    const headers = successHeaders(member, member.store.storeIndex)
    const clockMs = member.clockNowMs()
    if ('ok' in found || !found.dir) {
      exportLimit.release(response.req.socket)
      if ('ok' in found) return sendResponse(response, failureResponse(member, found))
      return send(response, 200, headers, `{"action":"get","node":${renderNode(found, clockMs)}}\n`)
    }
    // Only a complete export counts as a backup.
    if (path === ROOT) response.on('finish', () => member.recordExport())
    const listing = { directory: found, recursive: true, sorted: false, hidden: true, clockMs, headers }
    sendListing(response, listing, slicer, limits.stallMsMax, () => exportLimit.release(response.req.socket))
  }
  app.get<{ Querystring: { path: string } }>('/muster/v1/export', { ...FOR_BACKUPS, schema }, ({ query }, reply) => {
    if (!exportLimit.tryAcquire(reply.request.socket)) throw new HttpError(503, 'too many exports (exportsMax reached)')
    audit.recordAction(reply.request.caller, 'export.taken', { key: query.path })
    slicer.add(() => {
      reply.request.permit.revalidate((denial) => {
        if (denial === undefined)
          return withRawResponse(reply, (response) => render(response, cleanPath(`/${query.path}`)))
        exportLimit.release(reply.request.socket)
        reply.send(rejectionOf(denial))
      })
      return true
    })
  })
}
