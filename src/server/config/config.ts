/**
 * The validated, frozen configuration of one member, as the rest of the server receives it. `load.ts` loads it and `checks.ts` validates
 * it.
 */

import type { OPTIONS, OptionKey } from './options.ts'
import type { CLIENT_TLS_ROWS, PEER_TLS_ROWS } from './rows/security.ts'

/** A URL with only scheme, host and port. `href` has no trailing slash, and is the form that members advertise. */
export interface ConfigEndpoint {
  readonly href: string
  readonly protocol: 'http' | 'https'
  /** A name or an address; an IPv6 address without its brackets. */
  readonly host: string
  readonly port: number
}

/** An address to listen on. `host` is always an IP address. Port 0 picks a free port. */
export interface ListenEndpoint extends ConfigEndpoint {
  /** The user did not specify this address, so the member continues without it if it cannot be bound. */
  readonly optional: boolean
}

/** One member in `--initial-cluster`. */
export interface InitialClusterMember {
  readonly name: string
  /** At least one, in the order given. */
  readonly peerUrls: readonly ConfigEndpoint[]
}

/** The TLS options for either client or peer connections. '' and [] mean not set. */
export interface TlsConfig {
  readonly certFile: string
  readonly keyFile: string
  readonly trustedCaFile: string
  readonly clientCertAuth: boolean
  readonly crlFile: string
  readonly allowedCn: string
  readonly allowedHostname: string
  /** Generate a self-signed certificate if `certFile` is not set. */
  readonly auto: boolean
  /** As given, in Go's naming. */
  readonly cipherSuites: readonly string[]
  /** The same as `Config.folder`: the member's folder from `muster init`. It holds further files that certificates are checked against. */
  readonly folder?: string | undefined
}

/** The parsed type of each kind of option. */
export interface OptionValueByKind {
  name: string
  text: string
  output: string
  list: readonly string[]
  integer: number
  switch: boolean
  choice: string
  urls: readonly ConfigEndpoint[]
  cluster: readonly InitialClusterMember[]
}

type Rows = typeof OPTIONS

/** The parsed value of each option in `options.ts`. An option that is not set has `''`, 0 or an empty list. */
export type OptionValues = {
  readonly [Key in OptionKey]: Rows[Key] extends { readonly choices: readonly (infer Choice)[] }
    ? Choice
    : OptionValueByKind[Rows[Key]['kind']]
}

/** The values that `build.ts` derives from several options, or converts to another form. */
interface DerivedConfig {
  /** The member's folder from `muster init`, if the options come from one. Absolute. */
  readonly folder?: string | undefined
  readonly listenClientUrls: readonly ListenEndpoint[]
  readonly listenPeerUrls: readonly ListenEndpoint[]
  readonly listenMetricsUrls: readonly ListenEndpoint[]
  readonly clientTls: TlsConfig
  readonly peerTls: TlsConfig
}

/** The options that are exposed only through `clientTls` and `peerTls`. */
type TlsKey = keyof typeof CLIENT_TLS_ROWS | keyof typeof PEER_TLS_ROWS

/** Deep-frozen. `initialCluster` matters only while there is no data: check it then with `checkBootstrap`. */
export type Config = Omit<OptionValues, keyof DerivedConfig | TlsKey> & DerivedConfig
