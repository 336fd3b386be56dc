/**
 * `GET /muster/v1/clients`: lists the busiest clients and the refused clients. Restricted to root and monitors, since it shows addresses
 * and users.
 */

import type { FastifyInstance } from 'fastify'
import type { RouteContext } from '../routing/context.ts'
import { errorResponses, responseOf } from '../routing/schema.ts'

const schema = {
  tags: ['monitoring'],
  operationId: 'getClients',
  summary: 'List the busiest and the refused clients',
  response: { 200: responseOf('The clients of this member.', ['Clients']), ...errorResponses('Refusal', 401, 503) },
}

export async function clientRoutes(app: FastifyInstance, { clients }: RouteContext): Promise<void> {
  app.get('/muster/v1/clients', { config: { access: 'monitor', bodyBytesMax: 0 }, schema }, () => clients.report())
}
