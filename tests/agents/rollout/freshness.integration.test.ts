/** Tests the check for changes that no coordinator has noticed, for many groups whose versions are not the hash of the keys. */
import { expect, test, vi } from 'vitest'
import { checkFreshness } from '../../../src/agents/rollout/freshness.ts'
import { readCohorts } from '../../../src/agents/rollout/version-reader.ts'
import { SEPARATE_SEARCHES_MAX } from '../../../src/client/keys/newest-change.ts'
import { sets, startChanges } from '../../support/changes-rig.ts'
import { startWithUsersOn } from '../../support/users-on.ts'

const MANY = Array.from({ length: 3 * SEPARATE_SEARCHES_MAX }, (_, at) => `/config/g${at}`)

/** Each path gets a key, and a group that has read it. */
async function addGroups(client, paths: readonly string[]): Promise<void> {
  const { index } = await client.txn({ changes: sets(Object.fromEntries(paths.map((path) => [`${path}/a`, '1']))) })
  const version = { id: 'other', index }
  const states = paths.map((path, at) => [
    `/_rollouts/g${at}/c/state`,
    JSON.stringify({ paths: [path], live: [`${path}/live`], good: version, target: version, round: 1 }),
  ])
  await client.txn({ changes: sets(Object.fromEntries(states)) })
}

async function pathsBehind(client): Promise<readonly string[]> {
  const checked = await checkFreshness(client, await readCohorts(client, undefined))
  return checked.flatMap(({ seenIndex, state }) => (seenIndex < 0 ? state.paths : [])).sort()
}

test('many groups share one search, which finds those whose configuration has changed', async () => {
  const { client } = await startChanges()
  await addGroups(client, [...MANY, '/config/team/gone', '/config/_hidden'])
  await client.set('/config/g1/a', '2')
  await client.set('/config/_hidden/a', '2')
  await client.delete('/config/team', { recursive: true })
  await client.set('/config/g2/live/a', '2')
  await client.set('/config/g3/lock', '2', { ttl: 60 })
  await client.mkdir('/config/g4/session', { ttl: 60 })
  await client.set('/config/g4/session/a', '2')
  const { modifiedIndex } = (await client.set('/config/g5/a', '2')).node
  await client.set('/_rollouts/g5/c/seen', `${modifiedIndex}`)
  const history = vi.spyOn(client, 'history')
  expect(await pathsBehind(client)).toEqual(['/config/_hidden', '/config/g1', '/config/team/gone'])
  expect([...new Set(history.mock.calls.map(([path]) => path))].sort()).toEqual(['/config', '/config/_hidden'])
})

test('a user who may not read the common directory still learns of changes in the readable paths', async () => {
  const users = await startWithUsersOn(['/_rollouts/*', ...MANY.slice(1).map((path) => `${path}/*`)])
  const root = users.as('root:r')
  await addGroups(root, MANY)
  await root.txn({ changes: sets({ '/config/g0/a': '2', '/config/g1/a': '2' }) })
  expect(await pathsBehind(users.as('al:a'))).toEqual(['/config/g1'])
})
