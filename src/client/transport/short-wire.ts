/**
 * Requests of a process that asks a few things and ends.
 *
 * Owns: connections by Node.js's own http, which is loaded in a tenth of the time that undici takes: most of what a `muster get` costs.
 * Everything that lives longer has the wire, with its pools. Errors are undici's where Node.js has none of its own.
 */

import { addAbortListener } from 'node:events'
import type { Agent, IncomingMessage } from 'node:http'
import process from 'node:process'
import { dnsCache } from '../../platform/dns-cache.ts'
import { type Endpoints, originOf } from '../failover/endpoints.ts'
import { CONNECT_MS_MAX, type Settings } from '../options.ts'
import type { Ask } from './carrier.ts'
import { type AnswerBody, type Carrier, type OpenAnswer, openAnswer, type RawHead } from './carrier.ts'
import type { ClientTls } from './credentials.ts'

/** Not by `import`, which would look at all that the module has, and so load a browser's web sockets. */
const modules = {
  http: () => process.getBuiltinModule('node:http'),
  https: () => process.getBuiltinModule('node:https'),
}

const KEPT = { keepAlive: true }

export class ShortWire implements Carrier {
  readonly #settings: Settings
  /** By origin. A command asks at most its endpoints and the members. */
  readonly #agents = new Map<string, Promise<Agent>>()
  readonly #neverSent = new WeakSet<object>()

  constructor(settings: Settings) {
    this.#settings = settings
  }

  isNeverSent(thrown: unknown): boolean {
    return typeof thrown === 'object' && thrown !== null && this.#neverSent.has(thrown)
  }

  send(endpoint: string, ask: Ask, timeoutMs: number, endpoints: Endpoints): Promise<OpenAnswer> {
    return openAnswer(endpoint, ask.target, (origin, path) => {
      return this.#request(origin, path, ask, timeoutMs, origin === originOf(endpoint) || endpoints.has(origin))
    })
  }

  async close(): Promise<void> {
    for (const agent of this.#agents.values()) (await agent).destroy()
  }

  /** @param trusted Credentials may be shown to this server. */
  async #request(origin: string, path: string, ask: Ask, timeoutMs: number, trusted: boolean): Promise<RawHead> {
    const { authorization } = this.#settings.credentials
    const { method, form, signal, contentType = 'application/x-www-form-urlencoded' } = ask
    const { protocol, hostname, port } = new URL(origin)
    const isSecure = protocol === 'https:'
    const { request } = isSecure ? modules.https() : modules.http()
    const agent = await this.#agentOf(origin)
    signal?.throwIfAborted()
    return new Promise((done, failed) => {
      const asked = request({
        // An address of IPv6 stands in brackets in a URL, and nowhere else.
        ...{ host: hostname.replace(/^\[|\]$/g, ''), port: port || (isSecure ? 443 : 80), path, method },
        agent,
        lookup: dnsCache.lookup,
        headers: {
          ...(trusted && ask.isAnonymous !== true && authorization !== undefined ? { authorization } : {}),
          ...this.#settings.credentials.explain,
          ...(form === undefined ? {} : { 'content-type': contentType, 'content-length': Buffer.byteLength(form) }),
        },
        ...(signal === undefined ? {} : { signal }),
      })
      let isConnected = false
      const limit = setTimeout(() => fail(timeout('UND_ERR_HEADERS_TIMEOUT')), timeoutMs)
      const connecting = setTimeout(() => {
        if (!isConnected) fail(timeout('UND_ERR_CONNECT_TIMEOUT'))
      }, CONNECT_MS_MAX)
      const aborting = signal && addAbortListener(signal, () => fail(new Error('aborted', { cause: signal.reason })))
      const settle = (): void => {
        clearTimeout(limit)
        clearTimeout(connecting)
        aborting?.[Symbol.dispose]()
      }
      // A request that still waits for the guard reports no error of its own when it is destroyed.
      const fail = (error: Error): void => {
        settle()
        asked.destroy(error)
        if (!isConnected) this.#neverSent.add(error)
        failed(error)
      }
      asked.once('socket', (socket) => {
        isConnected = asked.reusedSocket || socket.bytesRead > 0
        if (isConnected) return
        socket.once(isSecure ? 'secureConnect' : 'connect', () => {
          isConnected = true
        })
      })
      asked.once('response', (response) => {
        settle()
        const { statusCode: status = 0, headers } = response
        done({ status, headers, body: bodyOf(response, ask.bodyTimeoutMs ?? timeoutMs) })
      })
      asked.on('error', (thrown: NodeJS.ErrnoException) => {
        fail(thrown.message === 'socket hang up' ? closedByServer(thrown) : withReason(thrown))
      })
      asked.end(form)
    })
  }

  #agentOf(origin: string): Promise<Agent> {
    const agent = this.#agents.get(origin) ?? openAgent(origin, this.#settings)
    this.#agents.set(origin, agent)
    return agent
  }
}

/** Connections to one server. A request gets a new one only once the guard has passed it. */
async function openAgent(origin: string, { credentials, guard }: Settings): Promise<Agent> {
  const agent = origin.startsWith('https:') ? await secureAgent(credentials.tls()) : new (modules.http().Agent)(KEPT)
  const connect = agent.createConnection.bind(agent)
  agent.createConnection = (options, ready) => {
    const socket = connect(options)
    if (!socket || !guard.needsCheck(origin)) return socket
    guard.check(origin, socket, CONNECT_MS_MAX).then(
      () => ready?.(null, socket),
      (refusal: Error) => ready?.(refusal, socket),
    )
    return undefined
  }
  return agent
}

/** Plain http does without the code for TLS. */
async function secureAgent(tls: ClientTls): Promise<Agent> {
  const { verifyingOptions } = await import('../../platform/tls-trust.ts')
  return new (modules.https().Agent)({ ...KEPT, ...verifyingOptions(tls) })
}

/** @param timeoutMs For its next piece; 0: no limit. */
function bodyOf(response: IncomingMessage, timeoutMs: number): AnswerBody {
  if (timeoutMs > 0) response.setTimeout(timeoutMs, () => response.destroy(timeout('UND_ERR_BODY_TIMEOUT')))
  const text = async (): Promise<string> => {
    const pieces: Buffer[] = []
    for await (const piece of response as AsyncIterable<Buffer>) pieces.push(piece)
    return Buffer.concat(pieces).toString('utf8')
  }
  const dump = async (): Promise<void> => void (await text())
  return Object.assign(response, { text, dump })
}

function timeout(code: string): Error {
  return Object.assign(new Error('the server did not answer in time'), { code })
}

/** What is written before a handshake fails is told as a broken protocol, and the reason only in its text. */
function withReason(error: NodeJS.ErrnoException): Error {
  const [, reason] = /:SSL routines:[^:]*:([^:]+)/.exec(error.message) ?? []
  if (error.code !== 'EPROTO' || reason === undefined) return error
  return Object.assign(new Error(reason, { cause: error }), {
    code: `ERR_SSL_${reason.replace(/\W/g, '_').toUpperCase()}`,
  })
}

/** It ended the connection in the middle of everything. */
function closedByServer(cause: Error): Error {
  return Object.assign(new Error('other side closed', { cause }), { code: 'UND_ERR_SOCKET' })
}
