/** Tests the pace at which a member unpacks the files that it left packed at startup. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { unpackInSlices } from '../../../src/server/start/unpacking.ts'
import { Keyspace } from '../../../src/store/tree/keyspace.ts'

test('delays the first unpacking slice to serve clients first, then runs the remaining slices quickly', () => {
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
