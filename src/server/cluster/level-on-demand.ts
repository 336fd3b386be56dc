/**
 * Raises the level of the cluster to that of tokens and shared renewals (`store/commands/level.ts`) when somebody first needs it.
 *
 * Owns: who is in the way. A cluster that uses none of it can go back to 1.1.0, and take members of that release. A member that is added
 * between the look and the entry is like one that is added later: with too old a release it is kept out by the handshake.
 */

import type { HoldingBack, LevelAnswer } from '../../http/ports.ts'
import { memberId } from '../../raft/types.ts'
import type { AgreedLevel } from '../../replica/leader/level-raiser.ts'
import type { Replica } from '../../replica/replica.ts'
import { Level } from '../../store/commands/level.ts'
import { removedHolders } from './downgrade-holds.ts'

export interface LevelParts {
  readonly replica: Pick<Replica, 'store' | 'quorumRead' | 'write'>
  readonly agreedLevel: AgreedLevel
  readonly clusterId: string
}

/** The members that have not agreed to a level. */
export function holdingBack({ replica, agreedLevel, clusterId }: LevelParts, level: number): readonly HoldingBack[] {
  const removed = removedHolders(replica.store, clusterId)
  if (removed.length > 0) return removed.map((id) => ({ id, name: '', isConnected: true, isRemoved: true }))
  return replica.store.members.list().flatMap(({ id, name }) => {
    const agreed = agreedLevel(memberId(id))
    return (agreed ?? Level.first) >= level ? [] : [{ id, name, isConnected: agreed !== undefined }]
  })
}

/** @param trustsAbsent Members that are not connected count as agreeing. */
export function reachAccessLevel(parts: LevelParts, done: (answer: LevelAnswer) => void, trustsAbsent = false): void {
  const { replica } = parts
  if (replica.store.level >= Level.access) return done(undefined)
  // The list of members has to be the present one.
  replica.quorumRead((refusal) => {
    if (refusal !== undefined || replica.store.level >= Level.access) return done(refusal)
    const members = holdingBack(parts, Level.access).filter(({ isConnected }) => isConnected || !trustsAbsent)
    if (members.length > 0) return done({ members })
    replica.write({ kind: 'raiseLevel', to: Level.access }, (answer) =>
      done('condition' in answer ? answer : undefined),
    )
  })
}
