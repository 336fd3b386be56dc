/**
 * The file `proxy/cluster` in the data directory, in which a proxy saves the members' peer URLs. The format is etcd's, with the cluster's
 * identity added.
 *
 * The file is replaced atomically. Its directory marks the data directory as a proxy's.
 */

import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { replaceFile } from '../../platform/replace-file.ts'
import { readBytesAsync } from '../../platform/text-file.ts'

/** A larger file is not read. */
const FILE_BYTES_MAX = 1024 * 1024

/** The path of the file in a data directory. */
export function clusterFile(dataDir: string): string {
  return join(dataDir, 'proxy', 'cluster')
}

/** Whether a proxy has used this data directory, even if it did not finish writing its file. */
export function isProxyDirectory(dataDir: string): boolean {
  return existsSync(join(dataDir, 'proxy'))
}

export interface SavedCluster {
  readonly peerUrls: readonly string[]
  /** Missing until a member has responded, and in a file that etcd wrote. */
  readonly identity?: ClusterIdentity | undefined
}

/** Returns undefined if the file is missing or unreadable. */
export async function readClusterFile(dataDir: string): Promise<SavedCluster | undefined> {
  try {
    const text = String(await readBytesAsync(clusterFile(dataDir), FILE_BYTES_MAX))
    const { PeerURLs: urls, Identity: identity } = JSON.parse(text) as {
      PeerURLs?: unknown
      Identity?: ClusterIdentity
    }
    if (!Array.isArray(urls) || urls.length === 0) return undefined
    const peerUrls = urls.map(String).filter((url) => URL.canParse(url))
    return { peerUrls, identity: typeof identity?.clusterId === 'string' ? identity : undefined }
  } catch {
    // The file is missing, or was truncated by a full disk. The options then provide the URLs, as on the first start.
    return undefined
  }
}

/** Rejects if the file cannot be written. */
export async function writeClusterFile(dataDir: string, { peerUrls, identity }: SavedCluster): Promise<void> {
  const path = clusterFile(dataDir)
  await mkdir(dirname(path), { recursive: true, mode: 0o700 })
  await replaceFile(path, JSON.stringify({ PeerURLs: peerUrls, Identity: identity }), { isInternal: true })
}
