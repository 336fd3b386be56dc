/**
 * The routes `/version`, `/health` and `/metrics`.
 */

import type { FastifyInstance } from 'fastify'
import { parseTokenHeader } from '../../auth/tokens.ts'
import type { Caller } from '../access/caller.ts'
import { KeyAuthorizer } from '../access/key-authorizer.ts'
import { JSON_TYPE } from '../response/send.ts'
import type { RouteContext } from '../routing/context.ts'
import { FOR_ANYONE, FOR_STATUS_READERS } from '../routing/declarations.ts'

/** The etcd versions that muster reports. Clients choose their protocol by them. */
export const ETCD_VERSION = { server: '2.3.8', cluster: '2.3.0' } as const
/** The response body of `/version`. */
export const VERSION_BODY = `{"etcdserver":"${ETCD_VERSION.server}","etcdcluster":"${ETCD_VERSION.cluster}"}`

export async function healthRoutes(app: FastifyInstance, { member, guard, isDraining }: RouteContext): Promise<void> {
  app.get('/version', FOR_ANYONE, (_, reply) => reply.type(JSON_TYPE).send(VERSION_BODY))
  app.get('/health', FOR_ANYONE, async (_, reply) => {
    const hasLeader = await new Promise<boolean>((done) => member.checkLeader(done))
    const alarms = member.alarms()
    const alarm = alarms.find(({ isWarning }) => isWarning !== true)
    // A warning still counts as healthy. Otherwise a tool that removes unhealthy members would remove all of them when their disks fill up.
    if (hasLeader && alarm === undefined && !isDraining())
      return JSON.stringify({ health: 'true', reason: alarms[0] && `WARNING ${alarms[0].code}` })
    reply.code(503).header('x-content-type-options', 'nosniff')
    const reason = isDraining() ? 'STOPPING' : alarm && `ALARM ${alarm.code}`
    return `${JSON.stringify({ health: 'false', reason })}\n`
  })
  app.all('/metrics', FOR_STATUS_READERS, async ({ raw }, reply) => {
    const caller = await new Promise<Caller>((done) => guard.identify(raw, done))
    // Reject an invalid token, or its revocation would silently disable the alerts on services. A wrong password has always been ignored
    // here.
    const rejection = parseTokenHeader(raw.headers.authorization ?? '') && caller.rejectionFor('reader')
    if (rejection !== undefined) throw rejection
    const authorizer = new KeyAuthorizer(guard.createPermit(caller))
    return member.metricsText(caller.user && ((directory) => authorizer.may('read', directory, true))).then(
      (text) => reply.type('text/plain; version=0.0.4; charset=utf-8').send(text),
      () => reply.code(500).send('metrics cannot be read\n'),
    )
  })
}
