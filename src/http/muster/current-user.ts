/**
 * `/muster/v1/user`: as whom this member takes whoever asks, and what that user may do. Ours: etcd tells a user nothing of itself, and
 * answers a wrong password as it answers a missing right.
 */
import type { FastifyInstance } from 'fastify'
import type { Cors } from '../access/cors.ts'
import type { Guard } from '../access/guard.ts'
import { send } from '../response/send.ts'
import { route } from '../routing/route.ts'

export interface CurrentUserRoutesOptions {
  readonly cors: Cors
  readonly guard: Guard
}

const TYPE = ['Content-Type', 'application/json']

/** Registers the route. */
export async function currentUserRoutes(
  app: FastifyInstance,
  { cors, guard }: CurrentUserRoutesOptions,
): Promise<void> {
  route(app, '/muster/v1/user', 'GET', cors, (response, pairs, request) => {
    if (!guard.enabled) {
      send(response, 200, pairs, TYPE, '{"enabled":false}\n')
      return
    }
    guard.admitUser(request.raw, response, pairs, ({ user, roles }) => {
      const permissions = (roles ?? []).flatMap((name) => guard.records.role(name) ?? [])
      send(response, 200, pairs, TYPE, `${JSON.stringify({ enabled: true, user, roles: permissions })}\n`)
    })
  })
}
