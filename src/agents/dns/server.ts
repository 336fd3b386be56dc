/**
 * Registered services by DNS: the whole server, for `muster dns` and within musterd.
 *
 * Owns: what is connected to what, the order of start and end. Leaves to others: everything else (`DESIGN.md`).
 */

import type { ClusterClient } from '../../client/cluster-client.ts'
import { emptyFolder, type Folder } from '../../client/watch/view-folders.ts'
import type { AgentLog } from '../log.ts'
import type { StateCache } from '../state-cache.ts'
import { ADDRESSES_MAX } from './datagrams.ts'
import { FollowedServices } from './followed-services.ts'
import { FORWARDED_MAX, Forwarder } from './forward.ts'
import { HiddenDirectories } from './hidden.ts'
import { HiddenSkydns } from './hidden-skydns.ts'
import { Hosts } from './hosts.ts'
import { Responder } from './responder.ts'
import type { OpenServices, ServiceSource } from './service-source.ts'
import { ServiceNames } from './services.ts'
import { type DnsAddress, type DnsSettings, isAnyAddress } from './settings.ts'
import { CONNECTIONS_MAX, DnsSockets } from './sockets.ts'
import type { Changes } from './subtree.ts'
import { Subtree } from './subtree.ts'
import { Zone } from './zone.ts'

const SKYDNS = '/skydns'
/** Directories below `/skydns` that are hidden and were asked for. */
const HIDDEN_MAX = 1_000

/** How many files a server of names may have open: whoever lives in the same process has to have others left. */
export function dnsFilesMax({ listen, forward }: Pick<DnsSettings, 'listen' | 'forward'>): number {
  const ownSockets = listen.filter(({ host }) => isAnyAddress(host)).length * ADDRESSES_MAX
  return listen.length * (CONNECTIONS_MAX + 2) + ownSockets + (forward.length === 0 ? 0 : FORWARDED_MAX)
}

export interface DnsExtras {
  /** Missing: the services are followed through the client, as the records of SkyDNS always are. */
  readonly openServices?: OpenServices
  /** While it says so, names of ours get SERVFAIL, and resolvers ask their next server. */
  readonly isTooOld?: () => boolean
  readonly cache?: StateCache | undefined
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
   * @throws DnsError `MUSTER_DNS_LISTEN`
   */
  static async open(
    settings: DnsSettings,
    client: ClusterClient,
    log: AgentLog,
    { openServices, isTooOld, cache }: DnsExtras = {},
  ): Promise<DnsServer> {
    const over = new AbortController()
    const { signal } = over
    const { prefix, ttl, forward } = settings
    const forwarder = new Forwarder(forward)
    const hosts = new Hosts(forward)
    let sources: { readonly skydns: Subtree; readonly services: ServiceSource } | undefined
    const onChange = (): void => zone.forget()
    const services = new ServiceNames(() => sources?.services as ServiceSource, ttl)
    const followed = (): Folder => sources?.skydns.top ?? emptyFolder()
    const hidden = new HiddenDirectories({ client, signal, cache, onChange, keptMax: HIDDEN_MAX })
    const above = new HiddenDirectories({ client, signal, cache, onChange, keptMax: HIDDEN_MAX, isShallow: true })
    const zone: Zone = new Zone(settings, {
      services,
      skydns: followed,
      hiddenSkydns: new HiddenSkydns({ hidden, above, followed }, ttl),
      index: () => {
        const index = sources?.services.index
        return index === undefined || sources?.skydns.isKnown !== true
          ? undefined
          : Math.max(index, sources.skydns.highestIndex)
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
    const skydnsChanged = (changes: Changes | undefined): void => {
      // The right to read may be gone.
      if (changes === undefined) for (const each of [hidden, above]) each.clear()
      zone.forget()
    }
    sources = {
      skydns: new Subtree(SKYDNS, { client, log, cache, signal, onChange: skydnsChanged, isOptional: true }),
      services:
        openServices?.(signal, servicesChanged) ??
        new FollowedServices(prefix, { client, log, cache, signal }, servicesChanged),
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
