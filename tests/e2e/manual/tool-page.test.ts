/** Verifies docs/tool.md: its CLI walkthrough runs in order against a member, and each command behaves as documented. */
import { expect, test } from 'vitest'
import { startCluster } from '../../support/cluster.ts'
import { openPage } from '../../support/page-shell.ts'

test('the CLI walkthrough in tool.md runs and prints the expected output', async () => {
  const { urls } = await startCluster({ members: 1 })
  const { blocks, start } = await openPage('tool.md', 1, urls.join())
  const child = start(blocks[0] ?? '')
  const { code } = await child.exited
  expect([code, child.stderr]).toEqual([0, ''])
  const said = child.stdout.split('\n')
  expect(said.slice(0, 5)).toEqual([
    'blue',
    'blue',
    '/config/',
    '/config/colour',
    expect.stringMatching(/^\{"action":"get"/),
  ])
  expect(said.slice(5, 9)).toEqual(['green', 'from a pipe', '', '[set] /config/colour'])
  expect(child.stdout).toMatch(/^cluster [0-9a-f]+, leader \w+, .*healthy$/m)
})
