/**
 * Tests that the state is the same in four forms: live, loaded from disk, received as a snapshot, and rebuilt from the last checkpoint plus
 * the log.
 */

import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { Command } from '../../src/store/commands/command.ts'
import type { Event } from '../../src/store/events/event.ts'
import { HISTORY_LIMITS_DEFAULT, type StoreOptions } from '../../src/store/options.ts'
import type { StateMachine } from '../../src/store/state-machine.ts'
import { chunksOf, SavedStore } from '../support/saved-store.ts'
import { cases } from '../support/search.ts'
import { anyStep, type Step } from '../support/store-arbitraries.ts'
import { command, StoreRig, ttl } from '../support/store-rig.ts'

const options: StoreOptions = { history: { ...HISTORY_LIMITS_DEFAULT, eventsMax: 20, memoryEventsMax: 6 } }

type DiskStep =
  | Step
  | { readonly kind: 'save' }
  | { readonly kind: 'member'; readonly id: string }
  | { readonly kind: 'advance'; readonly to: number }

const diskStep: fc.Arbitrary<DiskStep> = fc.oneof(
  { weight: 8, arbitrary: anyStep.map((step): DiskStep => step) },
  { weight: 2, arbitrary: fc.constant<DiskStep>({ kind: 'save' }) },
  { weight: 1, arbitrary: fc.constantFrom('a', 'b').map((id): DiskStep => ({ kind: 'member', id })) },
  { weight: 1, arbitrary: fc.nat({ max: 60 }).map((to): DiskStep => ({ kind: 'advance', to })) },
)

/** The command of a step, as the log would hold it. */
function commandOf(step: DiskStep): Command | undefined {
  switch (step.kind) {
    case 'command':
      return step.command
    case 'expire':
      return { kind: 'expire', term: 1 }
    case 'member':
      return { kind: 'putMember', id: step.id, peerUrls: ['http://p'], name: step.id, clientUrls: undefined }
    case 'advance':
      return { kind: 'advanceIndex', to: step.to }
    default:
      return undefined
  }
}

async function run(rig: StoreRig, disk: SavedStore, step: DiskStep): Promise<void> {
  if (step.kind === 'save') {
    await disk.save(rig.store)
    return
  }
  if (step.kind === 'expire' || step.kind === 'wait') rig.clockMs += step.elapsedMs
  rig.apply(commandOf(step))
}

/** Every event that can be looked back to, from disk where memory does not reach. */
async function history(store: StateMachine, disk: SavedStore): Promise<Event[]> {
  const events: Event[] = []
  for (let from = store.history.clearedTo + 1; from < store.history.memoryFrom;) {
    const some = await disk.read(from)
    if ('lostUpToIndex' in some) throw new Error(`events up to ${some.lostUpToIndex} are lost`)
    const last = some.at(-1)
    if (last === undefined) break
    events.push(...some.filter((event) => event.index < store.history.memoryFrom))
    from = last.index + 1
  }
  for (let at = store.history.positionOf(0); ; at += 1) {
    const event = store.history.at(at)
    if (event === undefined) return events
    events.push(event)
  }
}

async function expectSame(
  found: StateMachine,
  onDisk: SavedStore,
  wanted: StateMachine,
  wantedDisk: SavedStore,
): Promise<void> {
  expect(found.digest()).toBe(wanted.digest())
  expect(found.tree.checksum.data).toEqual(wanted.tree.checksum.data)
  expect(found.stateMeta).toEqual(wanted.stateMeta)
  expect(found.members.list()).toEqual(wanted.members.list())
  expect(found.nextDeadlineMs()).toBe(wanted.nextDeadlineMs())
  expect(found.history.length).toBe(wanted.history.length)
  expect(await history(found, onDisk)).toEqual(await history(wanted, wantedDisk))
}

test('a state loaded from disk and a state received as a snapshot both equal the live state', async () => {
  await fc.assert(
    fc.property(fc.array(diskStep, { maxLength: 60, size: 'max' }), async (steps) => {
      const disk = new SavedStore()
      const rig = new StoreRig(options)
      for (const step of steps) await run(rig, disk, step)
      // Its events are partly on the disk, and partly in memory only.
      const chunks = chunksOf(rig.store, disk)
      const elsewhere = new SavedStore()
      const staged = await elsewhere.receive(chunks, options)
      await disk.save(rig.store)
      await expectSame(await disk.restore(options), disk, rig.store, disk)
      await expectSame(staged, elsewhere, rig.store, disk)
      await expectSame(await elsewhere.restore(options), elsewhere, rig.store, disk)
    }),
    { numRuns: cases(100) },
  )
})

