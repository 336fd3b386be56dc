/**
 * The paths below `/v1/agent/` that a proxy serves itself: Consul's registrations, heartbeats and their lists. `agents/consul/` does the work.
 */

import type { IncomingMessage } from 'node:http'
import { parseCheckUpdate } from '../../agents/consul/body.ts'
import { type Caller, type LocalAgent, unknownServiceError } from '../../agents/consul/local-agent.ts'
import type { LocalInstance } from '../../agents/consul/local-instance.ts'
import { Refusal } from '../../agents/consul/refusal.ts'
import type { CheckStatus } from '../../agents/consul/running-check.ts'
import { checkOwnerFields, maintenanceIdentity, serviceEntry } from '../../http/consul/instance-json.ts'
import { booleanParam } from '../../http/consul/query.ts'

export interface AgentRequest {
  readonly agent: LocalAgent
  readonly caller: Caller
  /** The id at the end of the path. */
  readonly id: string
  readonly params: URLSearchParams
  readonly body: string
}

export interface AgentRoute {
  readonly method: 'GET' | 'PUT'
  /** Below `/v1/agent/`. If it ends with a slash, an id follows. */
  readonly path: string
  /** Resolves with the JSON of the response, or undefined for an empty one. */
  serve(request: AgentRequest): Promise<unknown>
}

export const AGENT_PREFIX = '/v1/agent/'
const REASON_CHARS_MAX = 4096

export const REGISTER_ROUTE: AgentRoute = {
  method: 'PUT',
  path: 'service/register',
  serve: ({ agent, caller, body }) => agent.register(caller, body),
}

/** The first match wins. */
const ROUTES: readonly AgentRoute[] = [
  REGISTER_ROUTE,
  { method: 'PUT', path: 'service/deregister/', serve: ({ agent, caller, id }) => agent.deregister(caller, id) },
  { method: 'PUT', path: 'service/maintenance/', serve: setMaintenance },
  { method: 'PUT', path: 'check/pass/', serve: heartbeatWith('passing') },
  { method: 'PUT', path: 'check/warn/', serve: heartbeatWith('warning') },
  { method: 'PUT', path: 'check/fail/', serve: heartbeatWith('critical') },
  { method: 'PUT', path: 'check/update/', serve: updateCheck },
  { method: 'GET', path: 'services', serve: (request) => listById(request, servicesOf) },
  { method: 'GET', path: 'checks', serve: (request) => listById(request, checksOf) },
  { method: 'GET', path: 'service/', serve: getService },
]

/** Returns undefined for a request that goes to a member. */
export function agentRouteOf({ url = '' }: IncomingMessage): AgentRoute | undefined {
  if (!url.startsWith(AGENT_PREFIX)) return undefined
  const [rest = ''] = url.slice(AGENT_PREFIX.length).split('?', 1)
  return ROUTES.find(({ path }) => (path.endsWith('/') ? rest.startsWith(path) : rest === path))
}

function setMaintenance({ agent, caller, id, params }: AgentRequest): Promise<void> {
  if (!params.get('enable')) throw new Refusal('invalid', 'enable is missing: expected true or false')
  const reason = (params.get('reason') ?? '').slice(0, REASON_CHARS_MAX)
  return agent.setMaintenance(caller, id, booleanParam(params, 'enable') ? reason : undefined)
}

function heartbeatWith(status: CheckStatus): AgentRoute['serve'] {
  return ({ agent, caller, id, params }) => agent.heartbeat(caller, id, status, params.get('note') ?? '')
}

function updateCheck({ agent, caller, id, body }: AgentRequest): Promise<void> {
  const { Status, Output } = parseCheckUpdate(body)
  return agent.heartbeat(caller, id, Status, Output)
}

async function getService({ agent, caller, id }: AgentRequest): Promise<object> {
  const found = (await agent.list(caller)).find(({ definition }) => definition.id === id)
  if (found === undefined) throw unknownServiceError(id)
  return serviceEntry(found.definition.service.instance)
}

type Entries = readonly (readonly [id: string, json: object])[]

async function listById(request: AgentRequest, entriesOf: (instance: LocalInstance) => Entries): Promise<object> {
  // A caller that deregisters whatever its filter finds must not get everything.
  if (request.params.get('filter')) throw new Refusal('invalid', 'muster does not support filter here: leave it out')
  return Object.fromEntries((await request.agent.list(request.caller)).flatMap(entriesOf))
}

function servicesOf({ definition }: LocalInstance): Entries {
  return [[definition.id, serviceEntry(definition.service.instance)]]
}

function checksOf({ definition, checks, saved }: LocalInstance): Entries {
  const { instance } = definition.service
  const entries = checks.map(({ definition: { id, name, notes, probe }, result, note }) => {
    const state = { Status: result?.status ?? 'critical', Notes: notes, Output: note || (result?.reason ?? '') }
    return { CheckID: id, Name: name, ...state, Type: probe?.target.kind ?? 'ttl' }
  })
  const maintenance = { ...maintenanceIdentity(instance), Status: 'critical', Notes: saved.maintenance, Output: '' }
  return [...entries, ...(saved.maintenance === undefined ? [] : [{ ...maintenance, Type: 'maintenance' }])].map(
    (entry) => [entry.CheckID, { ...entry, ...checkOwnerFields(instance) }],
  )
}
