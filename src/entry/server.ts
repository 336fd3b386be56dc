/**
 * Runs a member inside another program: `import { startServer } from 'musterd'`.
 *
 * The process belongs to that program, so this installs no signal handlers and never exits. `stop` leaves no listener, timer or temporary
 * folder behind.
 */
import './check-node.ts'
import { mkdtemp, rm } from 'node:fs/promises'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import pino, { type Logger } from 'pino'
import type { RunningMember } from '../server/running.ts'
import { startMember } from '../server/start/start-member.ts'
import { MusterClient } from './client.ts'
import { type Ports, peerPortOf, type ServerOptions, serverConfig } from './server-settings.ts'
import { clockOptionsOf } from './test-clock.ts'

export type { ServerOptions, ServerOverrides } from './server-settings.ts'
export { type TestClock, testClock } from './test-clock.ts'

/** Another process may take a free port before the server listens on it. The start is attempted this many times, each time with new ports. */
const PORT_ATTEMPTS_MAX = 5

/** The options of `stop`. */
export interface StopOptions {
  /** Transfer leadership first, so that the cluster's writes continue without an election. True by default. */
  readonly transferLeadership?: boolean
}

/** A member that runs in this process. */
export interface EmbeddedServer {
  /** The client URL: the first of `clientUrls`. */
  readonly url: string
  readonly clientUrls: readonly string[]
  readonly peerUrls: readonly string[]
  /** 16 hex digits. */
  readonly memberId: string
  readonly clusterId: string
  /** The data directory. If none was given, it is a temporary folder that `stop` removes. */
  readonly dataDir: string
  /** Resolves when the server has stopped: with the error that ended it, or undefined after `stop`. Never rejects. */
  readonly finished: Promise<Error | undefined>
  /**
   * Creates a client for this server, without credentials. It connects in memory, so it needs neither TCP nor the server's certificate.
   * Other members are reached over TCP once `sync` has found them. The client is closed when the server stops.
   */
  client(): MusterClient
  /** Completes or aborts pending requests, flushes pending writes, and closes. Safe to call twice. */
  stop(options?: StopOptions): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * Starts a member in this process and resolves once it serves clients. Members of one cluster each wait for a majority, so start them
 * concurrently.
 *
 * @throws RangeError for invalid options; an Error whose `code` begins with `MUSTER_` if it cannot start; the signal's reason.
 * @example
 * await using server = await startServer()
 * await server.client().set('/greeting', 'hello')
 */
export async function startServer(options: ServerOptions = {}): Promise<EmbeddedServer> {
  const { signal } = options
  signal?.throwIfAborted()
  const log = childLog(options)
  for (let left = PORT_ATTEMPTS_MAX; ; left -= 1) {
    const ports = await choosePorts(options)
    try {
      return await startAt(options, ports, log)
    } catch (error) {
      signal?.throwIfAborted()
      const hasAutoPort = (options.port ?? 0) === 0 || peerPortOf(options) === 0
      if (left === 1 || !hasAutoPort || codeOf(error) !== 'MUSTER_LISTEN_FAILED') throw error
    }
  }
}

async function startAt(options: ServerOptions, ports: Ports, log: Logger): Promise<EmbeddedServer> {
  const isEphemeral = options.dataDir === undefined
  const dataDir = options.dataDir ?? (await mkdtemp(join(tmpdir(), 'musterd-')))
  const removeData = async (): Promise<void> => {
    if (isEphemeral) await rm(dataDir, { recursive: true, force: true, maxRetries: 3 })
  }
  let member: RunningMember | undefined
  try {
    member = await startMember(serverConfig(options, dataDir, ports), log, {
      isEmbedded: true,
      signal: options.signal,
      ...clockOptionsOf(options.clock),
    })
    const server = new RunningEmbeddedServer(member, dataDir, removeData)
    await server.waitUntilReady(options.signal)
    return server
  } catch (error) {
    // Ignore errors from stopping, so that the caller gets the original error.
    await member?.stop({ transfersLeadership: false }).catch(() => {})
    await removeData()
    throw error
  }
}

class RunningEmbeddedServer implements EmbeddedServer {
  readonly dataDir: string
  readonly finished: Promise<Error | undefined>
  readonly #member: RunningMember
  readonly #removeData: () => Promise<void>
  readonly #clients = new Set<MusterClient>()
  #clientUrls: readonly string[] = []
  #stopping: Promise<void> | undefined
  #removeAbortListener = (): void => {}

