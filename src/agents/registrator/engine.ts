/**
 * Docker or Podman over its socket.
 *
 * Owns: the requests, cutting events apart. Leaves to others: where it is (`../engine-target.ts`), what may be in answers
 * (`engine-json.ts`), what containers mean (`metadata.ts`), when to ask (`follower.ts`).
 */

import { Client, type Dispatcher } from 'undici'
import { RegisterError } from '../../catalog/errors.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { requestEngine } from '../engine-client.ts'
import type { EngineTarget, EngineTls } from '../engine-target.ts'
import { engineTarget } from '../engine-target.ts'
import type { Container, EngineEvent } from './container.ts'
import { containerOf, eventOf, type Listing, listingOf, Nonsense } from './engine-json.ts'
import { versionPath } from './version.ts'

/** How long an answer may take: an engine under load needs seconds to list. Milliseconds. */
const ANSWER_MS_MAX = 30_000
/** The same for its version, without which it goes, too. Milliseconds. */
const VERSION_MS_MAX = 5_000
/** Characters of one event. */
const EVENT_CHARS_MAX = 1024 * 1024
/** Podman before 4.4 knows no `die`, but `died`, and it says `remove` for `destroy`. */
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

export class Engine {
  readonly #target: string
  readonly #at: EngineTarget

  /** What paths begin with; undefined: not asked yet. */
  #version: string | undefined

  /** @param target see `engineTarget`. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
  constructor(target: string, tls?: EngineTls) {
    this.#target = target
    this.#at = engineTarget(target, tls)
  }

  /** All containers. @throws RegisterError `MUSTER_REGISTER_ENGINE`; the signal's reason. */
  list(signal: AbortSignal): Promise<Listing> {
    return this.#ask('/containers/json?all=true', listingOf, signal)
  }

  /**
   * One container; undefined when there is none.
   *
   * @throws RegisterError `MUSTER_REGISTER_ENGINE`, because of `Nonsense` where it says that; the signal's reason.
   */
  inspect(id: string, signal: AbortSignal): Promise<Container | undefined> {
    const take = (said: unknown): Container | undefined => (said === undefined ? undefined : containerOf(said))
    return this.#ask(`/containers/${encodeURIComponent(id)}/json`, take, signal)
  }

  /**
   * Begins to listen. Resolves when the engine has begun to tell: what happens from then on is among the events. They end when the
   * engine ends them, with an error when it breaks off, and with the signal. A line that is none is told as `Nonsense`.
   *
   * @throws RegisterError `MUSTER_REGISTER_ENGINE`; the signal's reason.
   */
  async events(signal: AbortSignal): Promise<AsyncGenerator<EngineEvent | Nonsense, void, void>> {
    const filters = encodeURIComponent(JSON.stringify(EVENT_FILTERS))
    const client = new Client(this.#at.origin, { ...this.#at.options, headersTimeout: ANSWER_MS_MAX, bodyTimeout: 0 })
    try {
      // It may be another one since it was listened to last.
      this.#version = await this.#askVersion(signal)
      const answer = await client.request({ method: 'GET', path: `${this.#version}/events?filters=${filters}`, signal })
      if (answer.statusCode !== 200) throw new Error(`status ${answer.statusCode}`)
      return this.#lines(answer.body, client, signal)
    } catch (error) {
      await client.destroy()
      throw this.#failed('listen to', error, signal)
    }
  }

  async *#lines(
    body: Dispatcher.ResponseData['body'],
    client: Client,
    signal: AbortSignal,
  ): AsyncGenerator<EngineEvent | Nonsense, void, void> {
    try {
      let text = ''
      body.setEncoding('utf8')
      for await (const piece of body) {
        text += String(piece)
        // Podman and Docker both end each event with a line feed.
        const lines = text.split('\n')
        text = lines.pop() ?? ''
        if (text.length > EVENT_CHARS_MAX) throw new Error('an event is too long')
        for (const line of lines) if (line.trim() !== '') yield eventIn(line)
      }
    } catch (error) {
      throw this.#failed('listen to', error, signal)
    } finally {
      await client.destroy()
    }
  }

  /** Whoever does not tell its version, such as a proxy that lets little through, is asked without one. */
  async #askVersion(signal: AbortSignal): Promise<string> {
    try {
      const { status, text } = await requestEngine(this.#at, {
        method: 'GET',
        path: '/version',
        timeoutMs: VERSION_MS_MAX,
        signal,
      })
      return status === 200 ? versionPath(JSON.parse(text)) : ''
    } catch {
      signal.throwIfAborted()
      return ''
    }
  }

  /** @param take reads the answer, undefined where there is no such thing; it may throw `Nonsense`. */
  async #ask<T>(path: string, take: (said: unknown) => T, signal: AbortSignal): Promise<T> {
    try {
      this.#version ??= await this.#askVersion(signal)
      const { status, text } = await requestEngine(this.#at, {
        method: 'GET',
        path: `${this.#version}${path}`,
        timeoutMs: ANSWER_MS_MAX,
        signal,
      })
      if (status === 404) return take(undefined)
      // Podman, of one that is removed at this moment.
      if (status === 500 && /no such container/i.test(text)) return take(undefined)
      if (status !== 200) throw new Error(`status ${status}: ${text.slice(0, 200)}`)
      return take(JSON.parse(text))
    } catch (error) {
      throw this.#failed('ask', error, signal)
    }
  }

  #failed(what: string, error: unknown, signal: AbortSignal): unknown {
    if (signal.aborted) return signal.reason
    return new RegisterError(
      'MUSTER_REGISTER_ENGINE',
      `cannot ${what} the container engine at ${this.#target}: ${messageOf(error)}`,
      error,
    )
  }
}

function eventIn(line: string): EngineEvent | Nonsense {
  try {
    return eventOf(JSON.parse(line))
  } catch (error) {
    if (error instanceof Nonsense) return error
    return new Nonsense('unexpected answer: an event is not JSON', { cause: error })
  }
}
