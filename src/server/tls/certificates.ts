/**
 * Reads and parses certificate, key, CA and CRL files, and checks that they fit together. Each error names the file and the problem.
 */

import { constants, createHash, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls'
import { FolderFile } from '../../member-folder/files.ts'
import { messageOf } from '../../platform/coded-error.ts'
import { decodeText, readBytesAsync } from '../../platform/text-file.ts'
import { systemCas } from '../../platform/tls-trust.ts'
import type { TlsConfig } from '../config/config.ts'
import { chainOf } from './chain.ts'
import { opensslCiphers } from './ciphers.ts'
import { type PeerCheck, peerCheckOf } from './peer-rules.ts'
import { Revocations } from './revocation.ts'
import { flagOf, TLS_LIMITS, TlsError, type TlsRole } from './settings.ts'

/** Matches a certificate, even if it is truncated. */
const PEM_CERTIFICATE = /-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]*(?<end>-----END (?:TRUSTED )?CERTIFICATE-----)?/g
const PEM_CRL = /-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/g
/** The tag of an ASN.1 sequence, with which a DER file begins. */
const DER_SEQUENCE = 0x30

/** One TLS file. */
export interface TlsFile {
  /** The flag that named it. */
  readonly flag: string
  readonly path: string
}

/** Files whose contents are taken from memory instead of the disk: those that a member has accepted from its folder. */
export interface PinnedFiles {
  /** Undefined if the file is to be read from the disk. Without `text`, it counts as missing. */
  pinned(path: string): { readonly text: string | undefined } | undefined
  onChange(listener: () => Promise<unknown>): void
}

/** All TLS material for client or peer connections, read at one time. */
export interface TlsMaterial {
  /** The options for `tls.createSecureContext` and `Server.setSecureContext`. */
  readonly options: SecureContextOptions
  /** Made from `options`, for dialling. */
  readonly context: SecureContext
  /** The first certificate of the file. Undefined if there is none, as when TLS is used only for outgoing connections. */
  readonly leaf: X509Certificate | undefined
  /** From `leaf` towards its root, as far as the files go. */
  readonly chain: readonly X509Certificate[]
  /** The CAs against which other parties verify `leaf`. Empty if they are not known here. */
  readonly trustAnchors: readonly X509Certificate[]
  /** Checks the other party's certificate, and returns the reason if it is rejected. */
  readonly peerCheck: PeerCheck | undefined
  /** A hash of the contents of all files. */
  readonly fingerprint: string
  /** The CRLs, if muster has to check them instead of OpenSSL. */
  readonly revocations: Revocations | undefined
  /** Messages about problems in files that are still usable. */
  readonly warnings: readonly string[]
}

/** The configured files for client or peer connections. */
export function filesOf(role: TlsRole, settings: TlsConfig): readonly TlsFile[] {
  const files: TlsFile[] = [
    { flag: flagOf(role, 'cert-file'), path: settings.certFile },
    { flag: flagOf(role, 'key-file'), path: settings.keyFile },
    { flag: flagOf(role, 'trusted-ca-file'), path: settings.trustedCaFile },
    { flag: flagOf(role, 'crl-file'), path: settings.crlFile },
    folderFileOf(role, settings),
  ]
  return files.filter(({ path }) => path !== '')
}

/**
 * The additional file in a member's folder from `muster init`: `ca.pem` for clients, `peers.json` for peers. Folders from the oldest
 * releases lack it.
 */
function folderFileOf(role: TlsRole, { folder }: TlsConfig): TlsFile {
  const name = role === 'client' ? FolderFile.ca : FolderFile.peerRules
  return { flag: '--config-file', path: folder === undefined ? '' : join(folder, name) }
}

/**
 * Returns a stamp that changes when the files do: the device, inode, size and times of each. It follows symlinks, so that a swapped link to
 * a directory is detected. Never throws. A missing file gives its error code as the stamp.
 */