test('replaying the log on top of the last checkpoint reproduces the live state', async () => {
  await fc.assert(
    fc.property(fc.array(diskStep, { maxLength: 60, size: 'max' }), async (steps) => {
      const disk = new SavedStore()
      const rig = new StoreRig(options)
      const log: { clockMs: number; asked: Command | undefined }[] = []
      for (const step of steps) {
        await run(rig, disk, step)
        if (rig.store.appliedIndex > log.length) log.push({ clockMs: rig.clockMs, asked: commandOf(step) })
      }
      const again = new StoreRig(options, await disk.restore(options))
      for (const { clockMs, asked } of log.slice(again.store.appliedIndex)) {
        again.clockMs = clockMs
        again.apply(asked)
      }
      expect(again.store.digest()).toBe(rig.store.digest())
      expect(again.store.stateMeta).toEqual(rig.store.stateMeta)
      again.store.captureCheckpoint()
      rig.store.captureCheckpoint()
      expect(again.store.history.length).toBe(rig.store.history.length)
    }),
    { numRuns: cases(100) },
  )
})

describe('a removed directory too large to clean up in one pass', () => {
  const count = 12_000

  async function filled(): Promise<{ rig: StoreRig; disk: SavedStore }> {
    const rig = new StoreRig()
    const disk = new SavedStore()
    for (let at = 0; at < count; at += 1) rig.do(command.set(`/d/${at % 10}/${at}`, 'old', { ttl: ttl(1000) }))
    await disk.save(rig.store)
    rig.do(command.remove('/d', { recursive: true }))
    return { rig, disk }
  }

  test('is cleaned up incrementally, exposes no TTL deadlines, and leaves the disk with the next checkpoint', async () => {
    const { rig, disk } = await filled()
    let rounds = 0
    for (; rounds < 10 && rig.store.isSweeping; rounds += 1) {
      expect(rig.store.nextDeadlineMs()).toBeUndefined()
      rig.store.sweep()
    }
    expect([rounds > 2, rig.store.isSweeping]).toEqual([true, false])
    await disk.save(rig.store)
    expect(disk.nodeCount).toBe(0)
    expect([...rig.store.captureCheckpoint().changes]).toEqual([])
  })

  test('is absent from a checkpoint taken during cleanup, even if some of its paths are recreated', async () => {
    const { rig, disk } = await filled()
    rig.store.sweep()
    rig.do(command.set('/d/3/13', 'new'))
    await disk.save(rig.store)
    const restored = await disk.restore()
    expect(restored.digest()).toBe(rig.store.digest())
    expect([restored.nextDeadlineMs(), disk.nodeCount]).toEqual([undefined, 3])
  })

  test('is absent from a snapshot taken during cleanup', async () => {
    const { rig, disk } = await filled()
    rig.store.sweep()
    const elsewhere = new SavedStore()
    const staged = await elsewhere.receive(chunksOf(rig.store, disk))
    expect([staged.digest(), elsewhere.nodeCount]).toEqual([rig.store.digest(), 0])
  })
})

test('past events, including their TTLs, are the same after a restart', async () => {
  const disk = new SavedStore()
  const rig = new StoreRig()
  rig.do(command.set('/k', 'v', { ttl: ttl(2500) }))
  rig.clockMs = 1000
  rig.do(command.set('/k', 'w'))
  await disk.save(rig.store)
  const stateMachine = await disk.restore()
  expect(await history(stateMachine, disk)).toEqual(await history(rig.store, disk))
  expect((await history(stateMachine, disk))[1]?.prevNode?.ttlSeconds).toBe(2)
})

test('the digest changes with a value, an index, a deadline or the clock', () => {
  const rig = new StoreRig()
  const digests = new Set<string>()
  const add = (): unknown => digests.add(rig.store.digest())
  add()
  rig.do(command.set('/k', 'v'))
  add()
  rig.do(command.update('/k', 'w'))
  add()
  rig.do(command.update('/k', 'w', { ttl: ttl(5) }))
  add()
  rig.clockMs = 1
  rig.apply(undefined)
  add()
  rig.apply({ kind: 'putMember', id: 'a', peerUrls: [], name: 'n', clientUrls: [] })
  add()
  expect(digests.size).toBe(6)
})
