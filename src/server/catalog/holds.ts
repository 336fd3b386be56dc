/**
 * What a leader writes to keep instances listed that have stopped renewing, and to let them go again.
 *
 * A hold is one ordinary transaction. It lengthens the TTLs of an instance's keys once, and writes a mark beside its record. So plain expiry
 * ends it, whoever leads by then, and a renewal puts the usual TTL back. Each write names the index that was seen, and loses to a renewal.
 */

import pMap from 'p-map'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import type { Command, KeyCommand, Ttl } from '../../store/commands/command.ts'
import type { Node } from '../../store/tree/node.ts'
import type { SilentInstance } from './renewals.ts'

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

interface HoldChanges {
  readonly hold: readonly SilentInstance[]
  readonly release: readonly SilentInstance[]
  readonly spentMarks: readonly Node[]
}

/** What fails is found again by the next look. */
export async function writeHolds(parts: HoldParts, changes: HoldChanges): Promise<void> {
  const { replica } = parts
  const write = async (command: Command): Promise<void> => {
    if (replica.roleView.role !== 'leader') return
    const by = { timeMs: parts.clock.wallMs(), author: '' }
    // A full store takes marks too: there is at most one for each instance.
    await new Promise((done) => replica.write({ ...command, by }, done, true))
  }
  await pMap(commandsFor(parts, changes), write, { concurrency: WRITES_MAX })
}

function* commandsFor(parts: HoldParts, { hold, release, spentMarks }: HoldChanges): Generator<Command, void, void> {
  for (const keys of hold.toSorted((a, b) => a.address.deadlineMs - b.address.deadlineMs)) yield holdOf(parts, keys)
  for (const keys of release) yield releaseOf(keys)
  for (const { key, modifiedIndex } of spentMarks)
    yield { kind: 'compareAndDelete', path: key, prevIndex: modifiedIndex, prevValue: '' }
}

function holdOf({ replica, clock, holdMs }: HoldParts, instance: SilentInstance): Command {
  const { address, markPath } = instance
  const ttlOf = (ms: number): Ttl => ({ ms, expirationMs: Math.round(clock.wallMs()) + ms })
  const ttl = ttlOf(Math.round(address.deadlineMs - replica.clockNowMs()) + holdMs)
  const changes = expiringKeysOf(instance).map(({ key, modifiedIndex }): KeyCommand => {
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

/** With plain deletes, since many watchers of the v2 API know no other removal beside an expiry. */
function releaseOf(instance: SilentInstance): Command {
  const keys = expiringKeysOf(instance).toReversed()
  return {
    kind: 'transaction',
    conditions: keys.map(({ key, modifiedIndex }) => ({
      path: key,
      prevExist: true,
      prevIndex: modifiedIndex,
      prevValue: undefined,
      unchangedSince: undefined,
    })),
    changes: keys.map(({ key }) => ({ kind: 'delete', path: key, dir: false, recursive: false })),
    note: '',
  }
}

function expiringKeysOf({ address, record }: SilentInstance): readonly Node[] {
  return record === undefined || record.dir || record.deadlineMs === 0 ? [address] : [record, address]
}
