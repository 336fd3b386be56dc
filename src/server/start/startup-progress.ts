/**
 * Reports the progress of a slow startup to the service manager, the log and health probes. It opens the client ports early for the probes,
 * which `http/loading-server.ts` responds to.
 *
 * A fast startup opens its ports only when it serves, because most etcd clients fail over on a refused connection, and some only then. The
 * peer port stays closed while the data are read. The other members thus see at once that this one is down, and it cannot vote before its
 * data are verified.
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
import { QUORUM_WARNING_MS } from './catch-up.ts'
import { advertisedHosts, consoleOptionsOf } from './listen.ts'
import type { FileBudget } from './open-files.ts'
import { majorityWaitReason } from './wait-reasons.ts'

/** A startup that takes longer than this counts as slow. */
const SLOW_START_MS = 1000
/** The interval between progress reports to the service manager. */
const REPORT_INTERVAL_MS = 1000
/** One in this many reports is also logged. */
const REPORTS_PER_LOG_LINE = 5

export interface StartupProgressOptions {
  readonly config: Config
  readonly log: Log
  readonly fileBudget: FileBudget
  readonly tls: () => Promise<Pick<MemberTls, 'client'>>
  /** Receives periodic progress messages during a slow startup. */
  readonly onProgress: ((message: string) => void) | undefined
  /** Overrides the time after which a startup counts as slow. */
  readonly slowStartMs?: number | undefined
}

export class StartupProgress {
  readonly #options: StartupProgressOptions
  readonly #beganMs = performance.now()
  #phase: Progress['phase'] = 'reading'
  /** Undefined while the data are being read. */
  #waitReason: (() => string) | undefined
  #admissionTimer: NodeJS.Timeout | undefined
  #rows = 0
  #fraction = 0
  #reportCount = 0
  #reportTimer: NodeJS.Timeout | undefined
  #earlyServerOpening: Promise<LoadingServer | undefined> | undefined
  #noQuorumHandlers: QuorumlessMember | undefined
  #isFinished = false

  constructor(options: StartupProgressOptions) {
    this.#options = options
  }

  /** Why clients are not served yet. Undefined once startup has finished. */
  get notServingReason(): string | undefined {
    return this.#isFinished ? undefined : this.#statusMessage()
  }