export async function stampOf(files: readonly TlsFile[], pinnedFiles?: PinnedFiles): Promise<string> {
  const stamps = await Promise.all(
    files.map(async ({ path }) => {
      const pinned = pinnedFiles?.pinned(path)
      if (pinned !== undefined) return pinned.text
      try {
        const { dev, ino, size, mtimeNs, ctimeNs } = await stat(path, { bigint: true })
        return `${dev}.${ino}.${size}.${mtimeNs}.${ctimeNs}`
      } catch (error) {
        return codeOf(error)
      }
    }),
  )
  return stamps.join(' ')
}

/**
 * Reads the files for client or peer connections.
 *
 * @throws TlsError MUSTER_TLS_FILE: a file cannot be read or has the wrong contents, or certificate and key do not match.
 * MUSTER_TLS_SETTINGS: a cipher suite is unknown.
 */
export async function readMaterial(
  role: TlsRole,
  settings: TlsConfig,
  pinnedFiles?: PinnedFiles,
): Promise<TlsMaterial> {
  const [certFile, keyFile, caFile, crlFile] = (['cert-file', 'key-file', 'trusted-ca-file', 'crl-file'] as const).map(
    (setting, at): TlsFile => ({ flag: flagOf(role, setting), path: pathsOf(settings)[at] as string }),
  ) as [TlsFile, TlsFile, TlsFile, TlsFile]
  // Read sequentially, so that the same file is reported every time if several are invalid.
  const cert = await readBytes(certFile, pinnedFiles)
  const key = await readBytes(keyFile, pinnedFiles)
  const ca = await readBytes(caFile, pinnedFiles)
  const crl = await readBytes(crlFile, pinnedFiles)
  const folderFile = folderFileOf(role, settings)
  const pinned = pinnedFiles?.pinned(folderFile.path)
  const hasFolderFile = pinned === undefined ? existsSync(folderFile.path) : pinned.text !== undefined
  const folderBytes = hasFolderFile ? await readBytes(folderFile, pinnedFiles) : undefined
  const presented = cert === undefined ? NO_CERTIFICATES : certificatesIn(certFile, cert)
  const trusted = ca === undefined ? NO_CERTIFICATES : certificatesIn(caFile, ca)
  const privateKey = key === undefined ? undefined : privateKeyIn(keyFile, key)
  const chain = orderChain(presented.certificates, privateKey)
  const leaf = chain[0]
  if (leaf !== undefined && privateKey !== undefined && !leaf.checkPrivateKey(privateKey)) {
    if (presented.warnings.length > 0) throw fileError(certFile, TRUNCATED)
    throw fileError(keyFile, `is not the key of the certificate in ${certFile.path}`)
  }
  const ciphers = opensslCiphers(settings.cipherSuites)
  const crls = crl === undefined ? [] : crlsIn(crlFile, crl)
  const optionsWithCrls: SecureContextOptions = {
    minVersion: 'TLSv1.2',
    // As in Go: the identity of a connection's peer cannot change after the handshake.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    ...(leaf === undefined ? {} : { cert: chain.join('\n') }),
    ...(privateKey === undefined ? {} : { key: privateKey.export({ type: 'pkcs8', format: 'pem' }) }),
    ...(ca === undefined ? systemRoots(role, settings) : { ca: trusted.certificates.map(String) }),
    ...(crl === undefined ? {} : { crl: [...crls] }),
    ...(ciphers === undefined ? {} : { ciphers }),
  }
  const contextWithCrls = makeContext(crlFile, certFile, optionsWithCrls)
  const revocations = crl === undefined ? undefined : fallbackRevocations(crls, trusted.certificates)
  const options = revocations === undefined ? optionsWithCrls : withoutCrls(optionsWithCrls)
  const context = revocations === undefined ? contextWithCrls : createSecureContext(options)
  const hash = createHash('sha256')
  for (const bytes of [cert, key, ca, crl, folderBytes]) hash.update(`${bytes?.length}:`).update(bytes ?? '')
  const warnings = [...presented.warnings, ...trusted.warnings]
  const trustAnchors =
    (role === 'peer' ? trusted : folderBytes && certificatesIn(folderFile, folderBytes))?.certificates ?? []
  return {
    options,
    context,
    leaf,
    trustAnchors,
    fingerprint: hash.digest('base64'),
    revocations,
    warnings,
    chain: leaf === undefined ? [] : chainOf(leaf, [...trustAnchors, ...trusted.certificates, ...chain]),
    peerCheck: role === 'peer' ? folderBytes && peerCheckIn(folderFile, folderBytes) : undefined,
  }
}

