/** Finds out which cluster a member's data directory belongs to. This also works while the member runs. */
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { readIdentityFile } from '../identity-file.ts'

export interface DataDirectoryOwner extends ClusterIdentity {
  /** The client URLs of the member that owns the directory. */
  readonly clientUrls: readonly string[]
}

/** Returns undefined if no member has run there, or `cluster.json` cannot be read. */
export async function ownerOf(dataDir: string): Promise<DataDirectoryOwner | undefined> {
  const record = await readIdentityFile(dataDir)
  if (record === undefined || record === 'unreadable') return undefined
  const { clusterId, founding: incarnation, members, memberId } = record
  return { clusterId, founding: incarnation, clientUrls: members.find(({ id }) => id === memberId)?.clientURLs ?? [] }
}
