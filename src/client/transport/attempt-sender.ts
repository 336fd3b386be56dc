/**
 * Sends one attempt of a request to one server. It checks that the server is in the right cluster and is not stale, repeats a 401 once
 * with reloaded credentials, and calls the `request` hook. `http.ts` picks the server and retries.
 */
import { addAbortListener } from 'node:events'
import type { ClientError } from '../errors.ts'
import { MEMBERS_PATH } from '../failover/fetch-identity.ts'
import { FreshMemberSearch, type FreshMemberSearchClient } from '../failover/fresh-member.ts'
import type { ClientSettings, RequestSeen } from '../options.ts'
import { OtherClusterError, staleError } from './failures.ts'
import { isRead, type Request, type StreamingResponse, type Transport } from './transport.ts'

/** The parts of the client that the sender uses. */
interface SenderClient extends FreshMemberSearchClient {
  readonly settings: ClientSettings
  failOver(endpoint: string, error: ClientError): void
  scheduleMemberSync(): void
  callHook(name: 'request', info: RequestSeen): void
}

export class AttemptSender {
  readonly #client: SenderClient
  readonly #transport: Transport
  readonly #freshMemberSearch: FreshMemberSearch

  constructor(client: SenderClient, transport: Transport) {
    this.#client = client
    this.#transport = transport
    this.#freshMemberSearch = new FreshMemberSearch(client)
  }

  /**
   * Sends a request. If a read gets a stale response and a fresh member exists, it throws `staleError` to cause a retry there. Watches
   * handle staleness themselves.
   */
  async send(endpoint: string, request: Request, attempt: number): Promise<StreamingResponse> {
    const response = await this.#sendWithLogin(endpoint, request, attempt)
    if (!response.isStale || !isRead(request) || request.isWatch === true || request.endpoint !== undefined)
      return response
    if ((request.attemptsMax ?? this.#client.settings.retry.attemptsMax) === 1) return response
    response.body.on('error', () => {})
    if (!(await unlessAborted(this.#freshMemberSearch.switchFrom(endpoint), request.signal))) return response
    response.body.destroy()
    throw staleError(endpoint)
  }

  async #sendWithLogin(
    endpoint: string,
    request: Request,
    attempt: number,
    mayLogInAgain = true,
  ): Promise<StreamingResponse> {
    const { credentials } = this.#client.settings
    credentials.rereadTokenIfDue()
    const { authorization } = credentials
    const response = await this.#sendToOwnCluster(endpoint, request, attempt)
    // Fail over only when it turns stale. If all members are stale, reads would otherwise alternate between their old states.
    if (response.index > 0 && this.#client.endpoints.updateStale(endpoint, response.isStale))
      this.#client.failOver(endpoint, staleError(endpoint))
    if (response.status !== 401) return response
    if (authorization === undefined) return { ...response, login: 'accepted' }
    if (mayLogInAgain) credentials.rereadLogin()
    if (!mayLogInAgain || credentials.authorization === authorization) return response
    await response.body.dump()
    return this.#sendWithLogin(endpoint, request, attempt, false)
  }

  /** @throws OtherClusterError if the server is in another cluster, unless the call is pinned to a given endpoint. */
  async #sendToOwnCluster(endpoint: string, request: Request, attempt: number): Promise<StreamingResponse> {
    const { clusterGuard } = this.#client
    const isPinned = request.endpoint !== undefined && this.#client.endpoints.isGiven(endpoint)
    if (
      !isPinned &&
      clusterGuard.isForeign(endpoint) &&
      !(await unlessAborted(clusterGuard.verifyServer(endpoint), request.signal))
    )
      throw new OtherClusterError()
    const response = await this.#sendOnce(endpoint, request, attempt)
    if (request.target === MEMBERS_PATH && response.status < 500)
      clusterGuard.recordMemberListIdentity(response.identity)
    if (clusterGuard.matches(endpoint, response.identity) || isPinned) return response
    response.body.on('error', () => {})
    if (await unlessAborted(clusterGuard.acceptsResponse(endpoint, response.identity), request.signal)) {
      this.#client.scheduleMemberSync()
      return response
    }
    response.body.destroy()
    throw new OtherClusterError()
  }

  async #sendOnce(endpoint: string, request: Request, attempt: number): Promise<StreamingResponse> {
    const { hooks, timeoutMs } = this.#client.settings
    if (hooks.request === undefined)
      return this.#transport.send(endpoint, request, request.timeoutMs ?? timeoutMs, this.#client.endpoints)
    const { method, target } = request
    const beganMs = performance.now()
    try {
      const response = await this.#transport.send(
        endpoint,
        request,
        request.timeoutMs ?? timeoutMs,
        this.#client.endpoints,
      )
      const durationMs = performance.now() - beganMs
      this.#client.callHook('request', {
        method,
        target,
        endpoint,
        status: response.status,
        durationMs,
        attempt,
        error: undefined,
        ...(response.isStale && { stale: true }),
      })
      return response
    } catch (thrown) {
      const durationMs = performance.now() - beganMs
      const error = thrown instanceof Error ? thrown : new Error(String(thrown))
      this.#client.callHook('request', { method, target, endpoint, status: 0, durationMs, attempt, error })
      throw thrown
    }
  }
}

/** Resolves to the promise's result, or to false as soon as the signal aborts. */
async function unlessAborted(outcome: Promise<boolean>, signal: AbortSignal | undefined): Promise<boolean> {
  const aborted = Promise.withResolvers<boolean>()
  using _listener = signal && addAbortListener(signal, () => aborted.resolve(false))
  return await Promise.race([outcome, aborted.promise])
}
