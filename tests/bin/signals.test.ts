/** Tests which signal makes an agent cut its graceful shutdown short. */
import { expect, test, vi } from 'vitest'
import { SignalHandlers } from '../../bin/muster/programs/signals.ts'

test('only a repeated SIGINT kills the program, even if the shutdown had begun by itself', async () => {
  const supervisor = {
    hasProgram: true,
    shutdownSignal: AbortSignal.abort(),
    alsoReceived: async () => false,
    stop: vi.fn(),
    forceStop: vi.fn(),
  }
  using signals = new SignalHandlers()
  signals.supervise(supervisor, {})
  const handler = process.listeners('SIGTERM').at(-1)
  await handler('SIGINT')
  await handler('SIGTERM')
  expect([supervisor.stop.mock.calls.length, supervisor.forceStop.mock.calls]).toEqual([1, []])
  await handler('SIGINT')
  expect(supervisor.forceStop.mock.calls).toEqual([['SIGKILL']])
})
