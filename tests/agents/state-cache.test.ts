/** The cache of an agent is private, and is never believed when it is damaged or open to others. */
import { chmodSync, readdirSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { StateCache } from '../../src/agents/state-cache.ts'
import { LogBook } from '../support/render-rig.ts'
import { scratchDir } from '../support/scratch.ts'

test.each([
  ['cut short', (file) => truncateSync(file, 12)],
  ['empty', (file) => truncateSync(file, 0)],
  ['writable by all', (file) => chmodSync(file, 0o666)],
])('it comes back for the same agent, unless it is %s', async (_, spoil) => {
  const folder = join(await scratchDir(), 'cache')
  const log = new LogBook()
  const open = (identity = '/app') => new StateCache(folder, 'env', identity, log)
  const first = open()
  first.set('k', new Map([['a', 'é']]))
  await first[Symbol.asyncDispose]()
  const file = join(folder, ...readdirSync(folder))
  expect([folder, file].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600])
  expect([open().get('k'), open('/other').get('k'), log.lines]).toEqual([new Map([['a', 'é']]), undefined, []])
  spoil(file)
  expect([open().get('k'), log.lines]).toEqual([undefined, ['warn cannot use the cache: waiting for the store']])
})
