/**
 * The routes `/v2/members` and `/v2/machines`, which list and change the cluster's members.
 *
 * `peer-urls.ts` parses the bodies, and the member decides whether a change is safe.
 */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import type { MemberJson } from '../../api.ts'
import { identityHeaders } from '../../platform/cluster-identity.ts'
import type { Audit } from '../access/audit.ts'
import { SharedLimit } from '../clients/shared-limit.ts'
import { jsonString } from '../keys/json.ts'
import type { MemberPort, MembershipChangeResult } from '../ports.ts'
import { decodeUtf8 } from '../request/text.ts'
import { JSON_TYPE } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { bodyOf, FOR_ANYONE, FOR_ROOT, wildcardOf } from '../routing/declarations.ts'
import { HttpError, Rejection } from '../routing/errors.ts'
import { addHeaders, replyNotAllowed } from '../routing/reply.ts'
import { parsePeerUrls } from './peer-urls.ts'

/** A larger body is refused with 413. etcd has no such limit. */
const BODY_BYTES_MAX = 1024 * 1024
/** The total size of the bodies being received at a time. Beyond it, requests are refused with 503. */
const BODIES_BYTES_MAX = 4 * 1024 * 1024

type MemberAddResult = Parameters<Parameters<MemberPort['memberChanges']['add']>[1]>[0]

export async function memberRoutes(app: FastifyInstance, { member, audit }: RouteContext): Promise<void> {
  // Only authorized callers see the cluster id.
  const setHeaders = async (_: FastifyRequest, reply: FastifyReply): Promise<void> => {
    addHeaders(reply.type(JSON_TYPE), identityHeaders(member))
  }
  const config = {
    access: 'root',
    bodyBytesMax: BODY_BYTES_MAX,
    bodyBudget: new SharedLimit(BODIES_BYTES_MAX),
  } as const

  // etcd has one handler for all paths below, with these methods in this order.
  for (const url of ['/v2/members', '/v2/members/*']) {
    app.get(url, { ...FOR_ANYONE, preParsing: setHeaders }, (request) => {
      const subpath = wildcardOf(request)
      if (!subpath) return `{"members":[${member.members().map(renderMember).join(',')}]}\n`
      if (subpath !== 'leader') throw new HttpError(404, 'Not found')
      const leader = member.members().find(({ id }) => id === member.leader())
      // Clients use this route to find out whether they should move their watches to another member.
      if (leader === undefined || member.freshness.isStale) throw new HttpError(503, 'During election')
      return `${renderMember(leader)}\n`
    })
    app.post(url, { config, preParsing: [setHeaders, checkContentType] }, async (request, reply) => {
      const result = await new Promise<MemberAddResult>((done) =>
        member.memberChanges.add(peerUrlsOf(request), done, request.permit.authorize),
      )
      auditMemberChange(audit, request, 'added', result, {
        name: result.ok ? result.member.id : undefined,
        peerURLs: peerUrlsOf(request),
      })
      if (!result.ok) throw errorOf(result, '')
      return reply.code(201).send(`${renderMember(result.member)}\n`)
    })
    app.delete(url, { ...FOR_ROOT, preParsing: [setHeaders, checkId] }, async (request, reply) => {
      const id = idOf(request)
      const result = await new Promise<MembershipChangeResult>((done) =>
        member.memberChanges.remove(id, done, request.permit.authorize),
      )
      auditMemberChange(audit, request, 'removed', result, { name: id })
      if (result.ok) return reply.code(204).send('')
      throw result.reason === 'idRemoved'
        ? new HttpError(410, `Member permanently removed: ${id}`)
        : errorOf(result, id)
    })
    app.put(url, { config, preParsing: [setHeaders, checkId, checkContentType] }, async (request, reply) => {
      const id = idOf(request)
      const result = await new Promise<MembershipChangeResult>((done) =>
        member.memberChanges.update(id, peerUrlsOf(request), done, request.permit.authorize),
      )
      auditMemberChange(audit, request, 'changed', result, { name: id, peerURLs: peerUrlsOf(request) })
      if (result.ok) return reply.code(204).send('')
      throw errorOf(result, id)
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

/**
 * Writes a membership change to the audit log. A failed change is logged too, because it may still take effect. A change that was rejected
 * for its id or URL is not.
 */
export function auditMemberChange(
  audit: Audit,
  { caller }: FastifyRequest,
  action: 'added' | 'changed' | 'removed',
  result: MembershipChangeResult,
  fields: { readonly name: string | undefined; readonly peerURLs?: readonly string[] },
): void {
  if (result.ok || result.reason === 'failed') audit.recordAction(caller, `member.${action}`, fields, result.ok)
}

async function checkId(request: FastifyRequest, reply: FastifyReply): Promise<void> {
  if (wildcardOf(request)) idOf(request)
  else replyNotAllowed(reply, [])
}

async function checkContentType({ raw }: FastifyRequest): Promise<void> {
  const given = raw.headers['content-type'] ?? ''
  const semicolon = given.indexOf(';')
  const type = semicolon < 0 ? given : given.slice(0, semicolon).toLowerCase().trim()
  if (type !== JSON_TYPE) throw new HttpError(415, `Bad Content-Type ${type}, accept ${JSON_TYPE}`)
}

/** Returns the member id from the path in canonical form: lower-case hex without leading zeros. */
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

function errorOf(result: Extract<MembershipChangeResult, { readonly ok: false }>, id: string): HttpError {
  if (result.reason === 'denied') return new Rejection('unauthorized')
  if (result.reason === 'peerUrlExists') return new HttpError(409, 'membership: peerURL exists')
  if (result.reason === 'idExists') return new HttpError(409, 'membership: ID exists')
  if (result.reason === 'idNotFound') return new HttpError(404, `No such member: ${id}`)
  return failedChangeError(result)
}

/** etcd gives no reason, and its clients do not read one. We include it so that a person can see what to do. */
export function failedChangeError(result: Extract<MembershipChangeResult, { readonly ok: false }>): HttpError {
  if (result.reason === 'failed') return new HttpError(500, result.why, result.code)
  return new HttpError(500, 'Internal Server Error')
}

function renderMember({ id, name, peerURLs, clientURLs }: MemberJson): string {
  return `{"id":"${id}","name":${jsonString(name)},"peerURLs":${renderUrls(peerURLs)},"clientURLs":${renderUrls(clientURLs)}}`
}

function renderUrls(urls: readonly string[]): string {
  return `[${urls.map(jsonString).join(',')}]`
}
