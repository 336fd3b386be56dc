/**
 * Certificates of our own making, for `--auto-tls` and `--peer-auto-tls`.
 *
 * Owns: what such a certificate says, its two files and their modes. As in etcd: ECDSA P-521, O=etcd,
 * 365 days, the hosts of the listen URLs, `cert.pem` (0644) and `key.pem` (0600), used again when they are there.
 */

import { X509Certificate } from 'node:crypto'
import { access, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../../platform/replace-file.ts'
import { readBytesAsync } from '../../platform/text-file.ts'
import { issue } from './issue.ts'

const DAY_MS = 86_400_000
const VALID_DAYS = 365
const LOOPBACK = /^(127\..*|::1)$/

export interface PairFiles {
  readonly certFile: string
  readonly keyFile: string
}

/**
 * The pair in `folder`, which is made with mode 0700 when it is missing. A pair that is intact and has not expired is left as
 * it is; otherwise a new one takes its place.
 *
 * @param hosts addresses and names for which it shall be good
 * @param nowMs wall clock
 */
export async function ownPair(folder: string, hosts: readonly string[], nowMs: number): Promise<PairFiles> {
  const files: PairFiles = { certFile: join(folder, 'cert.pem'), keyFile: join(folder, 'key.pem') }
  if (await isUsable(files, nowMs)) return files
  await mkdir(folder, { recursive: true, mode: 0o700 })
  const { cert, key } = await issue({
    curve: 'P-521',
    subject: ['organization', 'etcd'],
    fromMs: nowMs,
    toMs: nowMs + VALID_DAYS * DAY_MS,
    leaf: { purposes: ['server', 'client'], hosts: withLocalhost(hosts) },
  })
  // The key first: a certificate without its key would be taken for a pair that somebody has damaged.
  await replaceFile(files.keyFile, key, { isInternal: true })
  await replaceFile(files.certFile, cert, { mode: 0o644 })
  return files
}

/** Damaged files are left to those who read them: what is wrong with them is for the operator to hear. */
async function isUsable({ certFile, keyFile }: PairFiles, nowMs: number): Promise<boolean> {
  try {
    await access(keyFile)
    return new X509Certificate(await readBytesAsync(certFile)).validToDate.getTime() > nowMs
  } catch (error) {
    return !(error instanceof Error && 'code' in error && error.code === 'ENOENT')
  }
}

/** Who listens on the loopback is also reached as `localhost`, which the listen URLs no longer say. */
function withLocalhost(hosts: readonly string[]): readonly string[] {
  return [...new Set([...hosts, ...(hosts.some((host) => LOOPBACK.test(host)) ? ['localhost'] : [])])]
}
