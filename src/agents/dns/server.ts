/**
 * Registered services by DNS: the whole server, for `muster dns` and within musterd.
 *
 * Owns: what is connected to what, the order of start and end. Leaves to others: everything else (`DESIGN.md`).
 */
import type { Keys } from '../../client/keys.ts'
import type { AgentLog } from '../log.ts'
import { FORWARDED_MAX, Forwarder } from './forward.ts'
import { HiddenDirectories } from './hidden.ts'
import { HiddenSkydns } from './hidden-skydns.ts'
import { Hosts } from './hosts.ts'
import { emptyFolder } from './key-tree.ts'
import { Responder } from './responder.ts'
import { ServiceNames } from './services.ts'
import type { DnsAddress, DnsSettings } from './settings.ts'
import { CONNECTIONS_MAX, DnsSockets } from './sockets.ts'
import { Subtree } from './subtree.ts'
import { Zone } from './zone.ts'

const SKYDNS = '/skydns'
/** Directories below `/skydns` that are hidden and were asked for. */
const HIDDEN_MAX = 1_000

/** How many files a server of names may have open: whoever lives in the same process has to have others left. */
export function dnsFilesMax({ listen, forward }: Pick<DnsSettings, 'listen' | 'forward'>): number {
  return listen.length * (CONNECTIONS_MAX + 2) + (forward.length === 0 ? 0 : FORWARDED_MAX)
}

export class DnsServer {
  readonly #over: AbortController
  readonly #sockets: readonly DnsSockets[]
  readonly #subtrees: readonly Subtree[]
  readonly #forwarder: Forwarder
  readonly #hosts: Hosts

  private constructor(
    over: AbortController,
    sockets: readonly DnsSockets[],
    subtrees: readonly Subtree[],
    forwarder: Forwarder,
    hosts: Hosts,
  ) {
    this.#over = over
    this.#sockets = sockets
    this.#subtrees = subtrees
    this.#forwarder = forwarder
    this.#hosts = hosts
  }

  /**
   * Listens at once. Until the store was read, names of ours are answered by SERVFAIL, upon which clients ask again.
   * @throws DnsError `MUSTER_DNS_LISTEN`
   */
  static async open(settings: DnsSettings, client: Keys, log: AgentLog): Promise<DnsServer> {
    const over = new AbortController()
    const { signal } = over
    const { prefix, ttl, forward } = settings
    const forwarder = new Forwarder(forward)
    const hosts = new Hosts(forward)
    const records = new HiddenDirectories({ client, signal, onChange: () => zone.forget() })
    const services = new ServiceNames({ prefix, records, ttl })
    const hidden = new HiddenDirectories({ client, signal, onChange: () => zone.forget(), keptMax: HIDDEN_MAX })
    const subtrees: Subtree[] = []
    const zone: Zone = new Zone(settings, {
      services,
      skydns: () => subtrees[0]?.top ?? emptyFolder(),
      hiddenSkydns: new HiddenSkydns(hidden, ttl),
      index: () =>
        subtrees.length > 0 && subtrees.every(({ isKnown }) => isKnown)
          ? Math.max(...subtrees.map(({ index }) => index))
          : undefined,
      lookUp: (host, family) => hosts.lookUp(host, family),
    })
    const responder = new Responder({ zone, forwarder, log })
    const sockets: DnsSockets[] = []
    try {
      for (const address of settings.listen) sockets.push(await DnsSockets.open(address, responder))
    } catch (error) {
      await Promise.all(sockets.map((each) => each.close()))
      throw error
    }
    const skydns = new Subtree(SKYDNS, { client, log, signal, onChange: () => zone.forget() })
    const registered: Subtree = new Subtree(prefix, {
      ...{ client, log, signal },
      onChange: (changes) => {
        services.update(registered.top, changes)
        zone.forget()
      },
    })
    subtrees.push(skydns, registered)
    return new DnsServer(over, sockets, subtrees, forwarder, hosts)
  }

  /** With true ports. */
  get addresses(): readonly DnsAddress[] {
    return this.#sockets.map(({ address }) => address)
  }

  async close(): Promise<void> {
    this.#over.abort()
    this.#forwarder.close()
    this.#hosts.close()
    await Promise.all([...this.#sockets.map((each) => each.close()), ...this.#subtrees.map(({ done }) => done)])
  }
}
