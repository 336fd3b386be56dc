/** Checks that a removed member rejoins only when an operator adds it again. */
import type { StoredMemberList } from '../../../src/store/tree/members.ts'
import { wrong } from '../failure.ts'

/** @param isAt whether peer URLs are those of the machine whose member `id` was. */
export function checkStaysRemoved(
  members: StoredMemberList,
  id: string,
  isAt: (urls: readonly string[]) => boolean,
): void {
  const returned = members.isRemoved(id) ? members.list().find(({ peerURLs }) => isAt(peerURLs)) : undefined
  if (returned !== undefined) throw wrong(`member ${id} was removed, and is back as ${returned.id}`)
}
