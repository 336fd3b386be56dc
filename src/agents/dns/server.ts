/**
 * The DNS server for registered services, used by `muster dns` and within musterd.
 *
 * It connects the components, and starts and stops them in order. See `DESIGN.md`.
 */

import type { AgentLog } from '../log.ts'
import type { DnsStore, ServiceSource, SkydnsSource } from './dns-store.ts'
import { FORWARDED_MAX, Forwarder } from './forward.ts'
import { HiddenSkydns } from './hidden-skydns.ts'
import { HostResolver } from './hosts.ts'
import { Responder } from './responder.ts'
import { ServiceNames } from './services.ts'
import { type DnsAddress, type DnsSettings, isWildcardAddress } from './settings.ts'
import { CONNECTIONS_MAX, DnsSockets } from './sockets.ts'
import { UDP_SOCKETS_MAX } from './udp-listener.ts'
import { Zone } from './zone.ts'

/** Returns the most file descriptors that the DNS server can use, so that the rest of the process can reserve them. */
export function dnsFilesMax({ listen, forward }: Pick<DnsSettings, 'listen' | 'forward'>): number {
  const udpSockets = listen.filter(({ host }) => isWildcardAddress(host)).length * UDP_SOCKETS_MAX
  return listen.length * (CONNECTIONS_MAX + 2) + udpSockets + (forward.length === 0 ? 0 : FORWARDED_MAX)
}

export class DnsServer {
  readonly #shutdown: AbortController
  readonly #sockets: readonly DnsSockets[]
  readonly #sourcesDone: readonly Promise<void>[]
  readonly #forwarder: Forwarder
  readonly #hosts: HostResolver

  private constructor(
    shutdown: AbortController,
    sockets: readonly DnsSockets[],
    sourcesDone: readonly Promise<void>[],
    forwarder: Forwarder,
    hosts: HostResolver,
  ) {
    this.#shutdown = shutdown
    this.#sockets = sockets
    this.#sourcesDone = sourcesDone
    this.#forwarder = forwarder
    this.#hosts = hosts
  }

  /**
   * Starts listening immediately. Until the store has been read, names in our domains get SERVFAIL, and clients retry.
   * @param isStale While it returns true, names in our domains get SERVFAIL, so that resolvers try their next server.
   * @throws DnsError `MUSTER_DNS_LISTEN`
   */
  static async open(
    settings: DnsSettings,
    store: DnsStore,
    log: AgentLog,
    isStale?: () => boolean,
  ): Promise<DnsServer> {
    const shutdown = new AbortController()
    const { ttl, forward } = settings
    const forwarder = new Forwarder(forward)
    const hosts = new HostResolver(forward)
    let sources: { readonly skydns: SkydnsSource; readonly services: ServiceSource } | undefined
    const services = new ServiceNames(() => sources?.services as ServiceSource, ttl, store.onTooManyServices)
    const skydns = (): SkydnsSource => sources?.skydns as SkydnsSource
    const zone: Zone = new Zone(settings, {
      services,
      skydns: () => skydns().top,
      hiddenSkydns: new HiddenSkydns(skydns, ttl),
      scheduler: store.scheduler,
      index: () => {
        const one = sources?.services.index
        const other = sources?.skydns.index
        return one === undefined || other === undefined ? undefined : Math.max(one, other)
      },
      lookUp: (host, family) => hosts.lookUp(host, family),
    })
    const responder = new Responder({ zone, forwarder, settings, log, isStale })
    const sockets: DnsSockets[] = []
    try {
      for (const address of settings.listen) sockets.push(await DnsSockets.open(address, responder))
    } catch (error) {
      await Promise.all(sockets.map((each) => each.close()))
      throw error
    }
    const servicesChanged = (isStructural: boolean, names?: ReadonlySet<string>): void => {
      if (isStructural) services.invalidate()
      zone.invalidate(isStructural ? undefined : names)
    }
    sources = {
      skydns: store.openSkydns(shutdown.signal, () => zone.invalidate()),
      services: store.openServices(shutdown.signal, servicesChanged),
    }
    return new DnsServer(shutdown, sockets, [sources.skydns.done, sources.services.done], forwarder, hosts)
  }

  /** The bound addresses, with the ports that were actually assigned. */
  get addresses(): readonly DnsAddress[] {
    return this.#sockets.map(({ address }) => address)
  }

  async close(): Promise<void> {
    this.#shutdown.abort()
    this.#forwarder.close()
    this.#hosts.close()
    await Promise.all([...this.#sockets.map((each) => each.close()), ...this.#sourcesDone])
  }
}
