/** Tests which signal makes an agent cut its graceful shutdown short. */
import { expect, test, vi } from 'vitest'
import { SignalHandlers } from '../../bin/muster/programs/signals.ts'

test('only the second SIGTERM cuts the shutdown short, even if the program has already exited', () => {
  const again = vi.fn()
  using signals = new SignalHandlers()
  signals.onStopSignal({ shutdownSignal: AbortSignal.abort(), settings: {}, stop() {} }, again)
  const handler = process.listeners('SIGTERM').at(-1)
  handler('SIGTERM')
  expect(again).not.toHaveBeenCalled()
  handler('SIGTERM')
  expect(again).toHaveBeenCalledOnce()
})
