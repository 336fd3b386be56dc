/**
 * The cluster routes of etcd 0.4 that 2.0 removed: `/v2/leader`, `/v2/peers`, `/v2/admin/…`. They identify a machine by its name.
 */

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { ErrorCode, type MemberJson } from '../../../api.ts'
import { jsonString } from '../../keys/json.ts'
import { errorResponse } from '../../keys/responses.ts'
import type { MembershipChangeResult } from '../../ports.ts'
import { JSON_TYPE } from '../../response/send.ts'
import type { RouteContext } from '../../routing/context.ts'
import { FOR_ANYONE, FOR_ROOT } from '../../routing/declarations.ts'
import { Rejection } from '../../routing/errors.ts'
import { replyNotFound, replyWith } from '../../routing/reply.ts'
import { auditMemberChange, failedChangeError } from '../members.ts'

/** The defaults of etcd 0.4. muster never removes members automatically. */
const CONFIG = '{"activeSize":9,"removeDelay":1800,"syncInterval":5}'

export async function legacyClusterRoutes(app: FastifyInstance, { member, audit }: RouteContext): Promise<void> {
  const isLeader = ({ id }: MemberJson): boolean => id === member.leader()
  const findByName = ({ params }: FastifyRequest): MemberJson | undefined =>
    member.members().find(({ name }) => name === (params as { readonly name: string }).name)

  app.get('/v2/leader', { ...FOR_ANYONE, exposeHeadRoute: true }, (_, reply) => {
    const leader = member.members().find(isLeader)
    if (leader === undefined)
      replyWith(reply, errorResponse(member, ErrorCode.leaderElection, '', member.store.storeIndex))
    else reply.send(leader.peerURLs[0] ?? '')
  })
  app.get('/v2/peers', { ...FOR_ANYONE, exposeHeadRoute: true }, () => {
    const members = member.members().toSorted((a, b) => Number(isLeader(b)) - Number(isLeader(a)))
    return members.flatMap(({ clientURLs }) => clientURLs).join(', ')
  })
  app.get('/v2/admin/config', FOR_ANYONE, (_, reply) => reply.type(JSON_TYPE).send(CONFIG))
  app.get('/v2/admin/machines', FOR_ANYONE, (_, reply) => {
    const machines = member.members().map((each) => renderMachine(each, member.leader()))
    reply.type(JSON_TYPE).send(`[${machines.join(',')}]`)
  })
  app.get('/v2/admin/machines/:name', FOR_ANYONE, (request, reply) => {
    const found = findByName(request)
    if (found === undefined) replyNotFound(reply)
    else reply.type(JSON_TYPE).send(renderMachine(found, member.leader()))
  })
  app.delete('/v2/admin/machines/:name', FOR_ROOT, async (request, reply) => {
    const found = findByName(request)
    if (found === undefined) return replyNotFound(reply)
    const result = await new Promise<MembershipChangeResult>((done) =>
      member.memberChanges.remove(found.id, done, request.permit.authorize),
    )
    auditMemberChange(audit, request, 'removed', result, { name: found.id })
    if (!result.ok && result.reason === 'denied') throw new Rejection('unauthorized')
    if (!result.ok) throw failedChangeError(result)
    return ''
  })
}

function renderMachine({ id, name, clientURLs, peerURLs }: MemberJson, leader: string | undefined): string {
  const state = id === leader ? 'leader' : 'follower'
  const urls = `"clientURL":${jsonString(clientURLs[0] ?? '')},"peerURL":${jsonString(peerURLs[0] ?? '')}`
  return `{"name":${jsonString(name)},"state":"${state}",${urls}}`
}
