/**
 * What a leader writes to keep instances listed that have stopped renewing.
 *
 * A hold is one ordinary transaction. It lengthens the TTLs of an instance's keys once, and writes a mark beside its record. So plain expiry
 * ends it, whoever leads by then, and a renewal puts the usual TTL back. Each write names the index that was seen, and loses to a renewal.
 */

import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import type { Command, KeyCommand, Ttl } from '../../store/commands/command.ts'
import type { Node } from '../../store/tree/node.ts'
import type { InstanceKeys } from './renewals.ts'

/** Writes that wait at a time. */
const WRITES_MAX = 512
/** A mark outlives its address, or the instance could be held a second time. */
const MARK_EXTRA_MS = 60_000

export interface HoldParts {
  readonly replica: Pick<Replica, 'write' | 'clockNowMs' | 'roleView' | 'store' | 'alarms'>
  readonly clock: Pick<Clock, 'wallMs'>
  /** 0: nothing is held. */
  readonly holdMs: number
}

/** What fails is found again by the next look. */
export async function writeHolds(
  parts: HoldParts,
  overdue: readonly InstanceKeys[],
  spentMarks: readonly Node[],
): Promise<void> {
  const { replica } = parts
  const commands = commandsFor(parts, overdue, spentMarks)
  const work = async (): Promise<void> => {
    for (const command of commands) {
      if (replica.roleView.role !== 'leader') return
      // A full store takes marks too: there is at most one for each instance.
      await new Promise((done) =>
        replica.write({ ...command, by: { timeMs: parts.clock.wallMs(), author: '' } }, done, true),
      )
    }
  }
  await Promise.all(Array.from({ length: Math.min(WRITES_MAX, overdue.length + spentMarks.length) }, work))
}

function* commandsFor(
  parts: HoldParts,
  overdue: readonly InstanceKeys[],
  spentMarks: readonly Node[],
): Generator<Command, void, void> {
  for (const keys of overdue.toSorted((a, b) => a.address.deadlineMs - b.address.deadlineMs)) yield holdOf(parts, keys)
  for (const { key, modifiedIndex } of spentMarks)
    yield { kind: 'compareAndDelete', path: key, prevIndex: modifiedIndex, prevValue: '' }
}

function holdOf({ replica, clock, holdMs }: HoldParts, { address, record, markPath }: InstanceKeys): Command {
  const ttlOf = (ms: number): Ttl => ({ ms, expirationMs: Math.round(clock.wallMs()) + ms })
  const ttl = ttlOf(Math.round(address.deadlineMs - replica.clockNowMs()) + holdMs)
  const keys = record === undefined || record.dir || record.deadlineMs === 0 ? [address] : [record, address]
  const changes = keys.map(({ key, modifiedIndex }): KeyCommand => {
    return { kind: 'compareAndSwap', path: key, value: '', ttl, refresh: true, prevIndex: modifiedIndex, prevValue: '' }
  })
  const until = new Date(ttl.expirationMs).toISOString().replace(/\.\d+Z$/, 'Z')
  changes.push({
    kind: 'set',
    path: markPath,
    value: until,
    dir: false,
    ttl: ttlOf(ttl.ms + MARK_EXTRA_MS),
    refresh: false,
  })
  return { kind: 'transaction', conditions: [], changes, note: '' }
}
