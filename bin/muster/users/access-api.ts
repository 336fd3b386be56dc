/** Calls `/muster/v1/tokens`, `/access` and `/purge` for the CLI, and formats changes to users and roles. */
import type { AccessChangeJson, AccessJson } from '../../../src/api.ts'
import type { ClusterClient, RawAnswer } from '../../../src/client/cluster-client.ts'
import { errorOf } from '../../../src/client/transport/failures.ts'
import { printable } from '../../../src/platform/printable.ts'

export interface AccessResponse {
  readonly index: number
  readonly changes: readonly AccessChangeJson[]
}

export interface AccessRequest extends AccessJson {
  /** Also remove the users and roles that the request does not list, except root. */
  readonly prune?: boolean
  readonly dryRun?: boolean
  readonly prevIndex?: number
}

export interface RoleResponse {
  readonly role: string
  readonly permissions: { readonly kv: Readonly<Record<'read' | 'write', readonly string[] | null>> }
}

const SIGNS = { added: '+', changed: '~', removed: '-' } as const

/** @param path Absolute, or relative to `/muster/v1/`. @throws ApiError, or RangeError if the server has no such route. */
export async function requestJson<T>(
  client: ClusterClient,
  method: 'GET' | 'POST' | 'DELETE',
  path: string,
  body?: object,
): Promise<T> {
  return parseResponse(
    await client.request(method, path.startsWith('/') ? path : `/muster/v1/${path}`, body && { body }),
    method,
  )
}

/** @throws the same errors as `requestJson`. */
export function parseResponse<T>({ status, text, endpoint, denial }: RawAnswer, method: string): T {
  if (status < 300) return JSON.parse(text || '{}') as T
  if (status === 404 && !text.startsWith('{'))
    throw new RangeError(`${endpoint} cannot do this: it is no member of muster, or a proxy lets only /v2 through`)
  throw errorOf({ status, text, denial, index: 0, isRead: method === 'GET', earlierError: undefined })
}

export function postAccess(client: ClusterClient, request: AccessRequest): Promise<AccessResponse> {
  return requestJson(client, 'POST', 'access', request)
}

export function changeLines(changes: readonly AccessChangeJson[]): readonly string[] {
  return changes
    .flatMap(({ kind, name, action, gains, losses }) => [
      `${SIGNS[action]} ${kind} ${name}`,
      ...losses.map((part) => `    - ${part}`),
      ...gains.map((part) => `    + ${part}`),
    ])
    .map(printable)
}
