/**
 * Names of registered services, answered by the member itself (`--listen-dns`).
 *
 * Owns: how the server of names reads this member. Services come from its catalog, and records of SkyDNS over a connection within the
 * process. Both tell what anybody may read without logging in, and nothing else. Leaves to others: everything about names (`agents/dns/`).
 */

import type { Duplex } from 'node:stream'
import type { Logger } from 'pino'
import type { DnsExtras, DnsServer } from '../../agents/dns/server.ts'
import { type DnsSettings, settleDns } from '../../agents/dns/settings.ts'
import { formatAddress } from '../../catalog/names.ts'
import type { MusterClient } from '../../client/client.ts'
import type { FreshnessView } from '../../http/ports.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { GuestServices } from '../catalog/guest-services.ts'
import type { MemberCatalog } from '../catalog/member-catalog.ts'
import type { Config } from '../config/config.ts'

interface DnsSources {
  readonly catalog: MemberCatalog
  readonly store: StateMachine
  readonly connect: () => Duplex
  readonly freshness: FreshnessView
}

export class MemberDns {
  readonly #settings: DnsSettings | undefined
  readonly #host: string
  readonly #log: Logger
  readonly #connect: () => Duplex
  readonly #extras: DnsExtras
  #isClosed = false
  #open: Promise<{ readonly server: DnsServer; readonly client: MusterClient }> | undefined

  /** @throws DnsError `MUSTER_DNS_BAD_SETTINGS` */
  constructor(config: Config, log: Logger, { catalog, store, connect, freshness }: DnsSources) {
    this.#settings = dnsSettings(config)
    // The host that requests name has to be one of the list.
    this.#host = config.hostWhitelist.find((host) => host !== '*') ?? 'localhost'
    this.#log = log
    this.#connect = connect
    this.#extras = {
      openServices: (signal, onChange) => new GuestServices(catalog, store, signal, onChange),
      isTooOld: () => config.dnsMaxStaleMs > 0 && freshness.ageMs > config.dnsMaxStaleMs,
    }
  }

  /** Call once clients are served. Does nothing without the option. @throws DnsError `MUSTER_DNS_LISTEN` */
  async open(): Promise<void> {
    const settings = this.#settings
    if (settings === undefined) return
    const [{ MusterClient }, { DnsServer }] = await Promise.all([
      import('../../client/client.ts'),
      import('../../agents/dns/server.ts'),
    ])
    if (this.#isClosed) return
    const client = new MusterClient({ endpoints: [`http://${this.#host}`], connect: this.#connect })
    this.#open = DnsServer.open(settings, client, this.#log, this.#extras).then((server) => ({ server, client }))
    try {
      const { server } = await this.#open
      for (const address of server.addresses) this.#log.info({ address: formatAddress(address) }, 'answering DNS')
    } catch (error) {
      this.#open = undefined
      await client.close()
      throw error
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const open = await this.#open?.catch(() => undefined)
    await open?.server.close()
    await open?.client.close()
  }
}

/** Undefined: nobody wants names. @throws DnsError `MUSTER_DNS_BAD_SETTINGS` */
export function dnsSettings(config: Config): DnsSettings | undefined {
  if (config.listenDns === '') return undefined
  return settleDns({
    listen: config.listenDns,
    domain: config.dnsDomain,
    datacenter: config.dnsDatacenter,
    forward: config.dnsForward,
    forwardFor: config.dnsForwardFor,
  })
}
