/**
 * Reads a member's public API for the checks behind the "needs attention" list. The CLI and the console each supply their own HTTP client.
 */
import type { TokenJson } from '../api.ts'
import type { NodeJson } from '../client/keys/node.ts'
import type { HistorySource } from '../client/keys/past-events.ts'
import { type MetricSample, parseMetric } from './metric-samples.ts'

/** The deadline for all reads of one report together. Anything not read by then is reported as unchecked. */
export const TIMEOUT_MS = 5_000

/** Sends a GET. Rejects only if there is no response. @param target Path and query, with a leading slash. */
export type HttpGet = (
  target: string,
  signal: AbortSignal,
) => Promise<{ readonly status: number; readonly text: string }>

/** The response of `/muster/v1/user`. */
interface CurrentUserJson {
  readonly enabled: boolean
  readonly token?: TokenJson
  readonly roles?: readonly {
    readonly role: string
    readonly permissions: { readonly kv: { readonly read: readonly string[] | null } }
  }[]
}

interface LoginInfo {
  /** The user has the root role, or authentication is disabled. */
  readonly canReadAll: boolean
  readonly token?: TokenJson | undefined
  readonly readPatterns: readonly string[]
}

/** A failed read. The message gives the reason in a few words. */
export class ReadError extends Error {
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number

  constructor(status: number) {
    super(REASONS[status] ?? `the member answered with status ${status}`)
    this.status = status
  }
}

const REASONS: Readonly<Record<number, string>> = {
  0: 'no answer in time',
  401: 'permission denied',
  403: 'permission denied',
  404: 'this server does not report them',
}

export class ApiReader implements HistorySource {
  readonly nowMs: number
  readonly #get: HttpGet
  readonly #signal: AbortSignal
  #metrics: Promise<string> | undefined
  #login: Promise<LoginInfo | undefined> | undefined

  constructor(get: HttpGet, signal: AbortSignal, nowMs: number) {
    this.#get = get
    this.#signal = signal
    this.nowMs = nowMs
  }

  /** @param absentStatuses Statuses for which the result is undefined instead of an error. @throws ReadError */
  async getJson<T>(target: string, ...absentStatuses: readonly number[]): Promise<T | undefined> {
    try {
      return JSON.parse(await this.#text(target))
    } catch (error) {
      if (error instanceof ReadError && absentStatuses.includes(error.status)) return undefined
      throw error
    }
  }

  /** The current login, or undefined for an unauthenticated client. */
  currentLogin(): Promise<LoginInfo | undefined> {
    this.#login ??= this.getJson<CurrentUserJson>('/muster/v1/user', 401).then((user) => user && loginOf(user))
    return this.#login
  }

  /** All series of one metric. */
  async metric(name: string): Promise<readonly MetricSample[]> {
    this.#metrics ??= this.#text('/metrics')
    return parseMetric(await this.#metrics, name)
  }

  /** It never asks for a quorum, because the list is needed most when the cluster has none. */
  history: HistorySource['history'] = async (key, { before, limit }) => {
    const query = new URLSearchParams({ key, limit: `${limit}`, ...(before !== undefined && { before: `${before}` }) })
    return JSON.parse(await this.#text(`/muster/v1/history?${query}`))
  }

  peek: HistorySource['peek'] = async (path) => {
    const node = (await this.getJson<{ readonly node: NodeJson }>(keysTarget(path), 404))?.node
    return node && { ttlSeconds: node.expiration === undefined ? undefined : (node.ttl ?? 0) }
  }

  async #text(target: string): Promise<string> {
    const { status, text } = await this.#get(target, this.#signal).catch(() => ({ status: 0, text: '' }))
    if (status !== 200) throw new ReadError(status)
    return text
  }
}

/** Describes a check that failed with any error. Clients write the records that checks read, and a malformed one must not break a report. */
export function uncheckedText(subject: string, error: unknown): string {
  return `${subject} (${error instanceof ReadError ? error.message : 'the answer was not understood'})`
}

export function keysTarget(path: string): string {
  return `/v2/keys${path.split('/').map(encodeURIComponent).join('/')}`
}

function loginOf({ enabled, token, roles = [] }: CurrentUserJson): LoginInfo {
  const readPatterns = roles.flatMap(({ permissions }) => permissions.kv.read ?? [])
  return { canReadAll: !enabled || roles.some(({ role }) => role === 'root'), token, readPatterns }
}
