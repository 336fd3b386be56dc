/** What every route declares in its `config`, and the hooks that hold requests to it. */

import type { FastifyInstance, FastifyRequest, onRequestHookHandler, RouteOptions } from 'fastify'
import type { Access, Caller } from '../access/caller.ts'
import { denialPairs } from '../access/denial.ts'
import type { Permit } from '../access/permit.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { LargeWork } from '../keys/large-work.ts'
import { UNCONFIRMED_TEXT } from '../keys/reply.ts'
import { readBody } from '../request/body.ts'
import { parseBoundedJson } from '../request/bounded-json.ts'
import type { RouteContext } from './context.ts'
import { HttpError, Rejection } from './errors.ts'
import { addHeaders } from './reply.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /**
     * Who may call the route while authentication is enabled. Beside the levels of `Access`:
     * - `anyone`: no login is looked at.
     * - `perKey`: the handler refuses, by `request.permit`. Only for `/v2`, where a wrong parameter is reported before a wrong login.
     */
    readonly access: Access | 'anyone' | 'perKey'
    /** What `access` is instead with `--require-login`. */
    readonly lockedTo?: Access
    /** The route changes something without an entry of the log, so no fence protects it. The member catches up before it admits a request. */
    readonly isUnlogged?: true
    /** With 0 a body is thrown away unread. */
    readonly bodyBytesMax: number
    /** For all its bodies together, instead of the server's. A flood of large values then does not lock the route out. */
    readonly budget?: SharedLimit
  }
  interface FastifyRequest {
    /** Not set where `access` is `anyone`. */
    permit: Permit
    /** The holder of the permit. */
    readonly caller: Caller
  }
}

/** The options of the most common kinds of route. None takes a body. */
export const FOR_ANYONE = { config: { access: 'anyone', bodyBytesMax: 0 } } as const
export const FOR_OBSERVERS = { config: { ...FOR_ANYONE.config, lockedTo: 'user' } } as const
export const FOR_BACKUPS = { config: { access: 'backup', bodyBytesMax: 0 } } as const
export const FOR_ROOT = { config: { access: 'root', bodyBytesMax: 0 } } as const

/** `request.body` becomes Latin-1 text, or the parsed JSON where the route has a schema for it. */
export function enforceDeclarations(app: FastifyInstance, { guard, budget, large, requireLogin }: RouteContext): void {
  app.decorateRequest('permit')
  app.decorateRequest('caller', {
    getter(this: FastifyRequest) {
      return this.permit?.holder
    },
  })
  app.addContentTypeParser('*', (request, _payload, done) => receiveBody(request, budget, done))
  app.addHook('onRoute', (route) => {
    const { lockedTo, bodyBytesMax, isUnlogged } = route.config ?? {}
    const access = (requireLogin ? lockedTo : undefined) ?? route.config?.access
    if (access === undefined || bodyBytesMax === undefined) {
      throw new Error(`${route.method} ${route.url} must declare config.access and config.bodyBytesMax`)
    }
    if (route.url.startsWith('/muster/v1/') && route.schema === undefined) {
      throw new Error(`${route.method} ${route.url} must have a schema, from which docs/openapi.yaml is made`)
    }
    if (route.schema?.body !== undefined) append(route, 'preValidation', waitForTurn(large), parseBody)
    if (access === 'anyone') return
    const grant = (request: FastifyRequest, caller: Caller): boolean => {
      request.permit = guard.permit(caller)
      return access === 'perKey' || request.permit.require((now) => now.rejection(access) === undefined)
    }
    const admit: onRequestHookHandler = (request, reply, done) => {
      if (request.permit?.isValid()) return done()
      guard.identify(request.raw, (caller) => {
        caller.asksWhy = request.headers['x-muster-login'] === 'explain'
        if (grant(request, caller) || access === 'perKey') return done()
        const decide = (reconsidered: Caller): void => {
          if (grant(request, reconsidered)) return done()
          const now = request.permit.caller
          const rejection = now.rejection(access)
          if (rejection instanceof Rejection && rejection.reason === 'unauthorized')
            addHeaders(reply, denialPairs(now, access))
          done(rejection)
        }
        // No role opens such a route to guests. And whoever looks into an outage has to be asked for a login.
        if (access !== 'writer' && guard.isAnonymous(caller)) decide(caller)
        else void guard.reconsider(caller).then((now) => request.socket.destroyed || decide(now))
      })
    }
    if (access !== 'perKey') append(route, 'onRequest', admit)
    if (isUnlogged) {
      append(route, 'preHandler', async () => {
        if (!(await guard.catchUp())) throw new HttpError(503, UNCONFIRMED_TEXT)
      })
    }
    // A body or another hook may have taken time, and rights may be lost meanwhile.
    append(route, 'preHandler', admit)
  })
}

/** Reads a body within its route's bound. */
export function receiveBody(
  request: FastifyRequest,
  shared: SharedLimit,
  done: (error: Error | null, body?: string) => void,
): void {
  const { bodyBytesMax, budget = shared } = request.routeOptions.config
  if (request.is404 || bodyBytesMax === 0) done(null)
  else
    readBody(request.raw, bodyBytesMax, budget, (body) =>
      typeof body === 'string' ? done(null, body) : done(new Rejection(body.limit)),
    )
}

/** A hook that lets only a few large bodies be worked on at a time. */
export function waitForTurn(large: LargeWork): onRequestHookHandler {
  return (request, reply, done) =>
    large.add(reply.raw, bodyOf(request).length, done, (limit) => done(new Rejection(limit)))
}

/** As it was received, one character for each byte. */
export function bodyOf({ body }: FastifyRequest): string {
  return (body as string | undefined) ?? ''
}

/** As it was received, without `?`. */
export function queryOf({ url }: FastifyRequest): string {
  return url.includes('?') ? url.slice(url.indexOf('?') + 1) : ''
}

/** What the star of the route's path stands for. */
export function wildcardOf({ params }: FastifyRequest): string | undefined {
  return (params as { readonly '*'?: string })['*']
}

async function parseBody(request: FastifyRequest): Promise<void> {
  request.body = parseBoundedJson(bodyOf(request))
}

function append(
  route: RouteOptions,
  name: 'onRequest' | 'preValidation' | 'preHandler',
  ...hooks: onRequestHookHandler[]
): void {
  Object.assign(route, { [name]: [route[name] ?? [], hooks].flat() })
}
