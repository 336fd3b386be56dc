/**
 * A client for the HTTP API of Docker or Podman. It lists and inspects containers, and streams their events.
 *
 * `engine-json.ts` validates the responses.
 */

import { Client, type Dispatcher } from 'undici'
import { RegisterError } from '../../catalog/errors.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { requestEngine } from '../engine-client.ts'
import type { EngineTarget, EngineTls } from '../engine-target.ts'
import { engineTarget } from '../engine-target.ts'
import type { Container, EngineEvent } from './container.ts'
import {
  type ContainerList,
  InvalidResponseError,
  parseContainer,
  parseContainerList,
  parseEvent,
} from './engine-json.ts'
import { versionPath } from './version.ts'

/** The response timeout. An engine under load needs seconds to list its containers. */
const RESPONSE_TIMEOUT_MS = 30_000
/** The timeout for `GET /version`. It is shorter, because the client also works without a version. */
const VERSION_TIMEOUT_MS = 5_000
/** The longest event that is accepted. */
const EVENT_CHARS_MAX = 1024 * 1024
/** Podman before 4.4 sends `died` instead of `die`, and `remove` instead of `destroy`. */
const EVENT_FILTERS = {
  type: ['container', 'network'],
  event: [
    'start',
    'die',
    'died',
    'destroy',
    'remove',
    'rename',
    'health_status',
    'connect',
    'disconnect',
    'pause',
    'unpause',
    'kill',
  ],
}

export class ContainerEngine {
  readonly #target: string
  readonly #connection: EngineTarget

  /** The API version prefix of request paths. Undefined until it has been fetched. */
  #versionPrefix: string | undefined

  /** @param target see `engineTarget`. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
  constructor(target: string, tls?: EngineTls) {
    this.#target = target
    this.#connection = engineTarget(target, tls)
  }

  /** Lists all containers. @throws RegisterError `MUSTER_REGISTER_ENGINE`; the signal's reason. */
  list(signal: AbortSignal): Promise<ContainerList> {
    return this.#get('/containers/json?all=true', parseContainerList, signal)
  }

  /**
   * Inspects one container. Returns undefined if it does not exist.
   *
   * @throws RegisterError `MUSTER_REGISTER_ENGINE`, with an `InvalidResponseError` as its cause for an invalid response; the signal's
   * reason.
   */
  inspect(id: string, signal: AbortSignal): Promise<Container | undefined> {
    const parse = (json: unknown): Container | undefined => (json === undefined ? undefined : parseContainer(json))
    return this.#get(`/containers/${encodeURIComponent(id)}/json`, parse, signal)
  }

  /**
   * Subscribes to events. Resolves once the engine has accepted the subscription, so no later event is missed. The generator ends when the
   * engine closes the stream, and throws if the stream breaks or the signal aborts. It yields an `InvalidResponseError` for an invalid
   * line.
   *
   * @throws RegisterError `MUSTER_REGISTER_ENGINE`; the signal's reason.
   */
  async events(signal: AbortSignal): Promise<AsyncGenerator<EngineEvent | InvalidResponseError, void, void>> {
    const filters = encodeURIComponent(JSON.stringify(EVENT_FILTERS))
    const client = new Client(this.#connection.origin, {
      ...this.#connection.options,
      headersTimeout: RESPONSE_TIMEOUT_MS,
      bodyTimeout: 0,
    })
    try {
      // The engine's version may have changed since the last subscription.
      this.#versionPrefix = await this.#fetchVersionPrefix(signal)
      const response = await client.request({
        method: 'GET',
        path: `${this.#versionPrefix}/events?filters=${filters}`,
        signal,
      })
      if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`)
      return this.#readEvents(response.body, client, signal)
    } catch (error) {
      await client.destroy()
      throw this.#engineError('listen to', error, signal)
    }
  }

  async *#readEvents(
    body: Dispatcher.ResponseData['body'],
    client: Client,
    signal: AbortSignal,
  ): AsyncGenerator<EngineEvent | InvalidResponseError, void, void> {
    try {
      let text = ''
      body.setEncoding('utf8')
      for await (const chunk of body) {
        text += String(chunk)
        // Podman and Docker both end each event with a line feed.
        const lines = text.split('\n')
        text = lines.pop() ?? ''
        if (text.length > EVENT_CHARS_MAX) throw new Error('an event is too long')
        for (const line of lines) if (line.trim() !== '') yield parseEventLine(line)
      }
    } catch (error) {
      throw this.#engineError('listen to', error, signal)
    } finally {
      await client.destroy()
    }
  }

  /** If the version is not available, as behind a restrictive proxy, paths get no version prefix. */
  async #fetchVersionPrefix(signal: AbortSignal): Promise<string> {
    try {
      const { status, text } = await requestEngine(this.#connection, {
        method: 'GET',
        path: '/version',
        timeoutMs: VERSION_TIMEOUT_MS,
        signal,
      })
      return status === 200 ? versionPath(JSON.parse(text)) : ''
    } catch {
      signal.throwIfAborted()
      return ''
    }
  }

  /** @param parse Gets the JSON body, or undefined if the resource does not exist. It may throw `InvalidResponseError`. */
  async #get<T>(path: string, parse: (json: unknown) => T, signal: AbortSignal): Promise<T> {
    try {
      this.#versionPrefix ??= await this.#fetchVersionPrefix(signal)
      const { status, text } = await requestEngine(this.#connection, {
        method: 'GET',
        path: `${this.#versionPrefix}${path}`,
        timeoutMs: RESPONSE_TIMEOUT_MS,
        signal,
      })
      if (status === 404) return parse(undefined)
      // Podman responds like this for a container that is being removed.
      if (status === 500 && /no such container/i.test(text)) return parse(undefined)
      if (status !== 200) throw new Error(`status ${status}: ${text.slice(0, 200)}`)
      return parse(JSON.parse(text))
    } catch (error) {
      throw this.#engineError('ask', error, signal)
    }
  }

  #engineError(action: string, error: unknown, signal: AbortSignal): unknown {
    if (signal.aborted) return signal.reason
    return new RegisterError(
      'MUSTER_REGISTER_ENGINE',
      `cannot ${action} the container engine at ${this.#target}: ${messageOf(error)}`,
      error,
    )
  }
}

function parseEventLine(line: string): EngineEvent | InvalidResponseError {
  try {
    return parseEvent(JSON.parse(line))
  } catch (error) {
    if (error instanceof InvalidResponseError) return error
    return new InvalidResponseError('unexpected answer: an event is not JSON', { cause: error })
  }
}
