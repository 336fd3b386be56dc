/**
 * A start that takes long, as others see it: supervisors, probes, whoever reads the log.
 *
 * Owns: when clients' ports are opened early, how far reading is, whom it is told. Leaves to others: the answers (`http/loading-server.ts`), reading
 * (`disk/saved-state.ts`), when clients are served.
 *
 * A start that is over soon opens its ports when it serves, and not before: most clients of etcd go on with the next member when a connection is
 * refused, and some only then. The port for other members stays closed while data are read. They see at once that this one is away, and it
 * cannot vote before its data were checked.
 */

import { resolve } from 'node:path'
import { LoadingServer, type LoadingProgress as Progress, type QuorumlessMember } from '../../http/loading-server.ts'
import type { MemberPort } from '../../http/ports.ts'
import type { HttpServer } from '../../http/server.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import type { Log } from '../../platform/logger.ts'
import { packageVersion } from '../../platform/package-version.ts'
import type { Config } from '../config/config.ts'
import type { MemberTls } from '../tls/member-tls.ts'
import { PATIENCE_MS } from './catch-up.ts'
import { advertisedHosts } from './listen.ts'
import type { Share } from './open-files.ts'
import { waitsForMajority } from './wait-reasons.ts'

/** After so long a start is a long one. Milliseconds. */
const LONG_MS = 1000
/** Between two words to the service manager. Milliseconds. */
const TELL_MS = 1000
/** Between two lines of the log: each so many words. */
const TELLS_PER_LINE = 5

export interface LoadingOptions {
  readonly config: Config
  readonly log: Log
  readonly share: Share
  readonly tls: () => Promise<Pick<MemberTls, 'client'>>
  /** Hears now and then how far the start is, while it takes long. */
  readonly tell: ((sentence: string) => void) | undefined
  readonly longMs?: number | undefined
}

export class Loading {
  readonly #options: LoadingOptions
  readonly #beganMs = performance.now()
  #phase: Progress['phase'] = 'reading'
  /** Undefined while it reads its data. */
  #waitReason: (() => string) | undefined
  #admissionTimer: NodeJS.Timeout | undefined
  #rows = 0
  #share = 0
  #tells = 0
  #telling: NodeJS.Timeout | undefined
  #opening: Promise<LoadingServer | undefined> | undefined
  #stranded: QuorumlessMember | undefined
  #isOver = false

  constructor(options: LoadingOptions) {
    this.#options = options
  }

  /** Why clients are not served yet. Undefined once the start is over. */
  get reason(): string | undefined {
    return this.#isOver ? undefined : this.#sentence()
  }

  /** So many rows were read, which are that share of all. */
  read(rows: number, share: number): void {
    this.#rows = rows
    this.#share = share
    const { longMs = LONG_MS } = this.#options
    if (this.#opening !== undefined || performance.now() - this.#beganMs < longMs) return
    this.#openOnce()
    this.#telling = setInterval(() => this.#tell(), TELL_MS).unref()
    this.#tell()
  }

  /** It belongs to no cluster yet. If that lasts, the client ports open, so that it is not mistaken for a member that is down. */
  waitForAdmission(reason: string): void {
    this.#phase = 'joining'
    this.#waitReason = () => reason
    this.#admissionTimer ??= setTimeout(() => this.#openOnce(), this.#options.longMs ?? PATIENCE_MS).unref()
  }

  /** All rows were read. What is left depends on the other members. */
  catchUp(): void {
    this.#phase = 'catchingUp'
    this.#waitReason = () => waitsForMajority([])
    this.#share = 1
    clearTimeout(this.#admissionTimer)
    if (this.#telling === undefined) return
    const { log, tell } = this.#options
    log.info({ rows: this.#rows }, 'the data are read: catching up with the other members')
    tell?.(this.#sentence())
  }

  /** No majority has come. Clients' ports open for status and snapshots, and go on refusing keys. */
  strand(
    member: Pick<MemberPort, 'memberId' | 'clusterId' | 'raftTerm' | 'raftIndex' | 'store' | 'alarms'>,
    http: HttpServer,
    transport: Pick<PeerTransport, 'status'>,
  ): void {
    if (this.#isOver) return
    this.#waitReason = () => waitsForMajority(transport.status())
    const status = (): object => ({
      member: { id: member.memberId, name: this.#options.config.name },
      clusterId: member.clusterId,
      term: member.raftTerm,
      raftIndex: member.raftIndex,
      storeIndex: member.store.storeIndex,
      alarms: member.alarms(),
    })
    this.#stranded = { status, handleRequest: http.handleRequest }
    this.#openOnce()
  }

  /** Clients are served from now on, by `http`. @returns whether it listens already at the URLs that were asked for by name. */
  async handOver(http: HttpServer): Promise<boolean> {
    this.#end()
    const early = await this.#opening
    if (early === undefined) return false
    await http.takeOver(early)
    return true
  }

  /** The start came to nothing, or this member serves nobody. */
  async close(): Promise<void> {
    this.#end()
    const early = await this.#opening
    await early?.close()
  }

  #end(): void {
    this.#isOver = true
    clearInterval(this.#telling)
    clearTimeout(this.#admissionTimer)
  }

  #openOnce(): void {
    this.#opening ??= this.#open().catch((error: unknown) => {
      // The start itself says so if it still cannot be had then.
      this.#options.log.debug({ err: error }, 'not listening yet')
      return undefined
    })
  }

  async #open(): Promise<LoadingServer> {
    const { config, log, share, tls } = this.#options
    const early = new LoadingServer({
      log,
      limits: {
        openFilesMax: share.filesMax,
        connectionsMax: share.clientConnections,
        metricsConnectionsMax: share.metricsConnections,
      },
      hostWhitelist: config.hostWhitelist,
      ownNames: advertisedHosts(config),
      makeSecureServer: (await tls()).client?.createServer,
      name: config.name,
      version: packageVersion(),
      stranded: () => this.#stranded,
      loading: () => ({ phase: this.#phase, rows: this.#rows, share: this.#share, sentence: this.#sentence() }),
    })
    try {
      await early.clients.listen(requiredUrls(config.listenClientUrls))
      await early.metrics.listen(requiredUrls(config.listenMetricsUrls))
    } catch (error) {
      await early.close()
      throw error
    }
    return early
  }

  #tell(): void {
    const { config, log, tell } = this.#options
    if (this.#phase !== 'reading') {
      // A timeout here would have everything read again, and members of one cluster could miss each other for ever.
      tell?.(this.#sentence())
      return
    }
    tell?.(this.#sentence())
    this.#tells += 1
    if (this.#tells % TELLS_PER_LINE !== 1) return
    const fields = { rows: this.#rows, percent: Math.round(this.#share * 100), directory: resolve(config.dataDir) }
    log.info(fields, 'loading the data: clients are not served yet')
  }

  #sentence(): string {
    return this.#waitReason?.() ?? `loading the data, ${Math.round(this.#share * 100)} % of it read`
  }
}

/** Those that nobody asked for by name come later: they may be taken. */
function requiredUrls(urls: Config['listenClientUrls']): readonly URL[] {
  return urls.filter(({ optional }) => !optional).map(({ href }) => new URL(href))
}
