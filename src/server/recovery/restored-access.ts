/**
 * Determines who may log in after a restore. It plans the auth records to write, as the member's folder from `muster init` requires them,
 * and the notices for the operator.
 */

import { GUEST } from '../../auth/access.ts'
import { isOpenToGuests, putsToSecureCluster } from '../../auth/enable.ts'
import { AuthRecords } from '../../auth/records.ts'
import { tokenIdOf } from '../../auth/token-text.ts'
import { hasExpired } from '../../auth/tokens.ts'
import type { SnapshotContents } from '../../disk/backup/contents.ts'
import type { RootToken } from '../../member-folder/files.ts'
import type { AuthPut } from '../../store/commands/command.ts'

export interface RestoredAccess {
  /** The auth records to write after the restore. */
  readonly puts: readonly AuthPut[]
  /** The unexpired tokens in the snapshot. Some may have been revoked since it was taken. */
  readonly tokens: readonly { readonly id: string; readonly user: string; readonly note: string | undefined }[]
  /** Messages for the operator. */
  readonly notices: readonly string[]
}

/** @param adminToken The administrator's token. Undefined if the member does not require logins. */
export function planRestoredAccess(
  { store, header }: SnapshotContents,
  adminToken: RootToken | undefined,
): RestoredAccess {
  const records = new AuthRecords(() => store.auth)
  const tokens = records
    .tokens()
    .filter((token) => !hasExpired(token, Date.now()))
    .sort((one, other) => one.createdMs - other.createdMs)
    .map(({ id, user, note }) => ({ id, user, note }))
  if (adminToken === undefined) return { puts: [], tokens, notices: [] }
  const puts = putsToSecureCluster(records, adminToken, Date.parse(header.takenAt))
  const id = tokenIdOf(adminToken.hash)
  const notices: string[] = []
  if (puts.some(({ key }) => key === `tokens/${id}`)) notices.push(`root was given the administrator's token ${id}`)
  else if (records.token(id) === undefined) {
    notices.push(
      `the folder's token ${id} was not added, since root has a newer one in the snapshot. If you lack that, use muster user passwd root --data-dir`,
    )
  }
  const { read, write } = records.role(GUEST)?.permissions.kv ?? {}
  const granted = new Set([...(read ?? []), ...(write ?? [])])
  if (isOpenToGuests(records))
    notices.push('the snapshot was open to guests. Authentication is now enabled, and guests have no rights')
  else if (granted.size > 0) notices.push(`guests keep the rights that they were granted on ${[...granted].join(', ')}`)
  return { puts, tokens, notices }
}
