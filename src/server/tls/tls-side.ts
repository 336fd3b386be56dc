/**
 * TLS for one side of a member, either its client or its peer connections. It creates the servers for listening, and the options for
 * dialling.
 */

import type { RequestListener } from 'node:http'
import type { Server, ServerOptions } from 'node:https'
import { type ConnectionOptions, checkServerIdentity, createSecureContext } from 'node:tls'
import type { Log } from '../../platform/logger.ts'
import { systemCas } from '../../platform/tls-trust.ts'
import type { TlsConfig } from '../config/config.ts'
import { certificateRejectionReason } from './allowed-names.ts'
import { CertificateFiles } from './certificate-files.ts'
import type { PinnedFiles } from './certificates.ts'
import { type Expiry, expiryOf, isAmong } from './chain.ts'
import { handshakeFailureReason, verifyErrorReason } from './handshake-errors.ts'
import type { OverloadSignals } from './handshake-queue.ts'
import { SecureServer } from './secure-server.ts'
import { checkSettings, isConfigured, TLS_LIMITS, type TlsLimits, type TlsRole, usesSelfSigned } from './settings.ts'

export interface TlsSideOptions {
  readonly role: TlsRole
  readonly settings: TlsConfig
  readonly log: Log
  /** The directory for a self-signed pair. It is created when needed. */
  readonly selfSignedFolder: string
  /** The hosts of the listen URLs, which a self-signed certificate covers. */
  readonly hosts: readonly string[]
  /** Hosts of the https URLs that the member advertises. */
  readonly advertisedHosts?: readonly string[]
  readonly pinnedFiles?: PinnedFiles | undefined
  readonly limits?: Partial<TlsLimits>
  /** Wall clock, milliseconds. */
  readonly nowMs?: () => number
}

/** The TLS options for `tls.connect`. */
export type SecureConnectOptions = Pick<
  ConnectionOptions,
  'secureContext' | 'rejectUnauthorized' | 'checkServerIdentity'
>

/** TLS for client or peer connections. The certificates are reloaded when their files change. */
export class TlsSide {
  readonly #options: TlsSideOptions
  readonly #settings: TlsConfig
  readonly #limits: TlsLimits
  readonly #files: CertificateFiles
  #connectOptions: SecureConnectOptions | undefined

  private constructor(options: TlsSideOptions, settings: TlsConfig, files: CertificateFiles) {
    this.#options = options
    this.#settings = settings
    this.#limits = { ...TLS_LIMITS, ...options.limits }
    this.#files = files
    files.onChange(() => {
      this.#connectOptions = undefined
    })
  }

  /**
   * Reads the files of this side, or generates a self-signed pair. Returns undefined if no TLS is configured.
   *
   * @throws TlsError with one sentence for the user, naming the file and the reason.
   */
  static async open(options: TlsSideOptions): Promise<TlsSide | undefined> {
    const { role, settings: configured, log, selfSignedFolder, hosts, advertisedHosts, pinnedFiles } = options
    const nowMs = options.nowMs ?? Date.now
    checkSettings(role, configured)
    if (!isConfigured(configured)) return undefined
    if (!usesSelfSigned(configured)) {
      return new TlsSide(
        options,
        configured,
        await CertificateFiles.open({ role, settings: configured, log, nowMs, advertisedHosts, pinnedFiles }),
      )
    }
    // Imported lazily, since its ASN.1 library accounts for half of the load time of the TLS code.
    const { ensureSelfSignedPair } = await import('./self-signed.ts')
    const settings = { ...configured, ...(await ensureSelfSignedPair(selfSignedFolder, hosts, nowMs())) }
    const renew = async (): Promise<void> => {
      if ((files.material.leaf?.validToDate.getTime() ?? 0) <= nowMs())
        await ensureSelfSignedPair(selfSignedFolder, hosts, nowMs())
    }
    const files = await CertificateFiles.open({ role, settings, log, nowMs, renew })
    return new TlsSide(options, settings, files)
  }

  /** Undefined without a certificate, and for a self-signed one, which is renewed automatically. */
  get expiry(): Expiry | undefined {
    return usesSelfSigned(this.#options.settings) ? undefined : expiryOf(this.#files.material.chain)
  }

  hasCertificateFor(name: string): boolean {
    // The name comes from a request, and `checkHost` throws on some characters.
    return /^\w[\w.-]*$/.test(name) && this.#files.material.leaf?.checkHost(name) !== undefined
  }

  get problem(): string | undefined {
    return this.#files.problem
  }

  /**
   * The CAs loaded from the member's folder, which `muster init` wrote. `muster init --replace-ca` takes its next step only when all
   * members have loaded the files of the previous one.
   */
  get memberFolderCas(): readonly { readonly sha256: string; readonly isInUse: boolean }[] {
    const { trustAnchors, chain } = this.#files.material
    if (this.#settings.folder === undefined) return []
    return trustAnchors.map((ca) => ({ sha256: ca.fingerprint256, isInUse: isAmong(ca, chain) }))
  }

  /**
   * Creates the server for an https URL, with the options of `node:http`. It picks up changed certificates.
   * @param alsoPlain An http URL has the same address.
   */
  readonly createServer = (
    http: ServerOptions,
    listener: RequestListener,
    alsoPlain = false,
    overload?: OverloadSignals,
  ): Server => {
    const { role, log } = this.#options
    const options = { role, settings: this.#settings, files: this.#files, log, limits: this.#limits, http, alsoPlain }
    return new SecureServer({ ...options, overload }, listener)
  }

  /**
   * Returns the options of `tls.connect` for the next connection, with the current certificates. Ours is presented, and the remote one is
   * verified, except with auto TLS, whose self-signed certificates cannot be.
   */
  connectOptions(): SecureConnectOptions {
    this.#connectOptions ??= this.#makeConnectOptions()
    return this.#connectOptions
  }

  /** Why a connection made with `connectOptions` failed, when TLS is the reason. */
  describeTlsError(error: Error): string | undefined {
    return handshakeFailureReason(error)
  }

  /** Checks the files now, without waiting for the next poll. */
  checkNow(): Promise<void> {
    return this.#files.checkNow()
  }

  /** Stops polling the files. Servers keep running. */
  close(): void {
    this.#files.close()
  }

  #makeConnectOptions(): SecureConnectOptions {
    const { context, options, revocations, peerCheck } = this.#files.material
    // The client side's context omits the long list of system CAs, so add it for dialling.
    const secureContext = options.ca === undefined ? createSecureContext({ ...options, ca: [...systemCas()] }) : context
    if (usesSelfSigned(this.#options.settings)) return { secureContext, rejectUnauthorized: false }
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
        notAllowedError(certificateRejectionReason(settings, certificate, peerCheck)) ??
        revocationError(revocations?.check(certificate, Date.now())),
    }
  }
}

function revocationError(code: string | undefined): Error | undefined {
  return code === undefined ? undefined : Object.assign(new Error(verifyErrorReason(code)), { code })
}

function notAllowedError(reason: string | undefined): Error | undefined {
  return reason === undefined ? undefined : Object.assign(new Error(reason), { code: 'CERT_NOT_ALLOWED' })
}
