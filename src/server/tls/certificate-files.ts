/**
 * Reloads the client or peer certificate files when they change, and keeps the old version if the new one is unusable.
 *
 * The files are polled once a second. File system notifications are unreliable for swapped symlinks, network file systems and replaced
 * directories.
 */

import type { Log } from '../../platform/logger.ts'
import type { TlsConfig } from '../config/config.ts'
import { faultsOf } from './certificate-faults.ts'
import { filesOf, type PinnedFiles, readMaterial, stampOf, type TlsFile, type TlsMaterial } from './certificates.ts'
import { requiresCertificate, TLS_LIMITS, type TlsError, type TlsRole } from './settings.ts'

export interface CertificateFilesOptions {
  readonly role: TlsRole
  readonly settings: TlsConfig
  readonly log: Log
  /** The wall clock against which validity is checked. */
  readonly nowMs: () => number
  /** Hosts of the https URLs that the member advertises. */
  readonly advertisedHosts?: readonly string[] | undefined
  readonly pinnedFiles?: PinnedFiles | undefined
  /** Called before each check. Generates a new self-signed pair if the current one has expired. */
  readonly renew?: (current: TlsMaterial) => Promise<void>
}

/** The current certificates for client or peer connections, reloaded when their files change. */
export class CertificateFiles {
  readonly #options: CertificateFilesOptions
  readonly #files: readonly TlsFile[]
  #material: TlsMaterial
  #faults: readonly string[]
  /** The stamp (a string made from each file's `stat`) of the files from which `#material` was read. */
  #stamp: string
  /** The stamp of files that have failed to load once. They may be in the middle of being replaced. */
  #failedStamp: string | undefined
  /** The logged reason why those files cannot be used. */
  #loggedReason = ''
  /** Whether a warning about the current certificate's validity period has been logged. */
  #isValidityLogged = false
  #checking: Promise<void> | undefined
  #timer: NodeJS.Timeout | undefined
  readonly #listeners = new Set<() => void>()

  private constructor(
    options: CertificateFilesOptions,
    files: readonly TlsFile[],
    material: TlsMaterial,
    stamp: string,
  ) {
    this.#options = options
    this.#files = files
    this.#material = material
    this.#faults = this.#faultsOf(material)
    this.#stamp = stamp
    this.#logWarnings()
    this.#logValidity()
  }

  /**
   * Reads the files, and starts polling them.
   *
   * @throws TlsError as `readMaterial`. An expired certificate is still used, with a warning: a member that does not start serves no
   * clients, and not all clients check the date.
   */
  static async open(options: CertificateFilesOptions): Promise<CertificateFiles> {
    const files = filesOf(options.role, options.settings)
    const stamp = await stampOf(files, options.pinnedFiles)
    const material = await readMaterial(options.role, options.settings, options.pinnedFiles)
    const opened = new CertificateFiles(options, files, material, stamp)
    opened.#timer = setInterval(() => void opened.checkNow(), TLS_LIMITS.pollIntervalMs).unref()
    return opened
  }

  get material(): TlsMaterial {
    return this.#material
  }

