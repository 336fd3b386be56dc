/**
 * Runs the last steps of a startup in order: catch up with the cluster, open the client ports, publish this member, and wait until it is a
 * voter. The steps can be cancelled.
 */

import type { MemberPort } from '../../http/ports.ts'
import type { HttpServer } from '../../http/server.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import type { Replica } from '../../replica/replica.ts'
import type { MemberDns } from '../clients/dns.ts'
import type { OptionReconciler } from '../cluster/option-reconciler.ts'
import type { Removal } from '../cluster/removal.ts'
import type { MemberContext } from '../context.ts'
import { isVoter, onceCaughtUp, onceVoting } from './catch-up.ts'
import { listenForClients } from './listen.ts'
import { warnIfFewConnections } from './open-files.ts'
import { prepareCluster } from './prepare-cluster.ts'
import { publishAttributes } from './publish.ts'
import type { StartupProgress } from './startup-progress.ts'
import { unpackInSlices } from './unpacking.ts'

interface ClientStartupParts {
  readonly replica: Replica
  readonly transport: PeerTransport
  readonly memberPort: MemberPort
  readonly http: HttpServer
  readonly dns: MemberDns
  readonly startupProgress: StartupProgress
  readonly reconciler: OptionReconciler
}

export class ClientStartup {
  readonly #context: MemberContext
  readonly #parts: ClientStartupParts
  readonly #published = Promise.withResolvers<void>()
  #catchingUp: { cancel(): Promise<void> } | undefined
  #publishing: { cancel(): void } | undefined

  constructor(context: MemberContext, parts: ClientStartupParts) {
    this.#context = context
    this.#parts = parts
  }

  /** @returns the promise for `RunningMember.ready`. */
  async start(removal: Pick<Removal, 'onRemoved'>): Promise<void> {
    const { id, log, config } = this.#context
    const { replica, transport, memberPort, http, startupProgress } = this.#parts
    await new Promise<void>((done) => {
      if (replica.store.members.isRemoved(id)) {
        void startupProgress.close()
        removal.onRemoved()
        return
      }
      const onCaughtUp = (): Promise<void> => {
        const serving = this.#serve()
        done(serving)
        return serving
      }
      const prepare = (onPrepared: (isPrepared: boolean) => void): void =>
        prepareCluster(replica, config, log, onPrepared)
      this.#catchingUp = onceCaughtUp(
        replica,
        log,
        onCaughtUp,
        () => startupProgress.onNoQuorum(memberPort, http, transport),
        prepare,
      )
    })
    await this.#published.promise
    await new Promise<void>((resolve) => onceVoting(replica, resolve))
  }

  /** No client port is opened once this has resolved. */
  async cancelCatchUp(): Promise<void> {
    await this.#catchingUp?.cancel()
  }

  async stop(): Promise<void> {
    await this.cancelCatchUp()
    this.#publishing?.cancel()
    await this.#parts.startupProgress.close()
  }

  async #serve(): Promise<void> {
    const { config, log, fileBudget } = this.#context
    const { replica, http, dns, startupProgress, reconciler } = this.#parts
    // Publish only now: the linearizable read has shown that the stream to the leader is open, so the write cannot be lost on it. A voter
    // publishes as early as possible. A joining member opens its ports first, because publishing leads to its promotion.
    if (isVoter(replica)) this.#publish()
    await reconciler.start()
    await listenForClients(config, http, await startupProgress.transferListeners(http), log)
    await dns.open()
    warnIfFewConnections(fileBudget, config, log)
    unpackInSlices(replica.store)
    this.#publish()
  }

  #publish(): void {
    const { name, advertiseClientUrls } = this.#context.config
    const clientUrls = advertiseClientUrls.map((url) => url.href)
    this.#publishing ??= publishAttributes(this.#parts.replica, { name, clientUrls }, this.#published.resolve)
  }
}
