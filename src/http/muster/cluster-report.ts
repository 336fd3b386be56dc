/**
 * `/muster/v1/cluster` and `/muster/v1/leader`: how all members are, asked of one, and handing leadership over. Ours; etcd v2 has nothing like it.
 *
 * `GET /muster/v1/cluster` is for everybody, as `/v2/members` is; with `?since=MS` it has each member's metrics after that wall time.
 * `POST /muster/v1/leader` with `{}`, or `{"from":"ID"}` for "only if that one leads", is for root, as changes of the members are.
 *
 * Owns: what a body may say, statuses. Leaves to others: who may (`root-command.ts`), asking the members (`ClusterPort`).
 */
import type { ServerResponse } from 'node:http'
import type { FastifyInstance } from 'fastify'
import type { Cors, HeaderPairs } from '../access/cors.ts'
import type { Guard } from '../access/guard.ts'
import { failRequest, guarded } from '../response/internal-errors.ts'
import { send, sendMessage } from '../response/send.ts'
import { route } from '../routing/route.ts'
import { routeForRoot } from './root-command.ts'

/** What came of a hand-over. `moved`: somebody else leads already. `older`: the leader's release cannot be asked. */
export type HandOverAnswer =
  | { readonly ok: true; readonly leader: string }
  | { readonly ok: false; readonly reason: 'noLeader' | 'moved' | 'nobody' | 'silent' | 'older' }

const REFUSALS = {
  noLeader: [503, 'there is no leader now, so none can hand over'],
  moved: [409, 'another member leads now'],
  nobody: [409, 'no other member could take over: at least one that votes has to be connected and up to date'],
  silent: [503, 'the leader did not answer: check which member is the leader before you retry'],
  older: [
    501,
    'the leader runs a release that cannot transfer leadership on request: stop it gracefully, and another member takes over',
  ],
} as const

export interface ClusterPort {
  /** Asks all members, or tells what was found a moment ago. @param sinceMs Wall time after which metrics are wanted. */
  look(sinceMs: number): Promise<object>
  /** @param from Only if this member leads. */
  handOver(from: string | undefined): Promise<HandOverAnswer>
}

export interface ClusterReportOptions {
  readonly cluster: ClusterPort
  readonly cors: Cors
  readonly guard: Guard
}

/** Registers the routes. */
export async function clusterReportRoutes(app: FastifyInstance, options: ClusterReportOptions): Promise<void> {
  const { cluster, cors, guard } = options
  route(app, '/muster/v1/cluster', 'GET', cors, (response, pairs, request) => {
    const since = new URL(request.url, 'http://member').searchParams.get('since')
    const sinceMs = since === null ? Number.POSITIVE_INFINITY : Number(since)
    if (Number.isNaN(sinceMs)) {
      sendMessage(response, 400, pairs, [], 'since is a time in milliseconds since 1970')
      return
    }
    const told = guarded(response, (report: object) => {
      send(response, 200, pairs, ['Content-Type', 'application/json'], `${JSON.stringify(report)}\n`)
    })
    cluster.look(sinceMs).then(told, (error: unknown) => failRequest(response, error))
  })

  const handOver = (response: ServerResponse, pairs: HeaderPairs, from: string | undefined): void => {
    const told = guarded(response, (answer: HandOverAnswer) => {
      if (answer.ok) send(response, 200, pairs, ['Content-Type', 'application/json'], `{"leader":"${answer.leader}"}\n`)
      else sendMessage(response, REFUSALS[answer.reason][0], pairs, [], REFUSALS[answer.reason][1])
    })
    cluster.handOver(from).then(told, (error: unknown) => failRequest(response, error))
  }
  routeForRoot(app, '/muster/v1/leader', {
    ...{ cors, guard, read: readWish },
    wanted: 'the body must be {}, or have the id of the member that leads in from',
    run: ({ from }, response, pairs) => handOver(response, pairs, from),
  })
}

/** Undefined when the body makes no sense. */
function readWish(body: unknown): { readonly from: string | undefined } | undefined {
  if (typeof body !== 'object' || body === null || Array.isArray(body)) return undefined
  const { from, ...rest } = body as Record<string, unknown>
  const isWish = Object.keys(rest).length === 0 && (from === undefined || typeof from === 'string')
  return isWish ? { from } : undefined
}
