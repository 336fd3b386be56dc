/** The settings that every route declares in its `config`, and the hooks that enforce them. */

import type { FastifyInstance, FastifyRequest, onRequestHookHandler, RouteOptions } from 'fastify'
import type { Access, Caller } from '../access/caller.ts'
import { denialHeaders } from '../access/denial.ts'
import type { Permit } from '../access/permit.ts'
import type { SharedLimit } from '../clients/shared-limit.ts'
import type { LargeWriteQueue } from '../keys/large-write-queue.ts'
import { UNCONFIRMED_TEXT } from '../keys/responses.ts'
import { readBody } from '../request/body.ts'
import { parseBoundedJson } from '../request/bounded-json.ts'
import type { RouteContext } from './context.ts'
import { HttpError, Rejection } from './errors.ts'
import { addHeaders } from './reply.ts'

declare module 'fastify' {
  interface FastifyContextConfig {
    /**
     * Who may call the route while authentication is enabled. In addition to the levels of `Access`:
     * - `anyone`: credentials are not checked.
     * - `perKey`: the handler checks access itself, with `request.permit`. Only for `/v2`, where an invalid parameter is reported before
     * invalid credentials.
     */
    readonly access: Access | 'anyone' | 'perKey'
    /** Replaces `access` when `--require-login` is set. */
    readonly requireLoginAccess?: Access
    /**
     * The route makes a change without a Raft log entry, so the store cannot check the caller's access again. The member catches up before
     * it authorizes a request.
     */
    readonly bypassesRaft?: true
    /** If 0, a body is discarded unread. */
    readonly bodyBytesMax: number
    /**
     * A separate limit on the total size of this route's bodies, instead of the server's. A flood of large values then cannot lock out the
     * route.
     */
    readonly bodyBudget?: SharedLimit
  }
  interface FastifyRequest {
    /** Not set where `access` is `anyone`. */
    permit: Permit
    /** The caller as of the last time that the permit's checks passed. */
    readonly caller: Caller
  }
}

/** The options of the most common kinds of route. None of them accepts a body. */
export const FOR_ANYONE = { config: { access: 'anyone', bodyBytesMax: 0 } } as const
export const FOR_STATUS_READERS = { config: { ...FOR_ANYONE.config, requireLoginAccess: 'user' } } as const
export const FOR_BACKUPS = { config: { access: 'backup', bodyBytesMax: 0 } } as const
export const FOR_ROOT = { config: { access: 'root', bodyBytesMax: 0 } } as const

/**
 * Installs the hooks that enforce each route's `config`. `request.body` becomes Latin-1 text, or parsed JSON if the route has a body
 * schema.
 */
export function enforceDeclarations(
  app: FastifyInstance,
  { guard, bodyBudget, largeWrites, requireLogin }: RouteContext,
): void {
  app.decorateRequest('permit')
  app.decorateRequest('caller', {
    getter(this: FastifyRequest) {
      return this.permit?.authorizedCaller
    },
  })
  app.addContentTypeParser('*', (request, _payload, done) => receiveBody(request, bodyBudget, done))
  app.addHook('onRoute', (route) => {
    const { requireLoginAccess, bodyBytesMax, bypassesRaft } = route.config ?? {}
    const access = (requireLogin ? requireLoginAccess : undefined) ?? route.config?.access
    if (access === undefined || bodyBytesMax === undefined) {
      throw new Error(`${route.method} ${route.url} must declare config.access and config.bodyBytesMax`)
    }
    if (route.url.startsWith('/muster/v1/') && route.schema === undefined) {
      throw new Error(`${route.method} ${route.url} must have a schema, from which docs/openapi.yaml is made`)
    }
    if (route.schema?.body !== undefined) append(route, 'preValidation', queueLargeBodies(largeWrites), parseBody)
    if (access === 'anyone') return
    const grant = (request: FastifyRequest, caller: Caller): boolean => {
      request.permit = guard.createPermit(caller)
      return access === 'perKey' || request.permit.require((current) => current.rejectionFor(access) === undefined)
    }
    const admit: onRequestHookHandler = (request, reply, done) => {
      if (request.permit?.isValid()) return done()
      guard.identify(request.raw, (caller) => {
        caller.wantsDenialReason = request.headers['x-muster-login'] === 'explain'
        if (grant(request, caller) || access === 'perKey') return done()
        const decide = (caughtUpCaller: Caller): void => {
          if (grant(request, caughtUpCaller)) return done()
          const current = request.permit.caller
          const rejection = current.rejectionFor(access)
          if (rejection instanceof Rejection && rejection.reason === 'unauthorized')
            addHeaders(reply, denialHeaders(current, access))
          done(rejection)
        }
        // Catching up cannot help: no role opens such a route to guests. Also, an operator who investigates an outage must get a 401 that
        // prompts for a login.
        if (access !== 'writer' && guard.isAnonymous(caller)) decide(caller)
        else void guard.reidentifyAfterCatchUp(caller).then((current) => request.socket.destroyed || decide(current))
      })
    }
    if (access !== 'perKey') append(route, 'onRequest', admit)
    if (bypassesRaft) {
      append(route, 'preHandler', async () => {
        if (!(await guard.catchUp())) throw new HttpError(503, UNCONFIRMED_TEXT)
      })
    }
    // Check again: permissions may have been revoked while the body was read or another hook ran.
    append(route, 'preHandler', admit)
  })
}

/** Reads a request body, subject to its route's limits. */
export function receiveBody(
  request: FastifyRequest,
  serverBudget: SharedLimit,
  done: (error: Error | null, body?: string) => void,
): void {
  const { bodyBytesMax, bodyBudget = serverBudget } = request.routeOptions.config
  if (request.is404 || bodyBytesMax === 0) done(null)
  else
    readBody(request.raw, bodyBytesMax, bodyBudget, (body) =>
      typeof body === 'string' ? done(null, body) : done(new Rejection(body.limit)),
    )
}

/** Returns a hook that queues requests with large bodies, so that only a few are processed at a time. */
export function queueLargeBodies(largeWrites: LargeWriteQueue): onRequestHookHandler {
  return (request, reply, done) =>
    largeWrites.add(reply.raw, bodyOf(request).length, done, (limit) => done(new Rejection(limit)))
}

/** Returns the body as received, with one character per byte. */
export function bodyOf({ body }: FastifyRequest): string {
  return (body as string | undefined) ?? ''
}

/** Returns the raw query string, without `?`. */
export function queryOf({ url }: FastifyRequest): string {
  return url.includes('?') ? url.slice(url.indexOf('?') + 1) : ''
}

/** Returns the part of the path that the route's wildcard matched. */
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
