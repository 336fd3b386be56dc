/**
 * The settings of one member, checked and frozen: what everything past `config/` is given.
 *
 * Owns: the shape. Leaves to others: where the values come from (`load.ts`) and their rules (`checks.ts`).
 */

import type { OPTIONS, OptionKey } from './options.ts'
import type { CLIENT_TLS_ROWS, PEER_TLS_ROWS } from './rows/security.ts'

/** A URL of ours: scheme, host and port, nothing else. `href` has no trailing slash, and is what members tell others. */
export interface Endpoint {
  readonly href: string
  readonly protocol: 'http' | 'https'
  /** A name or an address; an IPv6 address without its brackets. */
  readonly host: string
  readonly port: number
}

/** Where to listen. `host` is always an IP address. Port 0 takes a free one. */
export interface ListenEndpoint extends Endpoint {
  /** Nobody asked for it by name: when it is taken or cannot be had, the member goes on without it. */
  readonly optional: boolean
}

/** One member as `--initial-cluster` names it. */
export interface InitialMember {
  readonly name: string
  /** At least one, in the order given. */
  readonly peerUrls: readonly Endpoint[]
}

/** One side of TLS as the options say it: towards clients, or between members. '' and [] mean not given. */
export interface TlsConfig {
  readonly certFile: string
  readonly keyFile: string
  readonly trustedCaFile: string
  readonly clientCertAuth: boolean
  readonly crlFile: string
  readonly allowedCn: string
  readonly allowedHostname: string
  /** Serve with a certificate of our own making when `certFile` is not given. */
  readonly auto: boolean
  /** As given, in Go's names. */
  readonly cipherSuites: readonly string[]
  /** `Config.folder`. It has further files that certificates are checked against. */
  readonly folder?: string | undefined
}

/** What each kind is read into. */
export interface ValueOfKind {
  name: string
  text: string
  output: string
  list: readonly string[]
  integer: number
  switch: boolean
  choice: string
  urls: readonly Endpoint[]
  cluster: readonly InitialMember[]
}

type Rows = typeof OPTIONS

/** The value of each row in `options.ts`, which says what it is for. An option that is not set has `''`, 0 or an empty list. */
export type OptionValues = {
  readonly [Key in OptionKey]: Rows[Key] extends { readonly choices: readonly (infer Choice)[] }
    ? Choice
    : ValueOfKind[Rows[Key]['kind']]
}

/** What `build.ts` works out from several options, or puts into another form. */
interface Derived {
  /** The member's folder from `muster init`, if the options come from one. Absolute. */
  readonly folder?: string | undefined
  readonly listenClientUrls: readonly ListenEndpoint[]
  readonly listenPeerUrls: readonly ListenEndpoint[]
  readonly listenMetricsUrls: readonly ListenEndpoint[]
  readonly clientTls: TlsConfig
  readonly peerTls: TlsConfig
}

/** These are read through `clientTls` and `peerTls`. */
type TlsKey = keyof typeof CLIENT_TLS_ROWS | keyof typeof PEER_TLS_ROWS

/** Deep-frozen. `initialCluster` matters only while there is no data: check it then with `checkBootstrap`. */
export type Config = Omit<OptionValues, keyof Derived | TlsKey> & Derived
