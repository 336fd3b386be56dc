/** Tests the Rollouts page in a browser: its order, its search, and taking a stopped rollout back. */
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { sets } from '../support/changes-rig.ts'
import { clusterOfFile, startCluster } from '../support/cluster.ts'
import { clientOf, patientClientOf } from '../support/odd-server.ts'
import { finishRollout, stopRollout } from '../support/stopped-rollout.ts'
import { ask, startWithUsers } from './users-rig.ts'

const cluster = clusterOfFile({ members: 1 })

test('a stopped rollout shows all changes since the last good version as text, and the command that takes them back', async () => {
  const client = patientClientOf(cluster().urls)
  const { index } = await client.txn({ changes: sets({ '/app/a': '1' }) })
  await client.txn({ changes: sets({ '/app/a': 'typo' }), note: '<b>oops</b>' })
  await client.set('/app/greeting', 'hello')
  await stopRollout(client, 'web', ['/app'], index)
  const card = (await openConsole(cluster().urls[0], '#/rollouts')).getByRole('region', { name: 'web' })
  await card.getByText(`muster revert /app --to ${index}`).waitFor()
  expect(await card.getByRole('list', { name: 'Changes since' }).getByRole('listitem').allTextContents()).toEqual([
    expect.stringMatching(/^\/app\/greetingby 127\.0\.0\.1/),
    expect.stringMatching(/^\/app\/a<b>oops<\/b>by 127\.0\.0\.1/),
  ])
  expect(await card.textContent()).not.toContain('newest author')
})

test('lists a stopped rollout first, never calls unhealthy copies done, and can be searched', async () => {
  const client = patientClientOf(cluster().urls)
  await finishRollout(client, 'list-a', undefined)
  await finishRollout(client, 'list-b', undefined, 'its check fails')
  await finishRollout(client, 'list-c', 'its check fails')
  await stopRollout(client, 'list-z', ['/z'], (await client.set('/z/a', '1')).index)
  const page = await openConsole(cluster().urls[0], '#/rollouts')
  const headers = () => page.locator('.rollout header > :is(h2, .tag)').allTextContents()
  await page.getByRole('region', { name: 'list-a' }).waitFor()
  await page.getByRole('searchbox').fill('LIST-')
  await expect
    .poll(headers)
    .toEqual(['list-z', 'stopped', 'list-c', 'unhealthy', 'list-b', 'degraded', 'list-a', 'done'])
  expect(await page.getByRole('region', { name: 'list-c' }).locator('.good').count()).toBe(0)
  await page.getByRole('searchbox').fill('check list-b-1')
  await expect.poll(headers).toEqual(['list-b', 'degraded'])
  await page.getByRole('searchbox').fill('nowhere')
  await page.getByText('No rollout matches.').waitFor()
})

test('an unknown group is named, with a link to the groups that exist', async () => {
  await finishRollout(patientClientOf(cluster().urls), 'known', undefined)
  const page = await openConsole(cluster().urls[0], '#/rollouts/typo')
  await page.getByText('No copy runs in the group typo.').waitFor()
  await page.getByRole('link', { name: 'see all groups' }).click()
  await page.getByRole('region', { name: 'known' }).waitFor()
})

test('a card shows the difference with secrets masked, and takes it back in one transaction after a confirmation', async () => {
  const client = patientClientOf(cluster().urls)
  const good = { '/shop/pool': '50', '/shop/password': 'hunter1', '/shop/gone': 'here', '/shop/flags/x': 'off' }
  const { index } = await client.txn({ changes: sets(good) })
  await client.txn({ changes: sets({ '/shop/pool': '5000', '/shop/password': 'hunter2', '/shop/flags/x': 'on' }) })
  await client.delete('/shop/gone')
  // The hidden key keeps its new directory from being deleted.
  await client.txn({ changes: sets({ '/shop/new/key': '<b>x</b>', '/shop/new/_own': 'stays' }) })
  await stopRollout(client, 'shop', ['/shop'], index, ['/shop/flags'])
  const page = await openConsole(cluster().urls[0], '#/rollouts/shop')
  const differences = page.getByRole('region', { name: 'shop' }).getByRole('list', { name: 'Differences' })
  await differences.getByText('50 → 5000').waitFor()
  for (const text of ['/shop/gone was deleted', '<b>x</b>', 'This looks like a secret.'])
    await differences.getByText(text).waitFor()
  await page.getByRole('button', { name: 'Take back…' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByText('5000 → 50').waitFor()
  expect(await page.content()).not.toContain('hunter')
  await client.set('/shop/pool', '6000')
  await dialog.getByRole('button', { name: 'Revert' }).click()
  await dialog.getByText('Nothing was written: a key has changed meanwhile.').waitFor()
  await dialog.getByText('6000 → 50').waitFor()
  expect((await client.get('/shop/password')).value).toBe('hunter2')
  await dialog.getByRole('button', { name: 'Revert' }).click()
  await page.getByText(/^Took back the changes of .* muster revert \d+$/).waitFor()
  await expect
    .poll(() => differences.getByRole('listitem').allTextContents(), { timeout: 30_000 })
    .toEqual(['/shop/new was added'])
  for (const [key, value] of Object.entries({ ...good, '/shop/flags/x': 'on', '/shop/new/_own': 'stays' }))
    expect((await client.get(key)).value).toBe(value)
  expect(await client.peek('/shop/new/key')).toBeUndefined()
  const { events } = await client.history('/shop', { limit: 4 })
  expect(events.map(({ transaction }) => transaction)).toEqual(Array(4).fill(events[0]?.transaction))
  expect(events[0]?.transaction?.note).toBe(`revert to ${index}`)
})

test('only a user who may write the keys can take a rollout back', async () => {
  const { url } = await startWithUsers('r', 'a')
  const root = clientOf([url], { auth: 'root:r' })
  const { index } = await root.set('/team/pool', '50')
  await root.set('/team/pool', '5000')
  await stopRollout(root, 'team', ['/team'], index)
  const open = async (user: string, write: readonly string[]) => {
    const kv = { read: ['/team/*', '/_rollouts/team/*'], write }
    await ask(url, 'PUT', `/v2/auth/roles/${user}`, 'root:r', { role: user, permissions: { kv } })
    await ask(url, 'PUT', `/v2/auth/users/${user}`, 'root:r', { user, password: 'p', roles: [user] })
    const page = await openConsole(url, '#/rollouts/team')
    await page.evaluate(`sessionStorage.setItem('muster login /', '${user}:p')`)
    await page.reload()
    await page.getByText('50 → 5000').waitFor()
    return page
  }
  expect(await (await open('reader', [])).getByRole('button', { name: 'Take back…' }).count()).toBe(0)
  const page = await open('writer', ['/team/*'])
  await page.getByRole('button', { name: 'Take back…' }).click()
  await page.getByRole('button', { name: 'Revert' }).click()
  await page.getByText('The keys have the values of the last good version.').waitFor()
  expect((await root.get('/team/pool')).value).toBe('50')
})

test('a read-only console shows the difference without the button', async () => {
  const { urls } = await startCluster({ members: 1, args: ['--console=read-only'] })
  const client = patientClientOf(urls)
  const { index } = await client.set('/app/pool', '50')
  await client.set('/app/pool', '5000')
  await stopRollout(client, 'web', ['/app'], index)
  const page = await openConsole(urls[0], '#/rollouts')
  await page.getByText('50 → 5000').waitFor()
  expect(await page.getByRole('main').getByRole('button').count()).toBe(0)
})
