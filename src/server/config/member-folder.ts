/** The files of a member's folder beside its options, as `muster init`, a restore and the member share them. */
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { ifMissing, replaceFile } from '../../platform/replace-file.ts'
import { decodeText, readBytesAsync } from '../../platform/text-file.ts'
import type { Config } from './config.ts'

export const FolderFile = {
  /** The CAs that clients trust. The member checks its own certificate against them. */
  ca: 'ca.pem',
  peerRules: 'peers.json',
  rootToken: 'root-token.json',
  /** Written on the member's machine. It holds the cluster's token, so it does not count for another cluster. */
  founded: 'founded',
} as const

/** Which certificates of the peer CA do not open the peer port. */
export interface PeerRules {
  /** By the name of a removed member: certificates whose validity begins up to this time, ISO 8601. */
  readonly revoked: Readonly<Record<string, string>>
  /** PEM. Where the CA is an intermediate, only these may have signed. Its root signs for others too. */
  readonly issuers?: readonly string[] | undefined
}

/** The token in the administrator's connection file. */
export interface RootToken {
  readonly hash: string
  /** When it was found there; 0: not known. */
  readonly sinceMs: number
}

/** @throws RangeError */
export async function rootTokenOf({ folder, initialRootTokenHash }: Config): Promise<RootToken> {
  const path = join(folder ?? '', FolderFile.rootToken)
  const bytes = folder === undefined ? undefined : await readBytesAsync(path).catch(ifMissing)
  if (bytes === undefined) return { hash: initialRootTokenHash, sinceMs: 0 }
  try {
    const { hash, sinceMs } = JSON.parse(decodeText(bytes)) as RootToken
    if (/^[0-9a-f]{64}$/.test(hash) && Number.isSafeInteger(sinceMs)) return { hash, sinceMs }
  } catch {
    // Told below.
  }
  throw new RangeError(`${path} is damaged: run muster init, and copy the folder again`)
}

/** Whether this folder has belonged to data before. */
export async function isFounded({ folder, initialClusterToken }: Config): Promise<boolean> {
  if (folder === undefined) return false
  const bytes = await readBytesAsync(join(folder, FolderFile.founded)).catch(ifMissing)
  return bytes?.toString().trim() === initialClusterToken
}

/** False: it cannot be noted, as in a read-only mount. */
export async function noteFounded(config: Config): Promise<boolean> {
  const { folder, initialClusterToken } = config
  if (folder === undefined) return false
  try {
    if (await isFounded(config)) return true
    // Root may restore for the member's user.
    const { uid, gid } = await stat(folder)
    await replaceFile(join(folder, FolderFile.founded), `${initialClusterToken}\n`, {
      isInternal: true,
      permissions: { mode: 0o644, uid, gid },
    })
    return true
  } catch {
    return false
  }
}
