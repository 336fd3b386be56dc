/**
 * Fences a write against changes of users, roles and tokens.
 *
 * The member that authorizes a write may be behind. So the write names the records that its authorization was based on, and is applied only
 * if none of them has changed. This is the validation of a read set, as in optimistic concurrency control. The store interprets no record.
 */
import type { ByteReader, ByteWriter } from '../bytes.ts'
import type { AuthKey, AuthTable } from '../tree/auth-table.ts'
import type { Command, Fence } from './command.ts'
import { isFenced } from './command-table.ts'
import { Level } from './level.ts'

/** For a write that no client asked for, such as a member's own housekeeping. */
export const UNCONDITIONAL: Fence = { authIndex: Number.POSITIVE_INFINITY, keysJson: '[]' }

interface FencedState {
  readonly level: number
  readonly auth: Pick<AuthTable, 'enabled' | 'index' | 'writtenAt'>
}

/** Whether a command is refused as a whole. A renewal never is: each of its parts has a fence of its own. */
export function isFencedOff(state: FencedState, command: Command): boolean {
  return !passesFence(state, command.fence) && command.kind !== 'renew' && isFenced(command)
}

/** @param fence Undefined: the proposer had not yet applied `Level.fences`. Nothing shows how far behind it was, so it has to propose again. */
export function passesFence({ level, auth }: FencedState, fence: Fence | undefined): boolean {
  if (level < Level.fences || !auth.enabled) return true
  if (fence === undefined) return false
  const { authIndex, keysJson } = fence
  if (authIndex >= auth.index) return true
  const isUnchanged = (key: AuthKey): boolean => {
    const writtenAt = auth.writtenAt(key)
    return writtenAt !== undefined && writtenAt <= authIndex
  }
  return isUnchanged('enabled') && (JSON.parse(keysJson) as AuthKey[]).every(isUnchanged)
}

export function writeFence(writer: ByteWriter, { authIndex, keysJson }: Fence = UNCONDITIONAL): void {
  writer.f64(authIndex)
  writer.string(keysJson)
}

export function readFence(reader: ByteReader): Fence {
  return { authIndex: reader.f64(), keysJson: reader.string() }
}
