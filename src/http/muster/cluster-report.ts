/**
 * `/muster/v1/cluster` reports the status of all members, and `/muster/v1/refused-registrations` the Consul registrations that they have
 * refused. `/muster/v1/leader` transfers leadership. etcd v2 has no equivalent.
 */

import type { FastifyInstance } from 'fastify'
import type { RefusedRegistrationJson } from '../../api.ts'
import { FOR_STATUS_READERS } from '../routing/declarations.ts'
import { HttpError } from '../routing/errors.ts'
import { closedObject, errorResponses, responseOf } from '../routing/schema.ts'
import { rootCommandOptions } from './root-command.ts'

/**
 * The result of a leadership transfer. `leaderChanged`: another member is already the leader. `noTransferee`: no member could take over.
 * `noResponse`: the leader did not respond.
 */
export type LeaderTransferOutcome =
  | { readonly ok: true; readonly leader: string }
  | { readonly ok: false; readonly reason: 'noLeader' | 'leaderChanged' | 'noTransferee' | 'noResponse' }

const TRANSFER_ERRORS = {
  noLeader: [503, 'there is no leader now, so none can hand over'],
  leaderChanged: [409, 'another member leads now'],
  noTransferee: [409, 'no other member could take over: at least one that votes has to be connected and up to date'],
  noResponse: [503, 'the leader did not answer: check which member is the leader before you retry'],
} as const

export interface ClusterPort {
  /**
   * Queries all members, or returns a recently cached report.
   * @param sinceMs Includes the metrics sampled after this wall-clock time.
   */
  getReport(sinceMs: number): Promise<object>
  /** Collects them from all members that respond, in the same round of queries as the report. */
  getRefusedRegistrations(): Promise<readonly RefusedRegistrationJson[]>
  /**
   * Transfers leadership to another member.
   * @param from If given, the transfer happens only if the member with this id is the leader.
   */
  transferLeadership(from: string | undefined): Promise<LeaderTransferOutcome>
}

const CLUSTER = {
  tags: ['monitoring'],
  operationId: 'getCluster',
  summary: 'Describe all members',
  querystring: {
    type: 'object',
    properties: {
      since: { type: 'number', description: 'Add the metrics sampled after this time, in milliseconds since 1970.' },
    },
  },
  response: { 200: responseOf('The cluster as this member sees it.', ['Cluster']), ...errorResponses('Refusal', 400) },
}

const REFUSED_REGISTRATIONS = {
  tags: ['monitoring'],
  operationId: 'getRefusedRegistrations',
  summary: 'List the Consul registrations that members have refused',
  response: {
    200: responseOf('The attempts at all members that answer.', ['RefusedRegistrations']),
    ...errorResponses('Refusal', 401, 503),
  },
}

const LEADER = {
  tags: ['members'],
  operationId: 'transferLeadership',
  summary: 'Make another member the leader',
  body: {
    title: 'LeaderTransfer',
    ...closedObject({ from: { type: 'string', description: 'Only if the member with this id leads now.' } }),
  },
  response: {
    200: responseOf('Another member leads now.', ['NewLeader']),
    ...errorResponses('Refusal', 400, 401, 409, 413, 415, 503),
  },
}

export async function clusterReportRoutes(
  app: FastifyInstance,
  { cluster }: { readonly cluster: ClusterPort },
): Promise<void> {
  // An empty `since` has always meant 0.
  const lenientOptions = { ...FOR_STATUS_READERS, schema: CLUSTER, attachValidation: true }
  app.get<{ Querystring: { since?: unknown } }>('/muster/v1/cluster', lenientOptions, ({ query }) => {
    const sinceMs = Number(query.since ?? Number.POSITIVE_INFINITY)
    if (Number.isNaN(sinceMs)) throw new HttpError(400, 'since is a time in milliseconds since 1970')
    return cluster.getReport(sinceMs)
  })

  // The report above needs no login, so it has only their number. Names and addresses are for monitors, like the list of clients.
  const forMonitors = { config: { access: 'monitor', bodyBytesMax: 0 }, schema: REFUSED_REGISTRATIONS } as const
  app.get('/muster/v1/refused-registrations', forMonitors, async () => ({
    refused: await cluster.getRefusedRegistrations(),
  }))

  const invalidBodyMessage = 'the body must be {}, or have the id of the member that leads in from'
  const options = rootCommandOptions(LEADER, invalidBodyMessage, { bypassesRaft: true })
  app.post<{ Body: { from?: string } }>('/muster/v1/leader', options, async ({ body }) => {
    const result = await cluster.transferLeadership(body.from)
    if (result.ok) return { leader: result.leader }
    const [status, message] = TRANSFER_ERRORS[result.reason]
    throw new HttpError(status, message)
  })
}
