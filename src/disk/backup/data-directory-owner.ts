/** Which cluster a member's data directory belongs to. It can be read while the member runs. */
import type { ClusterIdentity } from '../../platform/cluster-identity.ts'
import { readNote } from '../identity-file.ts'

export interface DataDirectoryOwner extends ClusterIdentity {
  /** Of the member whose directory it is. */
  readonly clientUrls: readonly string[]
}

/** Undefined: no member has run there, or its note cannot be read. */
export async function ownerOf(dataDir: string): Promise<DataDirectoryOwner | undefined> {
  const note = await readNote(dataDir)
  if (note === undefined || note === 'unreadable') return undefined
  const { clusterId, founding, members, memberId } = note
  return { clusterId, founding, clientUrls: members.find(({ id }) => id === memberId)?.clientURLs ?? [] }
}
