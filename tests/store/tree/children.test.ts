/** Tests that a directory's children behave like a Map keyed by name, even when name hashes collide. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ChangedNodes } from '../../../src/store/tree/changed-nodes.ts'
import { Children, hashName, seedNameHashes } from '../../../src/store/tree/children.ts'
import { makeFile, type Node } from '../../../src/store/tree/node.ts'

/** Two names of one length with the same hash. */
function collidingNames(): readonly string[] {
  const seen = new Map<number, string>()
  for (let n = 1_000_000; n < 2_000_000; n++) {
    const name = `_${n}`
    const other = seen.get(hashName(name, 0))
    if (other !== undefined) return [other, name]
    seen.set(hashName(name, 0), name)
  }
  throw new Error('a million names have a million hashes')
}

test('any sequence of inserts and removals gives the same contents and order as a Map', async () => {
  // With this seed, zeros in front do not change a hash: three names share one, and each is the end of the next.
  const alike = ['a', '\0a', '\0\0a']
  expect(new Set(alike.map((name) => hashName(name, 0))).size).toBe(1)
  const names = [...collidingNames(), ...alike, 'é😀', String(hashName('a', 0))]
  const steps = fc.array(fc.tuple(fc.constantFrom(...names), fc.boolean()), { minLength: 30, maxLength: 60 })
  await fc.assert(
    fc.property(steps, (all) => {
      seedNameHashes(0)
      const children = new Children()
      const model = new Map<string, Node>()
      for (const [index, [name, hangs]] of all.entries()) {
        // Another member may start in the same process at any time.
        seedNameHashes(index)
        const node = makeFile(`/d/${name}`, 'v', index, index, 0, 0)
        if (hangs) {
          children.set(name, node)
          model.set(name, node)
        } else {
          children.delete(name)
          model.delete(name)
        }
        expect(names.filter((each) => children.get(each) !== model.get(each))).toEqual([])
      }
      expect([...children]).toEqual([...model])
      expect(children.visible()).toEqual([...model.values()].filter(({ key }) => !key.startsWith('/d/_')))
      expect(children.hiddenCount).toBe(model.size - children.visible().length)
    }),
  )
})

test('changed paths with colliding hashes are tracked separately, each with its latest node', () => {
  const [one = '', other = ''] = collidingNames()
  const node = makeFile(one, 'v', 1, 1, 0, 0)
  const changed = new ChangedNodes()
  changed.set(one, undefined)
  changed.set(other, node)
  changed.set(one, node)
  changed.set(other, undefined)
  expect([...changed.values()]).toEqual([
    [one, node],
    [other, undefined],
  ])
})
