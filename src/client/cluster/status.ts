/**
 * Fetches the status of one server, from muster's status endpoint or from several of etcd's.
 */

import { ErrorCode } from '../../api.ts'
import type { ApiError } from '../errors.ts'
import type { CallOptions } from '../keys/key-options.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { parseJson } from '../transport/json-body.ts'
import type { Response } from '../transport/transport.ts'

/** The status that a member reports about itself. */
export interface Status {
  readonly server: 'muster' | 'etcd'
  /** The version of muster or etcd. */
  readonly version: string
  readonly member: { readonly id: string; readonly name: string }
  /** Empty if the server does not report it. */
  readonly clusterId: string
  /**
   * The cluster incarnation: a random id from the bootstrap, which distinguishes clusters that were created with the same cluster id.
   * Missing if the server does not report it.
   */
  readonly founding?: string
  readonly role: 'leader' | 'follower' | 'candidate' | 'preCandidate'
  /** The leader's id. Undefined if the server knows of no leader. */
  readonly leader: string | undefined
  /** Ids of members that do not vote yet. Empty on etcd, where all vote. */
  readonly learners: readonly string[]
  /** This and the two indexes are 0 if the server does not report them. */
  readonly term: number
  readonly raftIndex: number
  readonly storeIndex: number
  /** The size of the data directory, if the server reports it. */
  readonly dataBytes: number | undefined
  /** A sentence for each active alarm. Empty if the server reports none. */
  readonly alarms: readonly string[]
  /** The server that responded. */
  readonly endpoint: string
}

/** @throws ApiError if the server is neither muster nor etcd; ClientError. */
export async function fetchStatus(http: Http, options: CallOptions): Promise<Status> {
  const response = await http.request({ ...options, method: 'GET', target: '/muster/v1/status' })
  if (response.status === 404) return etcdStatus(http, { ...options, endpoint: response.endpoint })
  return parseStatus(jsonBodyOf(response), response.endpoint)
}

/** Reads the fields of `/muster/v1/status`. */
export function parseStatus(body: Readonly<Record<string, unknown>>, endpoint: string): Status {
  const member = body['member'] as Partial<Status['member']> | undefined
  const { leader, learners, dataBytes, founding } = body
  return {
    server: 'muster',
    version: String(body['version'] ?? ''),
    member: { id: String(member?.id ?? ''), name: String(member?.name ?? '') },
    clusterId: String(body['clusterId'] ?? ''),
    ...(typeof founding === 'string' && { founding }),
    role: roleOf(body['role']),
    leader: typeof leader === 'string' ? leader : undefined,
    learners: Array.isArray(learners) ? learners.map(String) : [],
    term: Number(body['term'] ?? 0),
    raftIndex: Number(body['raftIndex'] ?? 0),
    storeIndex: Number(body['storeIndex'] ?? 0),
    dataBytes: typeof dataBytes === 'number' ? dataBytes : undefined,
    alarms: alarmsOf(body['alarms']),
    endpoint,
  }
}

/** Whether a read was refused by a member that does not serve yet. The error's `reason` says why. */
export function isStarting(error: ApiError): boolean {
  return error.code === ErrorCode.leaderElection
}

async function etcdStatus(http: Http, options: CallOptions): Promise<Status> {
  const get = (target: string): Promise<Response> => http.request({ ...options, method: 'GET', target })
  const [version, self, keys] = await Promise.all([
    get('/version'),
    get('/v2/stats/self'),
    get('/v2/keys/_muster_position'),
  ])
  const stats = jsonBodyOf(self)
  const leader = (stats['leaderInfo'] as { readonly leader?: unknown } | undefined)?.leader
  return {
    server: 'etcd',
    version: versionOf(version.text),
    member: { id: String(stats['id'] ?? ''), name: String(stats['name'] ?? '') },
    clusterId: keys.clusterId,
    role: roleOf(stats['state']),
    leader: typeof leader === 'string' && leader !== '' ? leader : undefined,
    learners: [],
    // This is 0 in practice: the key never exists, and error responses carry no term.
    term: keys.raftTerm,
    raftIndex: keys.raftIndex,
    storeIndex: keys.index,
    dataBytes: undefined,
    alarms: [],
    endpoint: self.endpoint,
  }
}

function alarmsOf(alarms: unknown): readonly string[] {
  if (!Array.isArray(alarms)) return []
  return alarms.map((alarm: { readonly text?: unknown } | null) => String(alarm?.text ?? ''))
}

function jsonBodyOf(response: Response): Readonly<Record<string, unknown>> {
  if (response.status !== 200) throw errorOf(response)
  return parseJson(response)
}

/** Parses `/version`, which is JSON since etcd 2.1 and plain text before that. */
function versionOf(text: string): string {
  return /"etcdserver":"([^"]+)"/.exec(text)?.[1] ?? text.replace(/^etcd /, '').trim()
}

function roleOf(state: unknown): Status['role'] {
  const word = String(state)
    .replace(/^State/, '')
    .toLowerCase()
  if (word === 'leader' || word === 'candidate') return word
  return word === 'precandidate' ? 'preCandidate' : 'follower'
}
