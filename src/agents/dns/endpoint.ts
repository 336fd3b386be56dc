/**
 * The result of looking up a name. `services.ts` and `skydns.ts` produce it, and the zone turns it into DNS records.
 */

/** A host and port that clients can connect to. */
export interface DnsEndpoint {
  /** An IP address (IPv6 without brackets) or a host name. */
  readonly host: string
  readonly port: number
  /** Clients try lower numbers first. */
  readonly priority: number
  readonly weight: number
  /** How long resolvers may cache the endpoint, in seconds. */
  readonly ttl: number
  /** The strings of the endpoint's TXT record. Empty if it has none. */
  readonly texts: readonly string[]
  /** The target name in SRV records. If empty, the target is `host`, or a name that encodes the IP address. */
  readonly target: string
}

/** A name that exists. */
export interface NameMatch {
  /** Empty if the name exists but currently has no reachable endpoints. */
  readonly endpoints: readonly DnsEndpoint[]
  /**
   * Whether A and AAAA answers hold only the endpoints with the lowest priority number, ordered by weight, since the client cannot select
   * them itself. False for SkyDNS records, which are all returned with equal weight.
   */
  readonly usesPriorities: boolean
  /** The registered services that the endpoints come from. If absent, any change in the store may affect this result. */
  readonly services?: readonly string[]
  /**
   * Reloads, in the background, the hidden directories (such as `_tcp`) behind this result, which no watch covers. Call it periodically
   * while the name is being queried.
   */
  readonly refresh?: () => void
}

export const NO_ENDPOINTS: NameMatch = { endpoints: [], usesPriorities: false }
/** The lookup result when it cannot currently be determined whether the name exists. */
export const INDETERMINATE: NameMatch = { endpoints: [], usesPriorities: false }