  /**
   * A problem that the operator must fix before the next start. Certificate faults count only if the member runs from a folder that `muster
   * init` wrote, since other setups may verify certificates in their own way.
   */
  get problem(): string | undefined {
    if (this.#loggedReason !== '') return `the changed certificate files are not used: ${this.#loggedReason}`
    return this.#options.settings.folder === undefined ? undefined : this.#faults[0]
  }

  /** `listener` is called after each change of `material`. Returns a function that unsubscribes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Checks the files now. Never rejects. Unusable files are reported when a second check finds them unchanged. */
  checkNow(): Promise<void> {
    this.#checking ??= this.#check().finally(() => {
      this.#checking = undefined
    })
    return this.#checking
  }

  close(): void {
    clearInterval(this.#timer)
    this.#listeners.clear()
  }

  async #check(): Promise<void> {
    const { role, settings, renew, log, pinnedFiles } = this.#options
    try {
      await renew?.(this.#material)
    } catch (error) {
      log.error({ tls: role, err: error }, 'cannot renew the self-signed certificate')
    }
    this.#logValidity()
    const stamp = await stampOf(this.#files, pinnedFiles)
    if (stamp === this.#stamp) return this.#activate(this.#material, stamp)
    try {
      const material = await readMaterial(role, settings, pinnedFiles)
      // The files changed during the read, so the result may mix two versions.
      if ((await stampOf(this.#files, pinnedFiles)) !== stamp) return
      const regression = this.#regressionIn(material)
      if (regression !== undefined) this.#reject(stamp, regression)
      else this.#activate(material, stamp)
    } catch (error) {
      this.#reject(stamp, (error as TlsError).message)
    }
  }

  /** Returns a fault of the new files that the current ones lack. Such files are not used. */
  #regressionIn(material: TlsMaterial): string | undefined {
    if (material.warnings.length > this.#material.warnings.length) return material.warnings.at(-1)
    if (this.#validityProblem(this.#material) !== undefined) return undefined
    return this.#validityProblem(material) ?? this.#faultsOf(material).find((fault) => !this.#faults.includes(fault))
  }

  #faultsOf(material: TlsMaterial): readonly string[] {
    const { role, settings, advertisedHosts = [] } = this.#options
    const faults = faultsOf(material, advertisedHosts, role === 'peer' && requiresCertificate(settings))
    return faults.map((fault) => `the certificate in ${settings.certFile} ${fault}`)
  }

  #activate(material: TlsMaterial, stamp: string): void {
    this.#stamp = stamp
    this.#failedStamp = undefined
    this.#loggedReason = ''
    if (material.fingerprint === this.#material.fingerprint) return
    this.#material = material
    this.#faults = this.#faultsOf(material)
    this.#isValidityLogged = false
    const { role, log } = this.#options
    const { leaf } = material
    const certificateFields =
      leaf === undefined ? {} : { subject: leaf.subject, validTo: leaf.validToDate.toISOString() }
    const files = this.#files.map(({ path }) => path)
    log.info(
      { tls: role, files, ...certificateFields },
      'certificate files have changed: new connections use the new ones',
    )
    this.#logWarnings()
    this.#logValidity()
    for (const listener of this.#listeners) listener()
  }

  /**
   * Logs a failure once, and only when the same files have failed twice, since certificate and key are usually replaced one after the
   * other. The files are still retried at each check: the certificate may become valid, or a read error may pass, without any change to
   * them.
   */
  #reject(stamp: string, reason: string): void {
    if (this.#failedStamp !== stamp) {
      this.#failedStamp = stamp
      this.#loggedReason = ''
      return
    }
    if (this.#loggedReason === reason) return
    this.#loggedReason = reason
    const { role, log } = this.#options
    log.error({ tls: role, reason }, 'certificate files have changed and cannot be used: those read before stay in use')
  }

  #logWarnings(): void {
    const { role, log } = this.#options
    for (const reason of this.#material.warnings) log.warn({ tls: role, reason }, 'a file of certificates is damaged')
    for (const reason of this.#faults)
      log.warn({ tls: role, reason }, 'others may refuse the certificate that is in use')
  }

  #logValidity(): void {
    if (this.#isValidityLogged) return
    const reason = this.#validityProblem(this.#material)
    if (reason === undefined) return
    this.#isValidityLogged = true
    this.#options.log.warn({ tls: this.#options.role, reason }, 'others will refuse the certificate that is in use')
  }

  /** Returns a message that names the file and the reason, or undefined if the chain is currently valid. */
  #validityProblem({ chain }: TlsMaterial): string | undefined {
    const nowMs = this.#options.nowMs()
    for (const [at, { validFromDate, validToDate }] of chain.entries()) {
      const { path, flag } = this.#files[0] as TlsFile
      const which = `${at === 0 ? '' : 'a CA of '}the certificate in ${path} (${flag})`
      if (validToDate.getTime() <= nowMs) return `${which} has expired at ${validToDate.toISOString()}`
      if (validFromDate.getTime() > nowMs) return `${which} is not valid before ${validFromDate.toISOString()}`
    }
    return undefined
  }
}
