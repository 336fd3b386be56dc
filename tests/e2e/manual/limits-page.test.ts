/** Verifies docs/limits.md: its commands run in order and return the response that the page shows. */
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { MUSTERD } from '../../support/commands.ts'
import { memberArgs, planMembers } from '../../support/member-process.ts'
import { commandBlocks, Places } from '../../support/page-blocks.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

test('limits.md: an oversized value is rejected with the documented error', async () => {
  const blocks = commandBlocks('docs/limits.md')
  expect(blocks).toHaveLength(2)
  const [begin, write] = blocks
  const [spec] = await planMembers(['m1'], await scratchDir())
  if (spec === undefined || begin === undefined || write === undefined) throw new Error('one member, two blocks')
  const words = begin.commands.split(' ').slice(1)
  const member = startChild(NODE, [MUSTERD, ...words, ...memberArgs(spec)])
  await member.untilOutput(/^musterd is ready: /m)
  const places = new Places()
  places.set('127.0.0.1:2379', spec.clientPort)
  const client = startChild('bash', ['-c', await places.map(write.commands)])
  expect((await client.exited).code).toBe(0)
  expect(JSON.parse(client.stdout)).toEqual(JSON.parse(write.shown ?? ''))
})
