/**
 * Persists `--allow-downgrade` as a key, so that it outlasts the removal of its member. This key, a downgrade hold, keeps the cluster from
 * raising its feature level.
 *
 * The key is an ordinary hidden key. Its value is the cluster id, so it has no effect in a copy of the data or after a restore.
 */
import { ALLOW_DOWNGRADE_DIRECTORY } from '../../api.ts'
import type { KeyCommand } from '../../store/commands/command.ts'
import { LEVEL_MAX } from '../../store/commands/feature-level.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Config } from '../config/config.ts'

type DowngradeStore = Pick<StateMachine, 'tree' | 'level' | 'members'>

/** Whether a member was removed while it ran with the option. Current members send their feature level in their handshakes instead. */
export function hasHoldOfRemovedMember({ tree, members }: DowngradeStore, clusterId: string): boolean {
  const holds = [...(tree.find(ALLOW_DOWNGRADE_DIRECTORY)?.children?.values() ?? [])]
  return holds.some(
    ({ key, value }) => value === clusterId && members.isRemoved(key.slice(ALLOW_DOWNGRADE_DIRECTORY.length + 1)),
  )
}

/** Returns the write that brings this member's key in line with its option, if one is needed. */
export function downgradeHoldCommand(
  { tree, level }: DowngradeStore,
  { allowDowngrade }: Config,
  clusterId: string,
  id: string,
): KeyCommand | undefined {
  const path = `${ALLOW_DOWNGRADE_DIRECTORY}/${id}`
  const isHeld = tree.find(path)?.value === clusterId
  if (isHeld && !allowDowngrade) return { kind: 'delete', path, dir: false, recursive: false }
  if (isHeld || !allowDowngrade || level === LEVEL_MAX) return undefined
  return { kind: 'set', path, value: clusterId, dir: false, ttl: undefined, refresh: false }
}
