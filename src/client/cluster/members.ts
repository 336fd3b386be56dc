/**
 * The members API (`/v2/members`): lists, adds, updates and removes members, and waits for a learner's promotion.
 */
import type { MemberJson } from '../../api.ts'
import { backoffMs, pause } from '../../platform/backoff.ts'
import { ApiError, ClientError } from '../errors.ts'
import type { CallOptions } from '../keys/key-options.ts'
import { errorOf } from '../transport/failures.ts'
import type { Http } from '../transport/http.ts'
import { encodeJson, type JsonBody, parseJson } from '../transport/json-body.ts'
import { fetchStatus } from './status.ts'

/** The first and the longest interval between polls for a promotion. */
const PROMOTION_MS_MIN = 50
const PROMOTION_MS_MAX = 1_000

/** A member as the API lists it. */
export type Member = MemberJson

/** `client.members`. */
export class Members {
  readonly #http: Http

  constructor(http: Http) {
    this.#http = http
  }

  /** Lists all members. A member that was added but has not started has no name and no client URLs. @throws ClientError. */
  async list(options: CallOptions = {}): Promise<readonly Member[]> {
    return (await this.#list(options)).members
  }

  /** The leader, or undefined if there is none at the moment. @throws ClientError. */
  async leader(options: CallOptions = {}): Promise<Member | undefined> {
    const request = { ...options, method: 'GET', target: '/v2/members/leader', anyStatus: true } as const
    const response = await this.#http.request(request)
    if (response.status === 503) return undefined
    if (response.status !== 200) throw errorOf(response)
    return memberOf(parseJson(response))
  }

  /** Adds a member with these peer URLs. @throws ApiError 409 if another member has them; ClientError. */
  async add(peerURLs: readonly string[], options: CallOptions = {}): Promise<Member> {
    return memberOf(await this.#change('POST', '', { peerURLs }, options))
  }

  /** Removes a member permanently. @throws ApiError 404 if it does not exist, 410 if it was already removed; ClientError. */
  async remove(id: string, options: CallOptions = {}): Promise<void> {
    await this.#change('DELETE', `/${encodeURIComponent(id)}`, undefined, options)
  }

  /**
   * Waits until a member is a voter. It sends no promotion request: muster promotes a learner once it has caught up, and etcd's members
   * vote from the start. There is no time limit, so pass a `signal`.
   * @throws ApiError 404 if there is no such member; ClientError; the signal's reason.
   */
  async promote(id: string, options: Omit<CallOptions, 'endpoint'> = {}): Promise<void> {
    for (let polls = 1; ; polls += 1) {
      const { endpoint, members } = await this.#list(options)
      if (!members.some((member) => member.id === id)) throw noSuchMember(id)
      // Query the same server. Another one may not have the member yet, and so would not list it as a learner.
      const { learners } = await fetchStatus(this.#http, { ...options, endpoint })
      if (!learners.includes(id)) return
      await pause(backoffMs(polls, PROMOTION_MS_MAX, PROMOTION_MS_MIN), options.signal, this.#http.closed)
      const interruption = this.#http.interruption(options.signal)
      if (interruption !== undefined) throw interruption.reason
    }
  }

  /** Changes a member's peer URLs. @throws ApiError 404, 409; ClientError. */
  async update(id: string, peerURLs: readonly string[], options: CallOptions = {}): Promise<void> {
    await this.#change('PUT', `/${encodeURIComponent(id)}`, { peerURLs }, options)
  }

  /** The client URLs of all members. Falls back to `/v2/machines` on servers without `/v2/members`. @throws ClientError. */
  async clientUrls(options: CallOptions = {}): Promise<readonly string[]> {
    try {
      return (await this.list(options)).flatMap(({ clientURLs }) => clientURLs)
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 404) throw error
    }
    const response = await this.#http.request({ ...options, method: 'GET', target: '/v2/machines' })
    if (response.status !== 200) throw errorOf(response)
    return response.text
      .split(',')
      .map((text) => text.trim())
      .filter((text) => text !== '')
  }

  /** Returns the members and the endpoint that listed them. */
  async #list(options: CallOptions): Promise<{ readonly endpoint: string; readonly members: readonly Member[] }> {
    const response = await this.#http.request({ ...options, method: 'GET', target: '/v2/members' })
    if (response.status !== 200) throw errorOf(response)
    const { members } = parseJson(response)
    if (Array.isArray(members)) return { endpoint: response.endpoint, members: members.map(memberOf) }
    throw new ClientError('MUSTER_CLIENT_BAD_ANSWER', 'the answer to /v2/members is no list', {
      definite: true,
      retriable: false,
    })
  }

  async #change(
    method: 'POST' | 'PUT' | 'DELETE',
    subpath: string,
    body: object | undefined,
    options: CallOptions,
  ): Promise<JsonBody> {
    const encoded = encodeJson(body)
    const target = `/v2/members${subpath}`
    const response = await this.#http.request({ ...options, ...encoded, method, target })
    if (response.status >= 300) throw errorOf(response)
    return response.text.trim() === '' ? {} : parseJson(response)
  }
}

/** The same error as the API returns. */
function noSuchMember(id: string): ApiError {
  return new ApiError(404, 0, `No such member: ${id}`, '', 0, { isRead: true })
}

function memberOf(body: JsonBody): Member {
  const { id, name, peerURLs, clientURLs } = body
  return {
    id: String(id ?? ''),
    name: String(name ?? ''),
    peerURLs: toStrings(peerURLs),
    clientURLs: toStrings(clientURLs),
  }
}

function toStrings(list: unknown): readonly string[] {
  return Array.isArray(list) ? list.map(String) : []
}
