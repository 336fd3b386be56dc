/** Tests the list of open connections against a Set. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ConnectionList, type Link } from '../../../src/http/connections/connection-list.ts'

test('the list has the items of a Set, in the same order, whatever is added and removed', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.nat()), { maxLength: 60 }), (steps) => {
      const list = new ConnectionList<number>()
      const links: Link<number>[] = []
      const model = new Set<number>()
      for (const step of steps) {
        if (step === null || step % 2 === 0 || links.length === 0) {
          model.add(links.length)
          links.push(list.add(links.length))
        } else {
          // The link may have been removed before.
          const link = links[(step >> 1) % links.length]
          model.delete(link.item)
          list.remove(link)
        }
        expect([list.items(), list.size, list.oldest?.item]).toEqual([[...model], model.size, [...model][0]])
      }
    }),
  )
})