function peerCheckIn(file: TlsFile, bytes: Buffer): PeerCheck {
  try {
    return peerCheckOf(JSON.parse(decodeText(bytes)))
  } catch (error) {
    throw fileError(file, 'is damaged: run muster init, and copy it again', error)
  }
}

/** @throws TlsError */
export function parseCertificates(file: TlsFile, bytes: Buffer): readonly X509Certificate[] {
  const { certificates, warnings } = certificatesIn(file, bytes)
  if (warnings.length > 0) throw fileError(file, TRUNCATED)
  return certificates
}

function pathsOf({ certFile, keyFile, trustedCaFile, crlFile }: TlsConfig): readonly string[] {
  return [certFile, keyFile, trustedCaFile, crlFile]
}

/** The CAs to trust if no file is given: Node.js's bundled list and, as for Go programs, the system's. */
function systemRoots(role: TlsRole, settings: TlsConfig): SecureContextOptions {
  if (role === 'client' && !settings.clientCertAuth) return {}
  return { ca: [...systemCas()] }
}

async function readBytes(file: TlsFile, pinnedFiles: PinnedFiles | undefined): Promise<Buffer | undefined> {
  if (file.path === '') return undefined
  const pinned = pinnedFiles?.pinned(file.path)
  if (pinned?.text !== undefined) return Buffer.from(pinned.text)
  if (pinned !== undefined) throw fileError(file, 'does not exist')
  try {
    const stats = await stat(file.path)
    if (!stats.isFile()) throw fileError(file, 'is not a regular file')
    if (stats.size > TLS_LIMITS.fileBytesMax)
      throw fileError(file, `is larger than ${TLS_LIMITS.fileBytesMax} bytes; is it the right file?`)
    return await readBytesAsync(file.path, TLS_LIMITS.fileBytesMax)
  } catch (error) {
    if (error instanceof TlsError) throw error
    const reasons: Readonly<Record<string, string>> = {
      ENOENT: 'does not exist',
      EACCES: 'may not be read by this user',
      ENOTDIR: 'does not exist',
    }
    throw fileError(file, reasons[codeOf(error)] ?? `cannot be read (${codeOf(error)})`, error)
  }
}

interface Certificates {
  readonly certificates: readonly X509Certificate[]
  readonly warnings: readonly string[]
}

const TRUNCATED = 'holds a truncated certificate'
const NO_CERTIFICATES: Certificates = { certificates: [], warnings: [] }

/** As in Go, a truncated certificate is skipped and the others are used. Unlike Go, this also returns a warning. */
function certificatesIn(file: TlsFile, bytes: Buffer): Certificates {
  const blocks = [...textOf(file, bytes).matchAll(PEM_CERTIFICATE)]
  const certificates: X509Certificate[] = []
  const warnings: string[] = []
  for (const [at, { 0: block, groups }] of blocks.entries()) {
    if (groups?.['end'] === undefined) {
      warnings.push(`${file.path} (${file.flag}) ${TRUNCATED} (number ${at + 1}): it does not count`)
      continue
    }
    try {
      certificates.push(new X509Certificate(block))
    } catch (error) {
      throw fileError(file, `holds a certificate that is damaged (number ${at + 1})`, error)
    }
  }
  if (certificates.length > 0) return { certificates, warnings }
  throw fileError(file, warnings.length > 0 ? TRUNCATED : noPemMessage(bytes, 'certificate', 'x509'))
}

/** Puts the certificate that matches the key first, followed by its issuers in order, since the file may begin with the CA. */
function orderChain(certificates: readonly X509Certificate[], key: KeyObject | undefined): readonly X509Certificate[] {
  const own =
    certificates.find((certificate) => key !== undefined && certificate.checkPrivateKey(key)) ?? certificates[0]
  return own === undefined ? [] : [...new Set([...chainOf(own, certificates), ...certificates])]
}

