/** Tests callbacks that wait for the log to be synced. */
import { expect, test } from 'vitest'
import { Flusher } from '../../../src/replica/saving/flusher.ts'

test('a flush request completes with the next flush, not with one that is already in progress', () => {
  const flusher = new Flusher()
  const heard: string[] = []
  flusher.request(() => heard.push('first'))
  expect(flusher.isInProgress).toBe(false)
  flusher.begin()
  expect(flusher.isInProgress).toBe(true)
  flusher.request(() => heard.push('second'))
  flusher.markWritten()
  expect(heard).toEqual(['first'])
  flusher.begin()
  flusher.markWritten()
  expect(heard).toEqual(['first', 'second'])
})
