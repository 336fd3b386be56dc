/**
 * Generates self-signed certificates for `--auto-tls` and `--peer-auto-tls`.
 *
 * As in etcd, they use ECDSA P-521 and O=etcd, are valid for 365 days, and cover the hosts of the listen URLs. The files are `cert.pem`
 * (0644) and `key.pem` (0600), and are reused if they exist.
 */

import { X509Certificate } from 'node:crypto'
import { access, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../../platform/replace-file.ts'
import { readBytesAsync } from '../../platform/text-file.ts'
import { issueCertificate } from './issue.ts'

const DAY_MS = 86_400_000
const VALID_DAYS = 365
const LOOPBACK = /^(127\..*|::1)$/

export interface PairFiles {
  readonly certFile: string
  readonly keyFile: string
}

/**
 * Returns the pair in `folder`, which is created with mode 0700 if necessary. A new pair is generated unless a complete, unexpired one
 * exists.
 *
 * @param hosts the addresses and names that the certificate covers
 * @param nowMs wall clock
 */
export async function ensureSelfSignedPair(
  folder: string,
  hosts: readonly string[],
  nowMs: number,
): Promise<PairFiles> {
  const files: PairFiles = { certFile: join(folder, 'cert.pem'), keyFile: join(folder, 'key.pem') }
  if (await isUsable(files, nowMs)) return files
  await mkdir(folder, { recursive: true, mode: 0o700 })
  const { cert, key } = await issueCertificate({
    curve: 'P-521',
    subject: ['organization', 'etcd'],
    notBeforeMs: nowMs,
    notAfterMs: nowMs + VALID_DAYS * DAY_MS,
    leaf: { purposes: ['server', 'client'], hosts: withLocalhost(hosts) },
  })
  // Write the key first. A certificate without its key would be mistaken for a damaged pair.
  await replaceFile(files.keyFile, key, { isInternal: true })
  await replaceFile(files.certFile, cert, { mode: 0o644 })
  return files
}

/** Damaged files count as usable, so that they are not overwritten and the operator gets the error when they are loaded. */
async function isUsable({ certFile, keyFile }: PairFiles, nowMs: number): Promise<boolean> {
  try {
    await access(keyFile)
    return new X509Certificate(await readBytesAsync(certFile)).validToDate.getTime() > nowMs
  } catch (error) {
    return !(error instanceof Error && 'code' in error && error.code === 'ENOENT')
  }
}

/** Adds `localhost` for a loopback address, since the listen URLs no longer contain that name. */
function withLocalhost(hosts: readonly string[]): readonly string[] {
  return [...new Set([...hosts, ...(hosts.some((host) => LOOPBACK.test(host)) ? ['localhost'] : [])])]
}