/** @throws TlsError */
export function privateKeyIn(file: TlsFile, bytes: Buffer): KeyObject {
  const text = textOf(file, bytes)
  if (text.includes('-----BEGIN OPENSSH PRIVATE KEY-----')) {
    throw fileError(file, "is in OpenSSH's format: convert it to PEM with ssh-keygen -p -m PEM")
  }
  const [pem] = /-----BEGIN (?:[A-Z0-9]+ )*PRIVATE KEY-----[\s\S]*/.exec(text) ?? []
  if (pem === undefined) throw fileError(file, noPemMessage(bytes, 'private key', 'pkey'))
  if (/-----BEGIN ENCRYPTED PRIVATE KEY-----|^Proc-Type: 4,ENCRYPTED/m.test(text)) {
    throw fileError(file, 'is encrypted, and there is nobody to ask for the passphrase: decrypt it')
  }
  try {
    return createPrivateKey(pem)
  } catch (error) {
    throw fileError(file, 'holds a private key that is damaged', error)
  }
}

/** PEM is ASCII, and the text around it may be in any encoding. Windows may also save the whole file as UTF-16. */
function textOf(file: TlsFile, bytes: Buffer): string {
  if (!/^(\xff\xfe|\xfe\xff)/.test(bytes.toString('latin1', 0, 2))) return bytes.toString('latin1')
  try {
    return decodeText(bytes)
  } catch (error) {
    throw fileError(file, messageOf(error), error)
  }
}

/** @param command the openssl subcommand that converts other formats to PEM. */
function noPemMessage(bytes: Buffer, what: string, command: 'x509' | 'pkey'): string {
  if (bytes.length === 0) return 'is empty'
  const isDer = bytes[0] === DER_SEQUENCE && bytes.length > 1 && bytes.readUInt8(1) >= 0x80
  return `holds no ${what} in PEM${isDer ? `, but looks like DER: convert it with openssl ${command} -inform DER` : ''}`
}

/** Returns the CRLs in PEM. A CRL in DER, as CAs publish them, is converted. */
function crlsIn(file: TlsFile, bytes: Buffer): readonly string[] {
  const blocks = bytes.toString('latin1').match(PEM_CRL)
  if (blocks !== null) return blocks
  if (bytes[0] !== DER_SEQUENCE) throw fileError(file, 'holds no revocation list in PEM or DER')
  return [`-----BEGIN X509 CRL-----\n${bytes.toString('base64').replace(/.{1,64}/g, '$&\n')}-----END X509 CRL-----\n`]
}

/** Returns undefined if OpenSSL can do the checking, because every trusted root has a CRL. */
function fallbackRevocations(crls: readonly string[], trusted: readonly X509Certificate[]): Revocations | undefined {
  const revocations = new Revocations(crls.map((pem) => Buffer.from(pem.replace(/-----[^-]+-----/g, ''), 'base64')))
  const roots = trusted.filter((certificate) => certificate.checkIssued(certificate))
  return roots.length > 0 && roots.every((root) => revocations.hasCrlFrom(root)) ? undefined : revocations
}

/** Also disables session tickets, since a resumed session has no chain to check. */
function withoutCrls({ crl: _, ...options }: SecureContextOptions): SecureContextOptions {
  return { ...options, secureOptions: constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_NO_TICKET }
}

/** Certificates and key have been parsed already, so only a CRL, or a certificate that OpenSSL finds too weak, can fail here. */
function makeContext(crlFile: TlsFile, certFile: TlsFile, options: SecureContextOptions): SecureContext {
  try {
    const { crl: _, ...others } = options
    createSecureContext(others)
  } catch (error) {
    throw fileError(certFile, `cannot be used (${messageOf(error)})`, error)
  }
  try {
    return createSecureContext(options)
  } catch (error) {
    throw fileError(crlFile, `holds a revocation list that is damaged (${messageOf(error)})`, error)
  }
}

function fileError({ flag, path }: TlsFile, reason: string, cause?: unknown): TlsError {
  return new TlsError('MUSTER_TLS_FILE', `${path} (${flag}) ${reason}`, cause)
}

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : String(error)
}
