/**
 * The leader's writes that hold and release instances. A hold keeps an instance listed after it has stopped renewing.
 *
 * A hold is one ordinary transaction. It extends the TTLs of the instance's keys once, and writes a marker key beside its record. Normal
 * expiry therefore ends it, even after a leader change, and a renewal restores the usual TTL. Each write is conditional on the index that
 * was read, so a concurrent renewal wins.
 */

import pMap from 'p-map'
import type { Clock } from '../../replica/ports.ts'
import type { Replica } from '../../replica/replica.ts'
import type { Command, KeyCommand, Ttl } from '../../store/commands/command.ts'
import type { Node } from '../../store/tree/node.ts'
import type { LapsedInstance } from './renewals.ts'

/** The maximum number of concurrent writes. */
const CONCURRENT_WRITES_MAX = 512
/** A marker key must outlive its address key, or the instance could be held a second time. */
const MARKER_EXTRA_TTL_MS = 60_000

export interface HoldParts {
  readonly replica: Pick<Replica, 'write' | 'clockNowMs' | 'roleView' | 'store' | 'alarms'>
  readonly clock: Pick<Clock, 'wallMs'>
  /** The duration of a hold. 0 disables holds. */
  readonly holdMs: number
}

interface HoldChanges {
  readonly toHold: readonly LapsedInstance[]
  readonly toRelease: readonly LapsedInstance[]
  readonly obsoleteMarkers: readonly Node[]
}

/** Failed writes are not retried here. The next scan finds those instances again. */
export async function writeHolds(parts: HoldParts, changes: HoldChanges): Promise<void> {
  const { replica } = parts
  const write = async (command: Command): Promise<void> => {
    if (replica.roleView.role !== 'leader') return
    const by = { timeMs: parts.clock.wallMs(), author: '' }
    // Marker keys are written even if the store is full, since there is at most one for each instance.
    await new Promise((done) => replica.write({ ...command, by }, done, true))
  }
  await pMap(commandsFor(parts, changes), write, { concurrency: CONCURRENT_WRITES_MAX })
}

function* commandsFor(
  parts: HoldParts,
  { toHold, toRelease, obsoleteMarkers }: HoldChanges,
): Generator<Command, void, void> {
  for (const keys of toHold.toSorted((a, b) => a.address.deadlineMs - b.address.deadlineMs))
    yield holdCommand(parts, keys)
  for (const keys of toRelease) yield releaseCommand(keys)
  for (const { key, modifiedIndex } of obsoleteMarkers)
    yield { kind: 'compareAndDelete', path: key, prevIndex: modifiedIndex, prevValue: '' }
}

function holdCommand({ replica, clock, holdMs }: HoldParts, instance: LapsedInstance): Command {
  const { address, markerPath } = instance
  const ttlOf = (ms: number): Ttl => ({ ms, expirationMs: Math.round(clock.wallMs()) + ms })
  const ttl = ttlOf(Math.round(address.deadlineMs - replica.clockNowMs()) + holdMs)
  const changes = expiringKeysOf(instance).map(({ key, modifiedIndex }): KeyCommand => {
    return { kind: 'compareAndSwap', path: key, value: '', ttl, refresh: true, prevIndex: modifiedIndex, prevValue: '' }
  })
  const until = new Date(ttl.expirationMs).toISOString().replace(/\.\d+Z$/, 'Z')
  changes.push({
    kind: 'set',
    path: markerPath,
    value: until,
    dir: false,
    ttl: ttlOf(ttl.ms + MARKER_EXTRA_TTL_MS),
    refresh: false,
  })
  return { kind: 'transaction', conditions: [], changes, note: '' }
}

/** Uses plain deletes, since many v2 API watchers recognize only `delete` and `expire` as removals. */
function releaseCommand(instance: LapsedInstance): Command {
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

function expiringKeysOf({ address, record }: LapsedInstance): readonly Node[] {
  return record === undefined || record.dir || record.deadlineMs === 0 ? [address] : [record, address]
}
