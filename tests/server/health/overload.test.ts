/** Tests when a member considers itself too overloaded to serve its clients, and which work then has priority. */

import { expect, onTestFinished, test, vi } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { RenewalBatcher } from '../../../src/server/clients/renewal-batcher.ts'
import { OverloadDetector } from '../../../src/server/health/overload.ts'
import { HandshakeQueue } from '../../../src/server/tls/handshake-queue.ts'
import { testSignal } from '../../support/scratch.ts'

function start() {
  vi.useFakeTimers({ toFake: ['Date', 'setInterval', 'setTimeout', 'setImmediate'] })
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => Date.now())
  onTestFinished(() => {
    clock.mockRestore()
    vi.useRealTimers()
  })
  const overload = new OverloadDetector(SILENT_LOG)
  overload.start(testSignal())
  /** The loop is held for so long, and then runs its timers. */
  const stall = (ms) => {
    vi.setSystemTime(Date.now() + ms)
    vi.advanceTimersByTime(100)
  }
  return { overload, stall, line: new HandshakeQueue(overload) }
}

test('sustained event loop lag slows TTL expiry until 5 s after it ends, but a single stall does not', () => {
  const { overload, stall } = start()
  stall(3000)
  expect(overload.ttlRate).toBe(1)
  for (const ms of [300, 300, 300]) stall(ms)
  vi.advanceTimersByTime(4900)
  expect(overload.ttlRate).toBe(1 / 4)
  vi.advanceTimersByTime(100)
  expect(overload.ttlRate).toBe(1)
})

test('a TLS handshake that has been queued for a second slows TTL expiry', () => {
  const { overload, stall, line } = start()
  line.add(() => {})
  stall(1100)
  expect(overload.ttlRate).toBe(1 / 4)
})

test('TLS handshakes are throttled, but not stopped, while renewals are delayed', () => {
  const { overload, stall, line } = start()
  const [write, begin] = [vi.fn(), vi.fn()]
  new RenewalBatcher({ write }, overload).add({ paths: ['/k'], ttl: { ms: 30_000 } }, () => {})
  stall(200)
  for (let count = 0; count < 40; count++) line.add(begin)
  vi.advanceTimersByTime(100)
  expect(begin).toHaveBeenCalledTimes(8)
  write.mock.calls[0][1]({ condition: 'MUSTER_TIMEOUT' })
  vi.advanceTimersByTime(100)
  expect(begin).toHaveBeenCalledTimes(40)
})