  /** Records that `rows` rows have been read, which are `fraction` of the total. */
  onRowsRead(rows: number, fraction: number): void {
    this.#rows = rows
    this.#fraction = fraction
    const { slowStartMs = SLOW_START_MS } = this.#options
    if (this.#earlyServerOpening !== undefined || performance.now() - this.#beganMs < slowStartMs) return
    this.#openOnce()
    this.#keepReporting()
    this.#report()
  }

  /**
   * Called while the member belongs to no cluster yet. If that lasts, the client ports open, so that it is not mistaken for a member that
   * is down.
   */
  onWaitingToJoin(reason: string): void {
    this.#phase = 'joining'
    this.#waitReason = () => reason
    this.#admissionTimer ??= setTimeout(() => this.#openOnce(), this.#options.slowStartMs ?? QUORUM_WARNING_MS).unref()
  }

  /** Called when all rows have been read. The rest of the startup depends on the other members. */
  onCatchingUp(): void {
    this.#phase = 'catchingUp'
    this.#waitReason = () => majorityWaitReason([])
    this.#fraction = 1
    clearTimeout(this.#admissionTimer)
    if (this.#reportCount === 0) return
    const { log, onProgress } = this.#options
    log.info({ rows: this.#rows }, 'the data are read: catching up with the other members')
    onProgress?.(this.#statusMessage())
  }

  /** Called when the member cannot reach a quorum. The client ports open for status, snapshots and the console, but still reject key requests. */
  onNoQuorum(
    member: Pick<MemberPort, 'memberId' | 'clusterId' | 'raftTerm' | 'raftIndex' | 'store' | 'alarms'>,
    http: HttpServer,
    transport: Pick<PeerTransport, 'status'>,
  ): void {
    if (this.#isFinished) return
    this.#waitReason = () => majorityWaitReason(transport.status())
    const status = (): object => ({
      member: { id: member.memberId, name: this.#options.config.name },
      clusterId: member.clusterId,
      term: member.raftTerm,
      raftIndex: member.raftIndex,
      storeIndex: member.store.storeIndex,
      alarms: member.alarms(),
    })
    // A member that has never caught up may lack the entry that enabled authentication, and would take every guest for root.
    const canCheckLogins = (): boolean => member.store.auth.enabled || !this.#options.config.requireLogin
    this.#noQuorumHandlers = { status, canCheckLogins, handleRequest: http.handleRequest }
    this.#keepReporting()
    this.#openOnce()
  }

  /** Ends the startup, and passes any early listeners to `http`. @returns whether the required URLs are already open. */
  async transferListeners(http: HttpServer): Promise<boolean> {
    this.#end()
    const earlyServer = await this.#earlyServerOpening
    if (earlyServer === undefined) return false
    await http.takeOver(earlyServer)
    return true
  }

  /** Called when the startup has failed, or this member will not serve clients. */
  async close(): Promise<void> {
    this.#end()
    const earlyServer = await this.#earlyServerOpening
    await earlyServer?.close()
  }

  #end(): void {
    this.#isFinished = true
    clearInterval(this.#reportTimer)
    clearTimeout(this.#admissionTimer)
  }

  #openOnce(): void {
    this.#earlyServerOpening ??= this.#open().catch((error: unknown) => {
      // If the port is still unavailable later, the normal startup reports that.
      this.#options.log.debug({ err: error }, 'not listening yet')
      return undefined
    })
  }

  async #open(): Promise<LoadingServer> {
    const { config, log, fileBudget, tls } = this.#options
    const earlyServer = new LoadingServer({
      log,
      limits: {
        openFilesMax: fileBudget.filesMax,
        connectionsMax: fileBudget.clientConnections,
        metricsConnectionsMax: fileBudget.metricsConnections,
      },
      hostWhitelist: config.hostWhitelist,
      ownNames: advertisedHosts(config),
      makeSecureServer: (await tls()).client?.createServer,
      name: config.name,
      version: packageVersion(),
      console: consoleOptionsOf(config),
      quorumlessMember: () => this.#noQuorumHandlers,
      getProgress: () => ({
        phase: this.#phase,
        rows: this.#rows,
        share: this.#fraction,
        message: this.#statusMessage(),
      }),
    })
    try {
      await earlyServer.clients.listen(requiredUrls(config.listenClientUrls))
      await earlyServer.metrics.listen(requiredUrls(config.listenMetricsUrls))
    } catch (error) {
      await earlyServer.close()
      throw error
    }
    return earlyServer
  }

  #keepReporting(): void {
    if (!this.#isFinished) this.#reportTimer ??= setInterval(() => this.#report(), REPORT_INTERVAL_MS).unref()
  }

  #report(): void {
    const { config, log, onProgress } = this.#options
    if (this.#phase !== 'reading') {
      // Keep reporting. A supervisor's timeout would restart the loading, and the members of a cluster might never be up at the same time.
      onProgress?.(this.#statusMessage())
      return
    }
    onProgress?.(this.#statusMessage())
    this.#reportCount += 1
    if (this.#reportCount % REPORTS_PER_LOG_LINE !== 1) return
    const fields = { rows: this.#rows, percent: Math.round(this.#fraction * 100), directory: resolve(config.dataDir) }
    log.info(fields, 'loading the data: clients are not served yet')
  }

  #statusMessage(): string {
    return this.#waitReason?.() ?? `loading the data, ${Math.round(this.#fraction * 100)} % of it read`
  }
}

/** Optional URLs are opened later, since they may be in use. */
function requiredUrls(urls: Config['listenClientUrls']): readonly URL[] {
  return urls.filter(({ optional }) => !optional).map(({ href }) => new URL(href))
}
