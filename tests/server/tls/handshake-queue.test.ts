/** Tests the order in which queued TLS handshakes start. */
import { setImmediate as nextPass } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { HandshakeQueue } from '../../../src/server/tls/handshake-queue.ts'

function lineOf(count) {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  onTestFinished(() => clock.mockRestore())
  const [line, begun] = [new HandshakeQueue(), []]
  const leave = Array.from({ length: count }, (_, at) => line.add(() => begun.push(at)))
  return { line, begun, leave, clock }
}

test('starts two handshakes per event loop pass, in order, and skips disconnected clients', async () => {
  const { begun, leave } = lineOf(5)
  leave[1]()
  await nextPass()
  expect(begun).toEqual([0, 2])
  leave[0]()
  await nextPass()
  expect(begun).toEqual([0, 2, 3, 4])
})

test('starts the newest handshakes first when the queue is backed up', async () => {
  const { begun, clock } = lineOf(5)
  clock.mockReturnValue(1000)
  while (begun.length < 5) await nextPass()
  expect(begun).toEqual([4, 3, 2, 1, 0])
})

test('accepting connections has priority over handshakes, but cannot starve them', async () => {
  const { line, begun } = lineOf(4)
  const counts = []
  for (let pass = 0; pass < 10; pass++) {
    line.onAccepted()
    await nextPass()
    counts.push(begun.length)
  }
  expect(counts).toEqual([0, 0, 0, 0, 2, 2, 2, 2, 2, 4])
})
