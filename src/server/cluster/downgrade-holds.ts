/**
 * `--allow-downgrade` as a key, so that it outlasts the removal of its member. A downgrade removes each member in turn.
 *
 * It is an ordinary hidden key, which older releases replicate. Its value is the cluster's id, so it holds nothing in a copy or after a restore.
 */
import { DOWNGRADE_HOLDS } from '../../api.ts'
import type { KeyCommand } from '../../store/commands/command.ts'
import { LEVEL_MAX } from '../../store/commands/level.ts'
import type { StateMachine } from '../../store/state-machine.ts'
import type { Config } from '../config/config.ts'

type Store = Pick<StateMachine, 'tree' | 'level' | 'members'>

/** The ids of members that were removed while they ran with the option. The others speak for themselves in their handshakes. */
export function removedHolders({ tree, members }: Store, clusterId: string): readonly string[] {
  return [...(tree.find(DOWNGRADE_HOLDS)?.children?.values() ?? [])]
    .filter(({ value }) => value === clusterId)
    .map(({ key }) => key.slice(DOWNGRADE_HOLDS.length + 1))
    .filter((id) => members.isRemoved(id))
}

/** The write that makes this member's key agree with its option, if one is needed. */
export function holdChange(
  { tree, level }: Store,
  { allowDowngrade }: Config,
  clusterId: string,
  id: string,
): KeyCommand | undefined {
  const path = `${DOWNGRADE_HOLDS}/${id}`
  const isHeld = tree.find(path)?.value === clusterId
  if (isHeld && !allowDowngrade) return { kind: 'delete', path, dir: false, recursive: false }
  if (isHeld || !allowDowngrade || level === LEVEL_MAX) return undefined
  return { kind: 'set', path, value: clusterId, dir: false, ttl: undefined, refresh: false }
}
