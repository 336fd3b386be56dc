/**
 * TLS of one side of a member: what its listeners and diallers are given.
 *
 * Owns: putting the parts of this folder together, and the certificates of our own. Leaves to others: where to listen and
 * whom to dial.
 */

import type { RequestListener } from 'node:http'
import type { Server, ServerOptions } from 'node:https'
import { type ConnectionOptions, checkServerIdentity, createSecureContext } from 'node:tls'
import type { Log } from '../../platform/logger.ts'
import { systemCas } from '../../platform/tls-trust.ts'
import type { TlsConfig } from '../config/config.ts'
import { whyNotAllowed } from './allowed.ts'
import { CertificateFiles } from './certificate-files.ts'
import { type Expiry, expiryOf, isAmong } from './chain.ts'
import { reasonOf, verdictReason } from './handshake-errors.ts'
import type { ClientLoad } from './handshake-line.ts'
import { SecureServer } from './secure-server.ts'
import {
  checkSettings,
  isConfigured,
  TLS_LIMITS,
  type TlsLimits,
  type TlsRole,
  usesOwnCertificate,
} from './settings.ts'

export interface TlsSideOptions {
  readonly role: TlsRole
  readonly settings: TlsConfig
  readonly log: Log
  /** Where a pair of our own making is kept; made when it is needed. */
  readonly ownFolder: string
  /** Hosts of the listen URLs: those for which a pair of our own is good. */
  readonly hosts: readonly string[]
  /** Hosts of the https URLs that the member advertises. */
  readonly advertised?: readonly string[]
  readonly limits?: Partial<TlsLimits>
  /** Wall clock, milliseconds. */
  readonly nowMs?: () => number
}

/** What `tls.connect` is told beyond where to connect. */
export type SecureConnectOptions = Pick<
  ConnectionOptions,
  'secureContext' | 'rejectUnauthorized' | 'checkServerIdentity'
>

/** One side of a member; its certificates are read again when their files change. */
export class TlsSide {
  readonly #options: TlsSideOptions
  readonly #settings: TlsConfig
  readonly #limits: TlsLimits
  readonly #files: CertificateFiles
  #connect: SecureConnectOptions | undefined

  private constructor(options: TlsSideOptions, settings: TlsConfig, files: CertificateFiles) {
    this.#options = options
    this.#settings = settings
    this.#limits = { ...TLS_LIMITS, ...options.limits }
    this.#files = files
    files.onChange(() => {
      this.#connect = undefined
    })
  }

  /**
   * Reads the files of this side, or makes its own; undefined when no TLS is configured.
   *
   * @throws TlsError with one sentence for the user, naming the file and the reason.
   */
  static async open(options: TlsSideOptions): Promise<TlsSide | undefined> {
    const { role, settings: given, log, ownFolder, hosts, advertised } = options
    const nowMs = options.nowMs ?? Date.now
    checkSettings(role, given)
    if (!isConfigured(given)) return undefined
    if (!usesOwnCertificate(given)) {
      return new TlsSide(options, given, await CertificateFiles.open({ role, settings: given, log, nowMs, advertised }))
    }
    // Half of what this folder costs to load is the library behind it.
    const { ownPair } = await import('./self-signed.ts')
    const settings = { ...given, ...(await ownPair(ownFolder, hosts, nowMs())) }
    const renew = async (): Promise<void> => {
      if ((files.material.leaf?.validToDate.getTime() ?? 0) <= nowMs()) await ownPair(ownFolder, hosts, nowMs())
    }
    const files = await CertificateFiles.open({ role, settings, log, nowMs, renew })
    return new TlsSide(options, settings, files)
  }

  /** Undefined without a certificate, and for one that is renewed by itself. */
  get expiry(): Expiry | undefined {
    return usesOwnCertificate(this.#options.settings) ? undefined : expiryOf(this.#files.material.chain)
  }

  hasCertificateFor(name: string): boolean {
    // The name comes from a request, and `checkHost` throws on some characters.
    return /^\w[\w.-]*$/.test(name) && this.#files.material.leaf?.checkHost(name) !== undefined
  }

  get trouble(): string | undefined {
    return this.#files.trouble
  }

  /** `muster init --replace-ca` takes its next step only when all members have loaded the last one. */
  get folderCas(): readonly { readonly sha256: string; readonly isInUse: boolean }[] {
    const { anchors, chain } = this.#files.material
    if (this.#settings.folder === undefined) return []
    return anchors.map((ca) => ({ sha256: ca.fingerprint256, isInUse: isAmong(ca, chain) }))
  }

  /**
   * Makes the server behind an https URL; it is told what `node:http` would be told. Certificates change under it.
   * @param alsoPlain An http URL has the same address.
   */
  readonly createServer = (
    http: ServerOptions,
    listener: RequestListener,
    alsoPlain = false,
    load?: ClientLoad,
  ): Server => {
    const { role, log } = this.#options
    const options = { role, settings: this.#settings, files: this.#files, log, limits: this.#limits, http, alsoPlain }
    return new SecureServer({ ...options, load }, listener)
  }

  /**
   * Options of `tls.connect` for the next connection, with the certificates of this moment: our own is shown, and the other
   * side's is checked. Certificates that members make themselves cannot be checked.
   */
  connectOptions(): SecureConnectOptions {
    this.#connect ??= this.#makeConnectOptions()
    return this.#connect
  }

  /** Why a connection made with `connectOptions` failed, when TLS is the reason. */
  explain(error: Error): string | undefined {
    return reasonOf(error)
  }

  /** Looks at the files now, and not only within the second. */
  look(): Promise<void> {
    return this.#files.look()
  }

  /** Stops looking at the files. Servers live on. */
  close(): void {
    this.#files.close()
  }

  #makeConnectOptions(): SecureConnectOptions {
    const { context, options, revocations, peerCheck } = this.#files.material
    // Towards clients nobody needs the long list, so it is not in there.
    const secureContext = options.ca === undefined ? createSecureContext({ ...options, ca: [...systemCas()] }) : context
    if (usesOwnCertificate(this.#options.settings)) return { secureContext, rejectUnauthorized: false }
    const settings = this.#settings
    if (
      settings.allowedCn === '' &&
      settings.allowedHostname === '' &&
      revocations === undefined &&
      peerCheck === undefined
    ) {
      return { secureContext }
    }
    return {
      secureContext,
      checkServerIdentity: (host, certificate) =>
        checkServerIdentity(host, certificate) ??
        notAllowed(whyNotAllowed(settings, certificate, peerCheck)) ??
        notHolding(revocations?.verdict(certificate, Date.now())),
    }
  }
}

function notHolding(code: string | undefined): Error | undefined {
  return code === undefined ? undefined : Object.assign(new Error(verdictReason(code)), { code })
}

function notAllowed(reason: string | undefined): Error | undefined {
  return reason === undefined ? undefined : Object.assign(new Error(reason), { code: 'CERT_NOT_ALLOWED' })
}
