/**
 * `/v2/members` and `/v2/machines`: who is in the cluster, and changing it.
 *
 * Owns: paths, methods, statuses and bodies. Leaves to others: who may (guard), what a body says (peer-urls), whether a change is
 * wise (the member).
 */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { MemberJson } from '../../api.ts'
import { identityHeaders } from '../../platform/cluster-identity.ts'
import type { Audit } from '../access/audit.ts'
import { SharedLimit } from '../clients/shared-limit.ts'
import { jsonString } from '../keys/json.ts'
import type { MemberChangeAnswer, MemberPort } from '../ports.ts'
import { decodeUtf8 } from '../request/text.ts'
import { JSON_TYPE } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { bodyOf, FOR_ANYONE, FOR_ROOT, wildcardOf } from '../routing/declarations.ts'
import { HttpError, Rejection } from '../routing/errors.ts'
import { addHeaders, replyNotAllowed } from '../routing/reply.ts'
import { parsePeerUrls } from './peer-urls.ts'

/** Bytes of a body. A longer one is refused with 413; etcd reads any. */
const BODY_BYTES_MAX = 1024 * 1024
/** Bytes of all such bodies being received at a time. One more is refused with 503. */
const BODIES_BYTES_MAX = 4 * 1024 * 1024

type MemberAddAnswer = Parameters<Parameters<MemberPort['memberChanges']['add']>[1]>[0]

export async function memberRoutes(app: FastifyInstance, { member, audit }: RouteContext): Promise<void> {
  // Only those who were admitted see the cluster's id.
  const setHeaders = async (_: FastifyRequest, reply: FastifyReply): Promise<void> => {
    addHeaders(reply.type(JSON_TYPE), identityHeaders(member))
  }
  const config = { access: 'root', bodyBytesMax: BODY_BYTES_MAX, budget: new SharedLimit(BODIES_BYTES_MAX) } as const

  // etcd has one handler for all paths below, with these methods in this order.
  for (const url of ['/v2/members', '/v2/members/*']) {
    app.get(url, { ...FOR_ANYONE, preParsing: setHeaders }, (request) => {
      const below = wildcardOf(request)
      if (!below) return `{"members":[${member.members().map(renderMember).join(',')}]}\n`
      if (below !== 'leader') throw new HttpError(404, 'Not found')
      const leader = member.members().find(({ id }) => id === member.leader())
      // Clients ask this to find out whether they should wait at another member.
      if (leader === undefined || member.freshness.isStale) throw new HttpError(503, 'During election')
      return `${renderMember(leader)}\n`
    })
    app.post(url, { config, preParsing: [setHeaders, checkType] }, async (request, reply) => {
      const answer = await new Promise<MemberAddAnswer>((done) =>
        member.memberChanges.add(peerUrlsOf(request), done, request.permit.authorize),
      )
      auditMembers(audit, request, 'added', answer, {
        name: answer.ok ? answer.member.id : undefined,
        peerURLs: peerUrlsOf(request),
      })
      if (!answer.ok) throw errorOf(answer, '')
      return reply.code(201).send(`${renderMember(answer.member)}\n`)
    })
    app.delete(url, { ...FOR_ROOT, preParsing: [setHeaders, checkId] }, async (request, reply) => {
      const id = idOf(request)
      const answer = await new Promise<MemberChangeAnswer>((done) =>
        member.memberChanges.remove(id, done, request.permit.authorize),
      )
      auditMembers(audit, request, 'removed', answer, { name: id })
      if (answer.ok) return reply.code(204).send('')
      throw answer.reason === 'idRemoved'
        ? new HttpError(410, `Member permanently removed: ${id}`)
        : errorOf(answer, id)
    })
    app.put(url, { config, preParsing: [setHeaders, checkId, checkType] }, async (request, reply) => {
      const id = idOf(request)
      const answer = await new Promise<MemberChangeAnswer>((done) =>
        member.memberChanges.update(id, peerUrlsOf(request), done, request.permit.authorize),
      )
      auditMembers(audit, request, 'changed', answer, { name: id, peerURLs: peerUrlsOf(request) })
      if (answer.ok) return reply.code(204).send('')
      throw errorOf(answer, id)
    })
  }
  const clientUrls = (): string[] => member.members().flatMap(({ clientURLs }) => clientURLs)
  app.route({
    method: ['GET', 'HEAD'],
    url: '/v2/machines',
    ...FOR_ANYONE,
    handler: () => clientUrls().sort().join(', '),
  })
}

/** A change that has failed may still be under way. One that was refused for its id or URL is not. */
export function auditMembers(
  audit: Audit,
  { caller }: FastifyRequest,
  action: 'added' | 'changed' | 'removed',
  answer: MemberChangeAnswer,
  fields: { readonly name: string | undefined; readonly peerURLs?: readonly string[] },
): void {
  if (answer.ok || answer.reason === 'failed') audit.action(caller, `member.${action}`, fields, answer.ok)
}

async function checkId(request: FastifyRequest, reply: FastifyReply): Promise<void> {
  if (wildcardOf(request)) idOf(request)
  else replyNotAllowed(reply, [])
}

async function checkType({ raw }: FastifyRequest): Promise<void> {
  const given = raw.headers['content-type'] ?? ''
  const semicolon = given.indexOf(';')
  const type = semicolon < 0 ? given : given.slice(0, semicolon).toLowerCase().trim()
  if (type !== JSON_TYPE) throw new HttpError(415, `Bad Content-Type ${type}, accept ${JSON_TYPE}`)
}

/** The id as it is printed, from one in any spelling of hex. */
function idOf(request: FastifyRequest): string {
  const given = wildcardOf(request) ?? ''
  const id = /^0*([0-9a-f]{1,16})$/i.exec(given)?.[1]?.toLowerCase()
  if (id === undefined || id === '0') throw new HttpError(404, `No such member: ${id ?? given}`)
  return id
}

function peerUrlsOf(request: FastifyRequest): readonly string[] {
  const parsed = parsePeerUrls(decodeUtf8(bodyOf(request)))
  if ('fault' in parsed) throw new HttpError(400, parsed.fault)
  return parsed.urls
}

function errorOf(answer: Extract<MemberChangeAnswer, { readonly ok: false }>, id: string): HttpError {
  if (answer.reason === 'denied') return new Rejection('unauthorized')
  if (answer.reason === 'peerUrlExists') return new HttpError(409, 'membership: peerURL exists')
  if (answer.reason === 'idExists') return new HttpError(409, 'membership: ID exists')
  if (answer.reason === 'idNotFound') return new HttpError(404, `No such member: ${id}`)
  // etcd gives no reason, and its clients look for none. Whoever reads the answer is told what to wait for.
  return new HttpError(500, answer.reason === 'failed' ? answer.why : 'Internal Server Error')
}

function renderMember({ id, name, peerURLs, clientURLs }: MemberJson): string {
  return `{"id":"${id}","name":${jsonString(name)},"peerURLs":${renderUrls(peerURLs)},"clientURLs":${renderUrls(clientURLs)}}`
}

function renderUrls(urls: readonly string[]): string {
  return `[${urls.map(jsonString).join(',')}]`
}
