/**
 * Registered services by DNS: the whole server, for `muster dns` and within musterd.
 *
 * Owns: what is connected to what, the order of start and end. Leaves to others: everything else (`DESIGN.md`).
 */

import type { AgentLog } from '../log.ts'
import { ADDRESSES_MAX } from './datagrams.ts'
import type { DnsStore, ServiceSource, SkydnsSource } from './dns-store.ts'
import { FORWARDED_MAX, Forwarder } from './forward.ts'
import { HiddenSkydns } from './hidden-skydns.ts'
import { Hosts } from './hosts.ts'
import { Responder } from './responder.ts'
import { ServiceNames } from './services.ts'
import { type DnsAddress, type DnsSettings, isAnyAddress } from './settings.ts'
import { CONNECTIONS_MAX, DnsSockets } from './sockets.ts'
import { Zone } from './zone.ts'

/** How many files a server of names may have open: whoever lives in the same process has to have others left. */
export function dnsFilesMax({ listen, forward }: Pick<DnsSettings, 'listen' | 'forward'>): number {
  const ownSockets = listen.filter(({ host }) => isAnyAddress(host)).length * ADDRESSES_MAX
  return listen.length * (CONNECTIONS_MAX + 2) + ownSockets + (forward.length === 0 ? 0 : FORWARDED_MAX)
}

export class DnsServer {
  readonly #over: AbortController
  readonly #sockets: readonly DnsSockets[]
  readonly #followers: readonly Promise<void>[]
  readonly #forwarder: Forwarder
  readonly #hosts: Hosts

  private constructor(
    over: AbortController,
    sockets: readonly DnsSockets[],
    followers: readonly Promise<void>[],
    forwarder: Forwarder,
    hosts: Hosts,
  ) {
    this.#over = over
    this.#sockets = sockets
    this.#followers = followers
    this.#forwarder = forwarder
    this.#hosts = hosts
  }

  /**
   * Listens at once. Until the store was read, names of ours are answered by SERVFAIL, upon which clients ask again.
   * @param isTooOld While it says so, names of ours get SERVFAIL, and resolvers ask their next server.
   * @throws DnsError `MUSTER_DNS_LISTEN`
   */
  static async open(
    settings: DnsSettings,
    store: DnsStore,
    log: AgentLog,
    isTooOld?: () => boolean,
  ): Promise<DnsServer> {
    const over = new AbortController()
    const { ttl, forward } = settings
    const forwarder = new Forwarder(forward)
    const hosts = new Hosts(forward)
    let sources: { readonly skydns: SkydnsSource; readonly services: ServiceSource } | undefined
    const services = new ServiceNames(() => sources?.services as ServiceSource, ttl, store.onTooManyServices)
    const skydns = (): SkydnsSource => sources?.skydns as SkydnsSource
    const zone: Zone = new Zone(settings, {
      services,
      skydns: () => skydns().top,
      hiddenSkydns: new HiddenSkydns(skydns, ttl),
      turns: store.turns,
      index: () => {
        const [one, other] = [sources?.services.index, sources?.skydns.index]
        return one === undefined || other === undefined ? undefined : Math.max(one, other)
      },
      lookUp: (host, family) => hosts.lookUp(host, family),
    })
    const responder = new Responder({ zone, forwarder, settings, log, isTooOld })
    const sockets: DnsSockets[] = []
    try {
      for (const address of settings.listen) sockets.push(await DnsSockets.open(address, responder))
    } catch (error) {
      await Promise.all(sockets.map((each) => each.close()))
      throw error
    }
    const servicesChanged = (isStructural: boolean, names?: ReadonlySet<string>): void => {
      if (isStructural) services.forget()
      zone.forget(isStructural ? undefined : names)
    }
    sources = {
      skydns: store.openSkydns(over.signal, () => zone.forget()),
      services: store.openServices(over.signal, servicesChanged),
    }
    return new DnsServer(over, sockets, [sources.skydns.done, sources.services.done], forwarder, hosts)
  }

  /** With true ports. */
  get addresses(): readonly DnsAddress[] {
    return this.#sockets.map(({ address }) => address)
  }

  async close(): Promise<void> {
    this.#over.abort()
    this.#forwarder.close()
    this.#hosts.close()
    await Promise.all([...this.#sockets.map((each) => each.close()), ...this.#followers])
  }
}
