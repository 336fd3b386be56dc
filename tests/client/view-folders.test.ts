/** Tests that a view's folder tree matches its nodes, no matter when the folder tree is first requested. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { directoryTreeOf, ViewTree } from '../../src/client/watch/view.ts'
import { affectsPath } from '../../src/client/watch/watch.ts'
import { anyCommand } from '../support/store-arbitraries.ts'
import { StoreRig } from '../support/store-rig.ts'

function flat({ subdirectories: folders, values }, above: string): string[] {
  const files = [...values].map(([name, value]) => `${above}${name}=${value}`)
  return [...files, ...[...folders].flatMap(([name, below]) => [above + name, ...flat(below, `${above}${name}/`)])]
}

test.for(['/', '/a'])('the folder tree of a view of %s matches its nodes after random changes', async (top) => {
  const steps = fc.array(fc.tuple(anyCommand, fc.boolean()), { maxLength: 60, size: 'max' })
  await fc.assert(
    fc.property(steps, (all) => {
      const rig = new StoreRig()
      const view = new ViewTree(top, 1_000, 1_000_000)
      for (const [command, looks] of all) {
        const { event } = rig.apply(command)
        if (event && affectsPath(top, true, event.node.key)) view.apply(event)
        if (!looks) continue
        const nodes = [...view.nodes.values()].filter(({ path }) => path !== top)
        const expected = nodes.map(({ path, dir, value }) => (dir ? path : `${path}=${value}`))
        expect(flat(directoryTreeOf(top, view.nodes).root, top === '/' ? top : `${top}/`).sort()).toEqual(
          expected.sort(),
        )
      }
    }),
  )
})
