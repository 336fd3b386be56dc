/** Tests that one event loop iteration serves a bounded number of requests, and very few while clients are connecting. */
import { setImmediate as nextPass } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { Pacer } from '../../../src/http/fast-path/pacer.ts'

test('serves requests in order: the first at once, then 64 per event loop iteration, or 2 after an accept', async () => {
  const pacer = new Pacer()
  const all = Array.from({ length: 100 }, (_, n) => n)
  const served: number[] = []
  for (const n of all) pacer.add({ flush: () => void served.push(n) })
  expect(served).toEqual([0])
  pacer.onAccept()
  await nextPass()
  expect(served).toHaveLength(3)
  await nextPass()
  expect(served).toHaveLength(67)
  await nextPass()
  expect(served).toEqual(all)
})

test('a request sent right after the previous response waits for the end of the event loop iteration', async () => {
  const pacer = new Pacer()
  let served = 0
  const eager = {
    flush: (): void => {
      if (++served < 3) pacer.add(eager)
    },
  }
  pacer.add(eager)
  expect(served).toBe(1)
  await nextPass()
  expect(served).toBeGreaterThan(1)
})
