/** Tests the list of changes that a stopped rollout holds back, and its advice. */
import { expect, test } from 'vitest'
import { readCohorts } from '../../src/agents/rollout/version-reader.ts'
import { buildAttentionReport } from '../../src/attention/attention.ts'
import { LISTED_MAX, readSinceGood, rolloutsOf } from '../../src/attention/since-good.ts'
import { sets, startChanges } from '../support/changes-rig.ts'
import { stopRollout } from '../support/stopped-rollout.ts'
import { startWithUsersOn } from '../support/users-on.ts'

const sinceGood = async (client, source = client) =>
  [...(await readSinceGood(source, rolloutsOf(await readCohorts(client, undefined)))).values()][0]
const write = async (client, values, note?: string) => (await client.txn({ changes: sets(values), note })).index

test('lists the changes of all authors and paths, and advises one command that skips the live paths', async () => {
  const users = await startWithUsersOn(['/app/*', '/shared/*'])
  const [root, al] = [users.as('root:r'), users.as('al:a')]
  const good = await write(root, { '/app/a': '1' })
  const bad = await write(al, { '/app/a': 'typo', '/shared/b': '1' }, 'oops')
  await write(root, { '/app/live/x': '1', '/other': '1' })
  await root.set('/app/lock', '1', { ttl: 60 })
  const harmless = await write(root, { '/app/greeting': 'hello' })
  await stopRollout(root, 'web', ['/app', '/shared'], good, ['/app/live'])
  const revert = `muster revert /app /shared --except /app/live --to ${good}`.split(' ')
  expect(await sinceGood(root)).toMatchObject({
    changes: [
      { index: harmless, author: 'root', keys: ['/app/greeting'] },
      { index: bad, author: 'al', note: 'oops', keys: ['/app/a', '/shared/b'] },
    ],
    notice: undefined,
    revert,
  })
  const { items } = await buildAttentionReport((target, signal) => root.request('GET', target, { signal }))
  expect(items[0].text).toMatch(/it exited. Since the last good version: 2 changes by root, al$/)
  expect(items[0].steps[1].command).toEqual(revert)
})

test('says so if the user may not read a path, and lists the changes of the others', async () => {
  const users = await startWithUsersOn(['/_rollouts/*', '/app/*'])
  const root = users.as('root:r')
  await stopRollout(root, 'web', ['/app', '/secrets'], await write(root, { '/app/a': '1' }))
  await write(root, { '/app/a': '2', '/secrets/b': '2' })
  expect(await sinceGood(users.as('al:a'))).toMatchObject({
    changes: [{ keys: ['/app/a'] }],
    notice: expect.stringContaining('you may not read'),
  })
})

test('says so if the history begins after the last good version, or cannot be read', async () => {
  const { client } = await startChanges()
  const good = await write(client, { '/app/a': '1' })
  await write(client, { '/app/a': '2' })
  await stopRollout(client, 'web', ['/app'], good)
  const history = async (path, query) => {
    const page = await client.history(path, query)
    return { ...page, events: page.events.filter(({ node }) => node.modifiedIndex > good) }
  }
  const peek = client.peek.bind(client)
  expect(await sinceGood(client, { history, peek })).toMatchObject({
    changes: [{}],
    notice: expect.stringContaining('may not reach back'),
  })
  const { notice } = await sinceGood(client, { history: () => Promise.reject(new Error('busy')) })
  expect(notice).toBe('the history could not be read: busy')
})

test.for([
  ['the last good version has no index', ['/app'], 0, expect.stringContaining('is not known')],
  ['no key has changed', ['/other'], 1000, expect.stringContaining('has no change')],
  ['a path could be taken for an option', ['/app', '--yes'], 1, expect.anything()],
])('advises no revert if %s', async ([, paths, good, notice]) => {
  const { client } = await startChanges()
  await write(client, { '/app/a': '1', '/app/b': '1', '/app/c': '1' })
  await stopRollout(client, 'web', paths, good)
  const found = await sinceGood(client)
  expect([found.revert, found.notice]).toEqual([undefined, notice])
})

test('lists a bounded number of changes and keys, and counts the others', async () => {
  const { client } = await startChanges()
  await stopRollout(client, 'web', ['/app'], await write(client, { '/app/a': '1' }))
  for (let at = 0; at < LISTED_MAX.changes; at += 1) await client.set('/app/a', `v${at}`)
  await write(client, { '/app/a': '', '/app/b': '', '/app/c': '', '/app/d': '' })
  const { changes, omitted } = await sinceGood(client)
  expect([changes.length, omitted, changes[0].keys.length, changes[0].omittedKeys]).toEqual([50, 1, 3, 1])
})
