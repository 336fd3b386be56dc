/**
 * What etcd 0.4 told about its cluster and 2.0 does not: `/v2/leader`, `/v2/peers`, `/v2/admin/…`.
 *
 * Owns: those forms, and that a machine is removed by its name. Leaves to others: removing it (the member behind the port).
 */

import type { FastifyInstance, FastifyRequest } from 'fastify'
import { ErrorCode, type MemberJson } from '../../../api.ts'
import { jsonString } from '../../keys/json.ts'
import { errorAnswer } from '../../keys/reply.ts'
import type { MemberChangeAnswer } from '../../ports.ts'
import { JSON_TYPE } from '../../response/send.ts'
import type { RouteContext } from '../../routing/context.ts'
import { FOR_ANYONE, FOR_ROOT } from '../../routing/declarations.ts'
import { HttpError, Rejection } from '../../routing/errors.ts'
import { replyNotFound, replyWith } from '../../routing/reply.ts'
import { auditMembers } from '../members.ts'

/** 0.4's defaults. Nothing here takes members out of a cluster by itself. */
const CONFIG = '{"activeSize":9,"removeDelay":1800,"syncInterval":5}'

export async function legacyClusterRoutes(app: FastifyInstance, { member, audit }: RouteContext): Promise<void> {
  const isLeader = ({ id }: MemberJson): boolean => id === member.leader()
  const named = ({ params }: FastifyRequest): MemberJson | undefined =>
    member.members().find(({ name }) => name === (params as { readonly name: string }).name)

  app.get('/v2/leader', { ...FOR_ANYONE, exposeHeadRoute: true }, (_, reply) => {
    const leader = member.members().find(isLeader)
    if (leader === undefined)
      replyWith(reply, errorAnswer(member, ErrorCode.leaderElection, '', member.store.storeIndex))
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
    const found = named(request)
    if (found === undefined) replyNotFound(reply)
    else reply.type(JSON_TYPE).send(renderMachine(found, member.leader()))
  })
  app.delete('/v2/admin/machines/:name', FOR_ROOT, async (request, reply) => {
    const found = named(request)
    if (found === undefined) return replyNotFound(reply)
    const answer = await new Promise<MemberChangeAnswer>((done) =>
      member.memberChanges.remove(found.id, done, request.permit.authorize),
    )
    auditMembers(audit, request, 'removed', answer, { name: found.id })
    if (!answer.ok && answer.reason === 'denied') throw new Rejection('unauthorized')
    if (!answer.ok) throw new HttpError(500, 'Internal Server Error')
    return ''
  })
}

function renderMachine({ id, name, clientURLs, peerURLs }: MemberJson, leader: string | undefined): string {
  const state = id === leader ? 'leader' : 'follower'
  const urls = `"clientURL":${jsonString(clientURLs[0] ?? '')},"peerURL":${jsonString(peerURLs[0] ?? '')}`
  return `{"name":${jsonString(name)},"state":"${state}",${urls}}`
}
