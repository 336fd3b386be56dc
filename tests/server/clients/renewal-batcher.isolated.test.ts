/** Tests that renewals that arrive together are batched into one log entry, and that each caller gets its own part of the outcome. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { RenewalBatcher } from '../../../src/server/clients/renewal-batcher.ts'
import { command, StoreRig, ttl } from '../../support/store-rig.ts'

function start(answerOf = undefined) {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const rig = new StoreRig()
  for (const key of ['/a', '/b', '/c']) rig.do(command.set(key, key, { ttl: ttl(1) }))
  const [entries, answers] = [[], []]
  const renewals = new RenewalBatcher({
    write(asked, done) {
      entries.push(asked.renewals.length)
      done(answerOf ?? rig.apply(asked))
    },
  })
  const add = (paths, ms = 1000) => renewals.add({ paths, ttl: ttl(ms) }, (answer) => answers.push(answer))
  return { entries, answers, add }
}

test('proposes the first renewal immediately and batches the following ones into one entry', () => {
  const { entries, answers, add } = start()
  add(['/a'])
  add(['/b', '/none'], 2000)
  add(['/c'], 3000)
  expect(entries).toEqual([1])
  vi.advanceTimersByTime(200)
  add(['/a'])
  expect(entries).toEqual([1, 2, 1])
  expect(answers.map(({ found }) => found.map((node) => node?.deadlineMs))).toEqual([
    [1000],
    [2000, undefined],
    [3000],
    [1000],
  ])
})

test.each([
  { ttlsMs: [1000], waitMs: 100 },
  { ttlsMs: [20_000], waitMs: 200 },
  { ttlsMs: [3_600_000], waitMs: 300 },
  { ttlsMs: [30_000, 1000, 30_000], waitMs: 100 },
])('renewals with TTLs of $ttlsMs ms are batched for $waitMs ms', ({ ttlsMs, waitMs }) => {
  const { entries, add } = start()
  add(['/a'])
  for (const ms of ttlsMs) add(['/b'], ms)
  vi.advanceTimersByTime(waitMs - 1)
  expect(entries).toEqual([1])
  vi.advanceTimersByTime(1)
  expect(entries).toEqual([1, ttlsMs.length])
  expect(vi.getTimerCount()).toBe(0)
})

test('proposes a batch without waiting once it reaches the size limit', () => {
  const { entries, add } = start()
  for (let count = 0; count < 10; count++) add(Array(4).fill(`/${'x'.repeat(4095)}`))
  expect(entries).toEqual([1, 4, 4])
})

test('every renewal in a batch gets the error when the entry fails', () => {
  const refusal = { ok: false, condition: 'MUSTER_NO_LEADER' }
  const { answers, add } = start(refusal)
  for (const key of ['/a', '/b', '/c']) add([key])
  vi.runAllTimers()
  expect(answers).toEqual([refusal, refusal, refusal])
})

test('only the renewal in a batch that fails its fence check gets error 110', () => {
  const { answers, add } = start({
    ok: true,
    event: { index: 5 },
    renewedNodes: [undefined, undefined],
    rejectedRenewals: new Set([1]),
  })
  for (const key of ['/a', '/b', '/c']) add([key])
  vi.runAllTimers()
  expect(answers.map(({ code }) => code)).toEqual([undefined, undefined, 110])
})