  constructor(member: RunningMember, dataDir: string, removeData: () => Promise<void>) {
    this.#member = member
    this.dataDir = dataDir
    this.#removeData = removeData
    // Also clean up when the member ends by itself, because its disk failed or it was removed from its cluster.
    this.finished = member.finished.then(async (error) => {
      await this.stop({ transferLeadership: false }).catch(() => {})
      return error
    })
  }

  get url(): string {
    return this.#clientUrls[0] ?? ''
  }

  get clientUrls(): readonly string[] {
    return this.#clientUrls
  }

  get peerUrls(): readonly string[] {
    return this.#member.peerUrls
  }

  get memberId(): string {
    return this.#member.memberId
  }

  get clusterId(): string {
    return this.#member.clusterId
  }

  /** Resolves once the server serves clients. From then on, the signal stops the server. @throws the startup error; the signal's reason. */
  async waitUntilReady(signal: AbortSignal | undefined): Promise<void> {
    const ended = this.#member.finished.then((error) => {
      throw error ?? new Error('the server was stopped while it started')
    })
    ended.catch(() => {})
    const aborted = Promise.withResolvers<never>()
    aborted.promise.catch(() => {})
    const abort = (): void => {
      if (this.#clientUrls.length > 0) void this.stop().catch(() => {})
      else aborted.reject(signal?.reason)
    }
    signal?.addEventListener('abort', abort, { once: true })
    this.#removeAbortListener = () => signal?.removeEventListener('abort', abort)
    this.#member.ready.catch(() => {})
    try {
      signal?.throwIfAborted()
      await Promise.race([this.#member.ready, ended, aborted.promise])
      signal?.throwIfAborted()
    } catch (error) {
      this.#removeAbortListener()
      throw error
    }
    this.#clientUrls = [...this.#member.clientUrls]
  }

  client(): MusterClient {
    const ownUrls = new Set(this.#clientUrls)
    const client = new MusterClient({
      endpoints: this.#clientUrls,
      connect: (origin) => (ownUrls.has(origin) ? this.#member.connect() : undefined),
    })
    this.#clients.add(client)
    client.closed.addEventListener('abort', () => this.#clients.delete(client), { once: true })
    return client
  }

  stop({ transferLeadership = true }: StopOptions = {}): Promise<void> {
    this.#stopping ??= this.#stop(transferLeadership)
    return this.#stopping
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #stop(handOver: boolean): Promise<void> {
    this.#removeAbortListener()
    await Promise.all([...this.#clients].map((client) => client.close()))
    try {
      await this.#member.stop({ transfersLeadership: handOver })
    } finally {
      await this.#removeData()
    }
  }
}

/** Uses a child logger, so that a level change over HTTP affects only this member and not the program's logger. */
function childLog({ logger, name = 'default' }: ServerOptions): Logger {
  if (logger !== undefined) return logger.child({ member: name })
  // Without a destination pino opens standard output, and adds a handler for the process's exit.
  return pino({ level: 'silent' }, { write: () => {} })
}

async function choosePorts(options: ServerOptions): Promise<Ports> {
  const given = { client: options.port ?? 0, peer: peerPortOf(options) }
  const missing = [given.client, given.peer].filter((port) => port === 0).length
  const free = await freePorts(missing, options.host ?? '127.0.0.1')
  return { client: given.client || (free.pop() as number), peer: given.peer || (free.pop() as number) }
}

/** Finds distinct ports that are currently free. */
async function freePorts(count: number, host: string): Promise<number[]> {
  const servers: Server[] = []
  try {
    for (let left = count; left > 0; left -= 1) {
      const server = createServer()
      servers.push(server)
      await new Promise<void>((done, failed) => {
        server.once('error', failed)
        server.listen(0, host, done)
      })
    }
    return servers.map((server) => (server.address() as AddressInfo).port)
  } finally {
    await Promise.all(servers.map((server) => new Promise((done) => server.close(done))))
  }
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined
}
