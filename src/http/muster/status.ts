/**
 * `/muster/v1/status`: this member's identity, role and indexes. etcd has no equivalent.
 */

import type { FastifyInstance } from 'fastify'
import type { MemberPort, SelfStats } from '../ports.ts'
import { JSON_TYPE } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { FOR_STATUS_READERS } from '../routing/declarations.ts'
import { HttpError } from '../routing/errors.ts'
import { FLAG, responseOf } from '../routing/schema.ts'
import { SingleFlight } from './single-flight.ts'

export const ROLES = {
  StateLeader: 'leader',
  StateFollower: 'follower',
  StateCandidate: 'candidate',
  StatePreCandidate: 'preCandidate',
} as const satisfies Record<SelfStats['state'], string>

const schema = {
  tags: ['monitoring'],
  operationId: 'getStatus',
  summary: 'Describe this member',
  querystring: { type: 'object', properties: { digest: { ...FLAG, description: 'Add a hash of all keys.' } } },
  response: {
    200: responseOf('Its status.', ['Status']),
    503: responseOf('The member is loading, or too many requests wait for a digest.', ['LoadingStatus', 'Message']),
  },
}

export async function statusRoutes(
  app: FastifyInstance,
  { member, version, slicer, limits }: RouteContext,
): Promise<void> {
  const withDigest = new SingleFlight(slicer, limits.listingsMax, () =>
    renderWithDigest(statusOf(member, version), member.store.digestSteps()),
  )
  // Any value other than `true` has always meant no digest.
  const lenientOptions = { ...FOR_STATUS_READERS, schema, attachValidation: true }
  app.get<{ Querystring: { digest?: unknown } }>('/muster/v1/status', lenientOptions, ({ query }, reply) => {
    reply.type(JSON_TYPE).header('x-muster-version', version)
    if (query.digest !== true) reply.send(statusOf(member, version))
    else if (!withDigest.request(reply.raw, (text) => reply.send(text)))
      throw new HttpError(503, 'too many requests are waiting for a digest')
  })
}

function statusOf(member: MemberPort, version: string): object {
  const { name, state } = member.selfStats()
  return {
    version,
    member: { id: member.memberId, name },
    clusterId: member.clusterId,
    founding: member.founding,
    role: ROLES[state],
    leader: member.leader() ?? null,
    learners: member.learners(),
    term: member.raftTerm,
    raftIndex: member.raftIndex,
    storeIndex: member.store.storeIndex,
    dataBytes: member.dataBytes ?? null,
    alarms: member.alarms(),
  }
}

function* renderWithDigest(status: object, steps: Generator<void, string, void>): Generator<void, string, void> {
  return `${JSON.stringify({ ...status, digest: yield* steps })}\n`
}
