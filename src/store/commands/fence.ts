/**
 * Fences a write against changes of users, roles and tokens.
 *
 * The member that authorizes a write may be behind. So the write names the records that its authorization was based on, and is applied only
 * if none of them has changed. This is the validation of a read set, as in optimistic concurrency control. The store interprets no record.
 */
import type { ByteReader, ByteWriter } from '../bytes.ts'
import type { AuthKey, AuthTable } from '../tree/auth-table.ts'
import type { Command, Fence } from './command.ts'
import { usesFence } from './command-table.ts'
import { FeatureLevel } from './feature-level.ts'

/** The fence of a write that no client requested, such as a member's own housekeeping. It always passes. */
export const UNCONDITIONAL_FENCE: Fence = { authIndex: Number.POSITIVE_INFINITY, keysJson: '[]' }

interface FencedState {
  readonly level: number
  readonly auth: Pick<AuthTable, 'enabled' | 'index' | 'modifiedIndexOf'>
}

/** Whether a command is rejected as a whole. A `renew` command never is, because each of its renewals has its own fence. */
export function isRejectedByFence(state: FencedState, command: Command): boolean {
  return !passesFence(state, command.fence) && command.kind !== 'renew' && usesFence(command)
}

/**
 * @param fence Undefined if the proposer had not yet applied `FeatureLevel.fences`. Its state may be arbitrarily old, so it has to propose
 * again.
 */
export function passesFence({ level, auth }: FencedState, fence: Fence | undefined): boolean {
  if (level < FeatureLevel.fences || !auth.enabled) return true
  if (fence === undefined) return false
  const { authIndex, keysJson } = fence
  if (authIndex >= auth.index) return true
  const isUnchanged = (key: AuthKey): boolean => {
    const writtenAt = auth.modifiedIndexOf(key)
    return writtenAt !== undefined && writtenAt <= authIndex
  }
  return isUnchanged('enabled') && (JSON.parse(keysJson) as AuthKey[]).every(isUnchanged)
}

export function writeFence(writer: ByteWriter, { authIndex, keysJson }: Fence = UNCONDITIONAL_FENCE): void {
  writer.f64(authIndex)
  writer.string(keysJson)
}

export function readFence(reader: ByteReader): Fence {
  return { authIndex: reader.f64(), keysJson: reader.string() }
}
