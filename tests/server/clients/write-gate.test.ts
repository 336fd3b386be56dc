/** Tests that a burst of writes is queued, and is refused only when the store is full. */
import { expect, test } from 'vitest'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { type ReplicaWriteResult, requestFailure } from '../../../src/replica/requests/waiters.ts'
import { WriteGate } from '../../../src/server/clients/write-gate.ts'
import { MemoryMonitor } from '../../../src/server/health/memory.ts'
import type { Command } from '../../../src/store/commands/command.ts'
import { command, StoreRig } from '../../support/store-rig.ts'

const KIB = 1024
const VALUE = 'x'.repeat(4 * KIB)
const ROOMY = { admitWrite: () => true }

/** A member whose store may take 1 MiB. Its replica answers only when the test says so. */
function gated(heldBytesMax = 8192 * KIB) {
  const quiet = (): void => {}
  const rig = new StoreRig()
  const waiting: [Command, (answer: ReplicaWriteResult) => void][] = []
  const world = { nowMs: 0, isStopped: false }
  const replica = {
    ...{
      store: rig.store,
      commitIndex: 0,
      alarms: new Alarms({ debug: quiet, info: quiet, warn: quiet, error: quiet }),
    },
    write: (asked: Command, done: (answer: ReplicaWriteResult) => void): void => {
      if (world.isStopped) done(requestFailure('MUSTER_STOPPED'))
      else waiting.push([asked, done])
    },
  }
  const memory = new MemoryMonitor({ memoryBytes: 8192 * KIB, replica, onChange: quiet })
  const gate = new WriteGate({
    replica,
    memory,
    vitals: ROOMY,
    clock: { monotonicMs: () => world.nowMs },
    queuedBytesMax: heldBytesMax,
    queueTimeoutMs: 7000,
  })
  const answers: Record<string, number> = {}
  const write = (asked: Command): void =>
    gate.write(asked, (answer) => {
      const name = 'condition' in answer ? answer.condition : 'applied'
      answers[name] = (answers[name] ?? 0) + 1
    })
  const burst = (count: number, value = VALUE): void => {
    for (let at = 0; at < count; at += 1) write(command.set(`/${at}`, value))
  }
  const answerAll = (answer?: ReplicaWriteResult): void => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      next[1](answer ?? (rig.apply(next[0]) as ReplicaWriteResult))
    }
  }
  return { rig, world, waiting, answers, write, burst, answerAll }
}

test('admits a burst a few writes at a time, and fills the store to within one write of its limit', () => {
  const { rig, waiting, answers, burst, answerAll } = gated()
  burst(1000)
  expect([waiting.length, answers]).toEqual([16, {}])
  answerAll()
  expect(answers).toEqual({ applied: 242, MUSTER_NO_MEMORY: 758 })
  expect(rig.store.tree.bytes - 1024 * KIB).toBeLessThan(5 * KIB)
})

test('a full store accepts up to 4 MiB more of user records, and always accepts a revocation', () => {
  const { rig, answers, write, burst, answerAll } = gated()
  const put = (key, value) => {
    write({ kind: 'auth', prevAuthIndex: rig.store.auth.index, puts: [{ key, value }] })
    answerAll()
  }
  burst(242)
  answerAll()
  for (let at = 0; at < 20; at += 1) put(`users/${at}`, 'x'.repeat(250 * KIB))
  put('users/0', undefined)
  expect(answers).toEqual({ applied: 242 + 16 + 1, MUSTER_NO_MEMORY: 4 })
})

test('a delete bypasses the write queue', () => {
  const { waiting, write, burst } = gated()
  burst(100)
  write(command.remove('/old'))
  expect(waiting.at(-1)?.[0].kind).toBe('delete')
})

test('a full queue rejects writes as overloaded, and accepts writes again once it drains', () => {
  const { answers, burst, answerAll } = gated(42 * KIB)
  burst(30)
  answerAll()
  expect(answers).toEqual({ applied: 26, MUSTER_OVERLOADED: 4 })
  burst(46)
  answerAll()
  expect(answers).toEqual({ applied: 72, MUSTER_OVERLOADED: 4 })
})

test('writes that time out in the queue are not proposed', () => {
  const { world, answers, burst, answerAll } = gated()
  burst(100)
  world.nowMs = 7000
  answerAll(requestFailure('MUSTER_TIMEOUT'))
  expect(answers).toEqual({ MUSTER_TIMEOUT: 16, MUSTER_NO_LEADER: 84 })
})

test('a stopping member fails all 20,000 queued writes with MUSTER_STOPPED', () => {
  const { world, answers, burst, answerAll } = gated()
  burst(20_000, '')
  world.isStopped = true
  answerAll(requestFailure('MUSTER_STOPPED'))
  expect(answers).toEqual({ MUSTER_STOPPED: 20_000 })
})

test.each(['memory', 'disk'])(
  'a store that is out of %s still accepts service registrations, up to a reserve',
  (lacking) => {
    const rig = new StoreRig()
    const write = (asked, done, hasRoom) => done(hasRoom ? rig.apply(asked) : requestFailure('MUSTER_NO_SPACE'))
    const memory = { reserve: () => (lacking === 'memory' ? 'refused' : 'reserved'), release() {} }
    const gate = new WriteGate({ replica: { store: rig.store, write }, memory, vitals: ROOMY })
    const takes = (path, value, ttl) => {
      gate.write({ ...command.set(path, value), ttl }, () => {})
      return rig.store.tree.find(path) !== undefined
    }
    const ttl = { ms: 30_000, expirationMs: Date.now() }
    expect([takes('/a', 'text', ttl), takes('/b', 'h:80'), takes('/services/web/a', 'h:80', ttl)]).toEqual([
      false,
      false,
      true,
    ])
    const takesAll = (...values) => {
      const changes = values.map((value, at) => ({ ...command.set(`/services/db/${at}`, value), ttl }))
      gate.write({ kind: 'transaction', conditions: [], changes, note: '' }, () => {})
      return rig.store.tree.find('/services/db') !== undefined
    }
    expect([takesAll('h:80', 'text'), takesAll('h:80', 'h:81')]).toEqual([false, true])
    const record = JSON.stringify({ host: 'h', port: 80, text: VALUE })
    for (let at = 0; at < 600; at++) takes(`/skydns/${at}`, record, ttl)
    expect(rig.store.tree.bytes / KIB / KIB).toBeCloseTo(2, 1)
  },
)
