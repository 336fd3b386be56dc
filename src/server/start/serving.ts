/**
 * The last steps of a start: catch up with the cluster, open the client ports, publish this member, wait for its vote.
 *
 * Owns: their order, and cancelling them. Leaves to others: each step (`catch-up.ts`, `listen.ts`, `publish.ts`).
 */

import type { MemberPort } from '../../http/ports.ts'
import type { HttpServer } from '../../http/server.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import type { Replica } from '../../replica/replica.ts'
import type { MemberDns } from '../clients/dns.ts'
import type { Removal } from '../cluster/removal.ts'
import type { Upkeep } from '../cluster/upkeep.ts'
import type { MemberContext } from '../context.ts'
import { onceCaughtUp, onceVoting, votes } from './catch-up.ts'
import { listenForClients } from './listen.ts'
import type { Loading } from './loading.ts'
import { tellShare } from './open-files.ts'
import { prepareCluster } from './prepare-cluster.ts'
import { publishUntilKnown } from './publish.ts'
import { unpackInSlices } from './unpacking.ts'

interface ServingParts {
  readonly replica: Replica
  readonly transport: PeerTransport
  readonly port: MemberPort
  readonly http: HttpServer
  readonly dns: MemberDns
  readonly loading: Loading
  readonly upkeep: Upkeep
}

export class Serving {
  readonly #context: MemberContext
  readonly #parts: ServingParts
  readonly #published = Promise.withResolvers<void>()
  #catchingUp: { cancel(): Promise<void> } | undefined
  #publishing: { cancel(): void } | undefined

  constructor(context: MemberContext, parts: ServingParts) {
    this.#context = context
    this.#parts = parts
  }

  /** @returns `Member.ready`. */
  async begin(removal: Pick<Removal, 'removed'>): Promise<void> {
    const { id, log, config } = this.#context
    const { replica, transport, port, http, loading } = this.#parts
    await new Promise<void>((done) => {
      if (replica.store.members.isRemoved(id)) {
        void loading.close()
        removal.removed()
        return
      }
      const caughtUp = (): Promise<void> => {
        const serving = this.#serve()
        done(serving)
        return serving
      }
      const prepare = (prepared: (isPrepared: boolean) => void): void => prepareCluster(replica, config, log, prepared)
      this.#catchingUp = onceCaughtUp(replica, log, caughtUp, () => loading.strand(port, http, transport), prepare)
    })
    await this.#published.promise
    await new Promise<void>((voting) => onceVoting(replica, voting))
  }

  /** No client port is opened once this has resolved. */
  async cancelCatchUp(): Promise<void> {
    await this.#catchingUp?.cancel()
  }

  async end(): Promise<void> {
    await this.cancelCatchUp()
    this.#publishing?.cancel()
    await this.#parts.loading.close()
  }

  async #serve(): Promise<void> {
    const { config, log, share } = this.#context
    const { replica, http, dns, loading, upkeep } = this.#parts
    // Not before: a proof of leadership came and went, so the stream to the leader stands and the write cannot be lost on it.
    // A voter is known by its client URLs as early as can be; one that joins gets its vote by them, so its ports come first.
    if (votes(replica)) this.#publish()
    await upkeep.begin()
    await listenForClients(config, http, await loading.handOver(http), log)
    await dns.open()
    tellShare(share, config, log)
    unpackInSlices(replica.store)
    this.#publish()
  }

  #publish(): void {
    const { name, advertiseClientUrls } = this.#context.config
    const clientUrls = advertiseClientUrls.map((url) => url.href)
    this.#publishing ??= publishUntilKnown(this.#parts.replica, { name, clientUrls }, this.#published.resolve)
  }
}
