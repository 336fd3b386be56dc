/**
 * `/version`, `/health` and `/metrics` (API page, 9).
 */
import type { FastifyInstance } from 'fastify'
import type { Cors } from '../access/cors.ts'
import type { MemberPort } from '../ports.ts'
import { guarded } from '../response/internal-errors.ts'
import { send } from '../response/send.ts'
import { route } from '../routing/route.ts'

/** The versions of etcd that clients take this for, and choose their protocol by. */
export const ETCD_VERSION = { server: '2.3.8', cluster: '2.3.0' } as const
/** The answer of `/version`. */
export const VERSION = `{"etcdserver":"${ETCD_VERSION.server}","etcdcluster":"${ETCD_VERSION.cluster}"}`
const TEXT = ['Content-Type', 'text/plain; charset=utf-8']

export interface HealthRoutesOptions {
  readonly member: MemberPort
  readonly cors: Cors
}

/** Registers the routes. */
export async function healthRoutes(app: FastifyInstance, { member, cors }: HealthRoutesOptions): Promise<void> {
  route(app, '/version', 'GET', cors, (response, pairs) => {
    send(response, 200, pairs, ['Content-Type', 'application/json'], VERSION)
  })
  route(app, '/health', 'GET', cors, (response, pairs) => {
    const told = guarded(response, (ok: boolean) => {
      const alarms = member.alarms()
      const alarm = alarms.find(({ isWarning }) => isWarning !== true)
      if (ok && alarm === undefined) {
        // Whoever takes an unhealthy member out of service would take all of them when their disks fill up.
        const [warning] = alarms
        const body = warning === undefined ? { health: 'true' } : { health: 'true', reason: `WARNING ${warning.code}` }
        send(response, 200, pairs, [], JSON.stringify(body), TEXT)
        return
      }
      const body = alarm === undefined ? { health: 'false' } : { health: 'false', reason: `ALARM ${alarm.code}` }
      send(response, 503, pairs, [...TEXT, 'X-Content-Type-Options', 'nosniff'], `${JSON.stringify(body)}\n`)
    })
    member.healthy(told)
  })
  route(app, '/metrics', '*', cors, (response, pairs) => {
    member.metricsText().then(
      guarded(response, (text) => {
        send(response, 200, pairs, ['Content-Type', 'text/plain; version=0.0.4; charset=utf-8'], text)
      }),
      guarded(response, () => send(response, 500, pairs, TEXT, 'metrics cannot be read\n')),
    )
  })
}
