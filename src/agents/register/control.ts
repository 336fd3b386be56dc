/**
 * The control socket of a running agent. It serves status, drain, undrain, resync and hold requests over HTTP on a Unix socket that only
 * this user can reach. A hold keeps the supervised program out of service for as long as the request stays open. `control-client.ts` is the
 * client.
 *
 * Unlike a key in the store, a socket works while the store is unreachable, needs no permissions on keys, and can report when the work is
 * done.
 */
import { chmod, lstat, mkdir, unlink } from 'node:fs/promises'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { resolve } from 'node:path'
import process from 'node:process'
import { RegisterError } from '../../catalog/errors.ts'
import { messageOf } from '../../platform/coded-error.ts'
import type { AgentLog } from '../log.ts'
import type { Agent } from './agent.ts'

/** If a drain has not reached the store after this time, the agent responds that it is still pending. */
export const DRAIN_WAIT_MS = 5_000
const CONNECTIONS_MAX = 16

/** The response to `GET /status`. */
export interface AgentReport {
  readonly pid: number
  readonly instances: Agent['status']
}

/** The file name of an agent's socket. Other files in the folder are ignored. */
export const SOCKET_NAME = /^agent-(\d+)\.sock$/

export class ControlServer {
  /** Handles `POST /hold`: keeps the program unlisted until `release` aborts. Set only if a supervisor runs under this agent. */
  onHoldRequest: ((release: AbortSignal) => Promise<void>) | undefined
  readonly #agent: Agent
  readonly #path: string
  readonly #server: Server
  readonly #drainWaitMs: number

  private constructor(agent: Agent, path: string, drainWaitMs: number) {
    this.#agent = agent
    this.#path = path
    this.#drainWaitMs = drainWaitMs
    this.#server = createServer((request, response) => void this.#handleRequest(request, response))
    this.#server.maxConnections = CONNECTIONS_MAX
  }

  /**
   * Listens in a folder that only this user can write to, and creates the folder if needed. On failure it logs a warning and returns
   * undefined, because an agent can register services without a control socket.
   */
  static async open(
    folder: string,
    agent: Agent,
    log: AgentLog,
    drainWaitMs: number = DRAIN_WAIT_MS,
  ): Promise<ControlServer | undefined> {
    const path = resolve(folder, `agent-${process.pid}.sock`)
    try {
      await mkdir(folder, { recursive: true, mode: 0o700 })
      await requirePrivateFolder(folder)
      // Remove a stale socket of an earlier process with the same pid.
      await unlink(path).catch(() => {})
      const control = new ControlServer(agent, path, drainWaitMs)
      // The error listener stays attached. A later error is a failed accept, which must not crash the process.
      await new Promise<void>((done, failed) => control.#server.on('error', failed).listen(path, done))
      // Do not rely on the umask, because other users may be able to enter the folder.
      await chmod(path, 0o600).catch((error: unknown) => control.close().then(() => Promise.reject(error)))
      return control
    } catch (error) {
      const advice = 'Set MUSTER_RUNTIME_DIR to a folder that only this user can write to'
      log.warn({ reason: messageOf(error), path }, `muster agent cannot reach this agent: it has no socket. ${advice}`)
      return undefined
    }
  }

  /** Stops listening and removes the socket file. */
  async close(): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise<void>((done) => this.#server.close(() => done()))
  }

  /** The path of the socket. */
  get path(): string {
    return this.#path
  }

  async #handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    request.resume()
    try {
      const url = new URL(request.url ?? '/', 'http://agent')
      const name = url.searchParams.get('name') ?? ''
      const id = url.searchParams.get('id') ?? undefined
      switch (`${request.method} ${url.pathname}`) {
        case 'GET /status':
          return send(response, 200, { pid: process.pid, instances: this.#agent.status } satisfies AgentReport)
        case 'POST /resync':
          this.#agent.resync()
          return send(response, 200, {})
        case 'POST /drain':
          return await this.#handleDrain(response, name, id, true)
        case 'POST /undrain':
          return await this.#handleDrain(response, name, id, false)
        case 'POST /hold':
          return await this.#handleHold(response)
        default:
          return send(response, 404, { message: `no such request: ${request.method} ${url.pathname}` })
      }
    } catch (error) {
      if (!(error instanceof Error)) throw error
      send(response, error instanceof RegisterError ? 409 : 500, { message: error.message })
    }
  }

  async #handleHold(response: ServerResponse): Promise<void> {
    const release = new AbortController()
    response.once('close', () => release.abort())
    await this.onHoldRequest?.(release.signal)
    response.flushHeaders()
  }

  async #handleDrain(
    response: ServerResponse,
    name: string,
    id: string | undefined,
    shouldDrain: boolean,
  ): Promise<void> {
    const timeout = Promise.withResolvers<undefined>()
    const timer = setTimeout(() => timeout.resolve(undefined), this.#drainWaitMs)
    try {
      const status = await Promise.race([this.#agent.drain(name, id, shouldDrain), timeout.promise])
      if (status !== undefined) return send(response, 200, status)
      send(response, 202, { message: 'the store is unreachable: the change will be written as soon as it answers' })
    } finally {
      clearTimeout(timer)
    }
  }
}

/** @throws RegisterError `MUSTER_REGISTER_NO_AGENT` unless the folder is a directory that only this user can write to. */
export async function requirePrivateFolder(folder: string): Promise<void> {
  const stats = await lstat(folder)
  if (stats.isDirectory() && stats.uid === process.getuid?.() && (stats.mode & 0o022) === 0) return
  throw new RegisterError('MUSTER_REGISTER_NO_AGENT', `"${folder}" must be a folder that only this user can write to`)
}

function send(response: ServerResponse, status: number, body: object): void {
  if (response.destroyed) return
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
}
