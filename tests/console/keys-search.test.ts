/** Tests that the search and the table of hidden keys on the Keys page show the store as it is. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { clusterOfFile } from '../support/cluster.ts'
import { clientOf, patientClientOf } from '../support/odd-server.ts'
import { ask, startWithUsers } from './users-rig.ts'

const cluster = clusterOfFile({ members: 1 })

async function search(page: Page, text: string): Promise<void> {
  await page.getByRole('searchbox').fill(text)
  await page.getByRole('searchbox').press('Enter')
}

test('a search finds keys that were written since the last one, after Enter and after typing', async () => {
  const client = patientClientOf(cluster().urls)
  await client.set('/again/a', 'hay')
  const page = await openConsole(cluster().urls[0], '#/keys/again')
  await page.getByText('1 entry').waitFor()
  await search(page, 'needle')
  await page.getByText('No path or value below /again matches.').waitFor()
  await client.set('/again/b', 'needle')
  await search(page, 'needle')
  await page.getByText('1 match below /again').waitFor()
  await client.set('/again/_c', 'thread')
  await page.getByRole('searchbox').fill('thread')
  await page.getByRole('list', { name: 'Found' }).getByRole('link', { name: '_c' }).waitFor()
})

test('a search covers the same directory while a hit is open, and the open directory after that', async () => {
  const client = patientClientOf(cluster().urls)
  for (const key of ['a/port', 'a/host', 'b/host']) await client.set(`/hits/${key}`, 'x')
  const page = await openConsole(cluster().urls[0], '#/keys/hits')
  await page.getByText('2 entries').waitFor()
  await search(page, 'port')
  await page.getByRole('link', { name: 'a/port' }).click()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  await page.getByRole('searchbox').clear()
  await search(page, 'host')
  await page.getByText('2 matches below /hits', { exact: true }).waitFor()
  await page.getByRole('navigation', { name: 'Path' }).getByRole('link', { name: 'a', exact: true }).click()
  await page.getByText('2 entries').waitFor()
  await search(page, 'host')
  await page.getByText('1 match below /hits/a').waitFor()
})

test('the first search of a user who may not read the root covers all paths that the user may read', async () => {
  const { url } = await startWithUsers('r', 'a')
  const root = clientOf([url], { auth: 'root:r' })
  for (const key of ['/one/deep/port', '/two/port', '/single/port', '/closed/port']) await root.set(key, '80')
  const read = ['/one/*', '/two*', '/single/port', '/missing/*']
  await ask(url, 'PUT', '/v2/auth/roles/some', 'root:r', { role: 'some', permissions: { kv: { read } } })
  await ask(url, 'PUT', '/v2/auth/users/bo', 'root:r', { user: 'bo', password: 'b', roles: ['some'] })
  const page = await openConsole(url, '#/keys')
  await page.evaluate(`sessionStorage.setItem('muster login /', 'bo:b')`)
  await page.reload()
  await page.getByText('Choose a directory.').waitFor()
  await search(page, 'port')
  await page.getByText('3 matches in what you may read below /').waitFor()
  const hits = page.getByRole('list', { name: 'Found' }).getByRole('link')
  await expect.poll(() => hits.allTextContents()).toEqual(['one/deep/port', 'single/port', 'two/port'])
})

test('the table follows hidden keys that are changed, added and deleted', async () => {
  const client = patientClientOf(cluster().urls)
  for (const name of ['_changed', '_deleted']) await client.set(`/veiled/${name}`, 'old')
  const page = await openConsole(cluster().urls[0], '#/keys/veiled')
  await page.getByText('0 entries').waitFor()
  await page.getByLabel('Hidden keys').check()
  await page.getByText('2 entries').waitFor()
  await client.set('/veiled/_changed', 'new')
  await client.delete('/veiled/_deleted')
  await client.set('/veiled/_added', 'fresh')
  await page.getByRole('row', { name: '_added fresh' }).waitFor()
  expect(await page.getByRole('row').allTextContents()).toEqual(['KeyValue', '_added fresh', '_changed new'])
})
