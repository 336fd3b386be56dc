/**
 * The member's built-in DNS server (`--listen-dns`).
 *
 * It connects the server in `agents/dns/` to the member's catalog for services, and to its tree for SkyDNS records. Both expose only what
 * can be read without a login.
 */

import type { Logger } from 'pino'
import type { DnsStore } from '../../agents/dns/dns-store.ts'
import type { DnsServer } from '../../agents/dns/server.ts'
import { type DnsSettings, resolveDnsSettings } from '../../agents/dns/settings.ts'
import { formatAddress } from '../../catalog/names.ts'
import type { FreshnessView } from '../../http/ports.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import { GuestServices } from '../catalog/guest-services.ts'
import { GuestSkydns } from '../catalog/guest-skydns.ts'
import type { MemberCatalog } from '../catalog/member-catalog.ts'
import { ReadThrottle } from '../catalog/read-throttle.ts'
import type { Config } from '../config/config.ts'

interface DnsSources {
  readonly catalog: MemberCatalog
  readonly store: StateMachine
  readonly freshness: FreshnessView
  readonly onTruncated: () => void
}

export class MemberDns {
  readonly #settings: DnsSettings | undefined
  readonly #log: Logger
  readonly #store: DnsStore
  readonly #isTooStale: () => boolean
  #isClosed = false
  #opening: Promise<DnsServer> | undefined

  /** @throws DnsError `MUSTER_DNS_BAD_SETTINGS` */
  constructor(config: Config, log: Logger, { catalog, store, freshness, onTruncated }: DnsSources) {
    this.#settings = dnsSettings(config)
    this.#log = log
    this.#store = {
      openServices: (signal, onChange) => new GuestServices(catalog, store, signal, onChange),
      openSkydns: (signal, onChange) => new GuestSkydns(store, signal, onChange),
      scheduler: new ReadThrottle(onTruncated),
      onTooManyServices: onTruncated,
    }
    this.#isTooStale = () => config.dnsMaxStaleMs > 0 && freshness.ageMs > config.dnsMaxStaleMs
  }

  /** Call once clients are served. Does nothing without the option. @throws DnsError `MUSTER_DNS_LISTEN` */
  async open(): Promise<void> {
    if (this.#settings === undefined) return
    const { DnsServer } = await import('../../agents/dns/server.ts')
    if (this.#isClosed) return
    this.#opening = DnsServer.open(this.#settings, this.#store, this.#log, this.#isTooStale)
    const { addresses } = await this.#opening
    for (const address of addresses) this.#log.info({ address: formatAddress(address) }, 'answering DNS')
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const server = await this.#opening?.catch(() => undefined)
    await server?.close()
  }
}

/** Returns undefined if DNS is disabled. @throws DnsError `MUSTER_DNS_BAD_SETTINGS` */
export function dnsSettings(config: Config): DnsSettings | undefined {
  if (config.listenDns === '') return undefined
  return resolveDnsSettings({
    listen: config.listenDns,
    domain: config.dnsDomain,
    datacenter: config.dnsDatacenter,
    forward: config.dnsForward,
    forwardFor: config.dnsForwardFor,
  })
}
