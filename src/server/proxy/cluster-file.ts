/**
 * The file in which a proxy remembers where the members are: `proxy/cluster` in its data directory. It is etcd's, with the
 * identity of their cluster added.
 *
 * Owns: its form, and writing it so that a crash leaves the old one or the new one. Its folder says that the data directory is
 * a proxy's.
 */

import { existsSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { replaceFile } from '../../platform/replace-file.ts'
import { readBytesAsync } from '../../platform/text-file.ts'

/** Longest file that is read. Bytes. */
const FILE_BYTES_MAX = 1024 * 1024

/** Where the file is in a data directory. */
export function clusterFile(dataDir: string): string {
  return join(dataDir, 'proxy', 'cluster')
}

/** Whether a proxy has kept its file, or the beginnings of it, in this data directory. */
export function isProxyDirectory(dataDir: string): boolean {
  return existsSync(join(dataDir, 'proxy'))
}

export interface SavedCluster {
  readonly peerUrls: readonly string[]
  /** Missing until a member has answered, and in a file that etcd wrote. */
  readonly identity?: ClusterIdentity | undefined
}

/** What was known last; undefined when there is no file, or none that can be read. */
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
    // Missing, or cut short by a full disk: the options say where to begin, as on the first start.
    return undefined
  }
}

/** Rejects when the disk refuses. */
export async function writeClusterFile(dataDir: string, { peerUrls, identity }: SavedCluster): Promise<void> {
  const path = clusterFile(dataDir)
  await mkdir(dirname(path), { recursive: true, mode: 0o700 })
  await replaceFile(path, JSON.stringify({ PeerURLs: peerUrls, Identity: identity }), { isInternal: true })
}
