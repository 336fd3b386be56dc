/** Which signal makes an agent stop waiting. */
import { expect, test, vi } from 'vitest'
import { SignalHandlers } from '../../bin/muster/programs/signals.ts'

test('only the second, also if the program has ended by itself', () => {
  const again = vi.fn()
  using signals = new SignalHandlers()
  signals.stop({ ending: AbortSignal.abort(), settings: {}, stop() {} }, again)
  const handler = process.listeners('SIGTERM').at(-1)
  handler('SIGTERM')
  expect(again).not.toHaveBeenCalled()
  handler('SIGTERM')
  expect(again).toHaveBeenCalledOnce()
})
