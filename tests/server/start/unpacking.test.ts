/** The pace at which a member unpacks the files that its start left packed. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { unpackInSlices } from '../../../src/server/start/unpacking.ts'
import { Keyspace } from '../../../src/store/tree/keyspace.ts'

test('the first clients go before the first slice, and further slices follow quickly', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const tree = new Keyspace(0)
  const unpack = vi.spyOn(tree, 'unpack').mockReturnValueOnce(true).mockReturnValueOnce(true)
  unpackInSlices({ tree })
  vi.advanceTimersByTime(40)
  expect(unpack).not.toHaveBeenCalled()
  vi.advanceTimersByTime(20)
  expect(unpack).toHaveBeenCalledTimes(3)
  expect(vi.getTimerCount()).toBe(0)
})
