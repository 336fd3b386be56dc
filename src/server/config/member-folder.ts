/**
 * The files in a member's folder other than its config file. `muster init` writes one such folder for each member, with its options and
 * certificates. A restore and the member use these files too.
 */
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile, undefinedIfMissing } from '../../platform/replace-file.ts'
import { decodeText, readBytesAsync } from '../../platform/text-file.ts'
import type { Config } from './config.ts'

export const FolderFile = {
  /** The CAs that clients trust. The member checks its own certificate against them. */
  ca: 'ca.pem',
  peerRules: 'peers.json',
  rootToken: 'root-token.json',
  /**
   * Marks that the cluster has been bootstrapped. It is written on the member's machine and holds the cluster token, so it does not apply
   * to another cluster.
   */
  bootstrapMarker: 'founded',
} as const

/** Restrictions on which certificates from the peer CA are accepted on the peer port. */
export interface PeerRules {
  /** Keyed by the name of a removed member. Its certificates whose validity begins at or before this time (ISO 8601) are revoked. */
  readonly revoked: Readonly<Record<string, string>>
  /** The only accepted issuers, in PEM. Needed when the CA is an intermediate, whose root also signs for other uses. */
  readonly issuers?: readonly string[] | undefined
}

/** The token in the administrator's connection file. */
export interface RootToken {
  readonly hash: string
  /** When the token was found in that file. 0 if unknown. */
  readonly sinceMs: number
}

/** @throws RangeError */
export async function readRootToken({ folder, initialRootTokenHash }: Config): Promise<RootToken> {
  const path = join(folder ?? '', FolderFile.rootToken)
  const bytes = folder === undefined ? undefined : await readBytesAsync(path).catch(undefinedIfMissing)
  if (bytes === undefined) return { hash: initialRootTokenHash, sinceMs: 0 }
  try {
    const { hash, sinceMs } = JSON.parse(decodeText(bytes)) as RootToken
    if (/^[0-9a-f]{64}$/.test(hash) && Number.isSafeInteger(sinceMs)) return { hash, sinceMs }
  } catch {
    // Reported below.
  }
  throw new RangeError(`${path} is damaged: run muster init, and copy the folder again`)
}

/** Whether this folder's cluster has been bootstrapped before. */
export async function isBootstrapped({ folder, initialClusterToken }: Config): Promise<boolean> {
  if (folder === undefined) return false
  const bytes = await readBytesAsync(join(folder, FolderFile.bootstrapMarker)).catch(undefinedIfMissing)
  return bytes?.toString().trim() === initialClusterToken
}

/** Returns false if the marker cannot be written, as on a read-only mount. */
export async function markBootstrapped(config: Config): Promise<boolean> {
  const { folder, initialClusterToken } = config
  if (folder === undefined) return false
  try {
    if (await isBootstrapped(config)) return true
    // Give the file the folder's owner, since root may run a restore on behalf of the member's user.
    const { uid, gid } = await stat(folder)
    await replaceFile(join(folder, FolderFile.bootstrapMarker), `${initialClusterToken}\n`, {
      isInternal: true,
      permissions: { mode: 0o644, uid, gid },
    })
    return true
  } catch {
    return false
  }
}
