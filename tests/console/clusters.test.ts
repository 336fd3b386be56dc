/**
 * Tests the standalone console with several clusters and with a real etcd. Also tests that the rest of the console keeps working when one
 * page throws.
 */
import { expect, test } from 'vitest'
import { etcdctlVersion, startEtcdLike } from '../clients/etcd-servers.ts'
import { goTo, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { serveConsole } from './proxies-rig.ts'
import { ask, startWithUsers } from './users-rig.ts'

test('keeps a separate login for each cluster, and puts the selected cluster in the URL', async () => {
  const one = await startWithUsers('first', 'a')
  const two = await startWithUsers('second', 'a')
  const url = await serveConsole('--cluster', `one=${one.url}`, '--cluster', `two & more=${two.url}`)
  const page = await openConsole(url, '#/users')
  const dialog = page.getByRole('dialog')
  const logIn = async (password: string): Promise<void> => {
    await dialog.getByLabel('User', { exact: true }).fill('root')
    await dialog.getByLabel('Password', { exact: true }).fill(password)
    await dialog.getByRole('button', { name: 'Log in' }).click()
  }
  const users = page.getByRole('region', { name: 'Users' })

  await dialog.getByRole('heading', { name: 'Log in to one' }).waitFor()
  await logIn('first')
  await users.waitFor()
  await page.getByLabel('Cluster', { exact: true }).selectOption('two & more')
  await dialog.getByRole('heading', { name: 'Log in to two & more' }).waitFor()
  expect(page.url()).toBe(`${url}/muster/console/#two%20%26%20more/users`)
  await logIn('first')
  await dialog.getByText('The user or the password is wrong.').waitFor()
  await logIn('second')
  await users.waitFor()

  await page.getByRole('button', { name: 'root · log out' }).click()
  await dialog.waitFor()
  await page.goto(`${url}/muster/console/#one/users`)
  await users.waitFor()
  await page.getByRole('button', { name: 'root · log out' }).waitFor()
})

test.skipIf(etcdctlVersion() === undefined)(
  'shows live events and manages authentication when connected to a real etcd',
  async () => {
    const [etcd = ''] = await startEtcdLike({
      urls: [''],
      caFile: undefined,
      certificate: undefined,
      cluster: undefined,
    })
    const url = await serveConsole('--listen', ':0', '--endpoints', etcd)
    const put = (value: string) => ask(etcd, 'PUT', '/v2/keys/seen', '', { value })
    for (const value of ['first value', 'second value', 'third value']) await put(value)
    const page = await openConsole(url, '#/live')
    await page.getByText('3 events loaded').waitFor()
    await put('as it happens')
    await page.getByText('as it happens').waitFor()
    await page.goto(`${url}/muster/console/#/keys/seen`)
    await page.getByRole('button', { name: 'Changes' }).click()
    await expect
      .poll(() => page.getByRole('button', { name: 'Restore this value' }).count(), { timeout: 30_000 })
      .toBe(3)

    await goTo(page, 'Users')
    await page.getByRole('button', { name: 'Enable' }).click()
    const dialog = page.getByRole('dialog')
    await dialog.locator('input[name=password]').fill('r')
    await dialog.locator('input[name=again]').fill('r')
    await dialog.getByLabel('do nothing').check()
    await dialog.getByRole('button', { name: 'Enable' }).click()
    await page.getByText('Authentication is enabled').waitFor()
    expect((await ask(etcd, 'GET', '/v2/keys/')).status).toBe(401)
    await page.getByRole('button', { name: 'root · log out' }).click()
    await dialog.getByLabel('User', { exact: true }).fill('root')
    await dialog.getByLabel('Password', { exact: true }).fill('wrong')
    await dialog.getByRole('button', { name: 'Log in' }).click()
    await dialog.getByText('The user or the password is wrong.').waitFor()
    await dialog.getByLabel('Password', { exact: true }).fill('r')
    await dialog.getByRole('button', { name: 'Log in' }).click()
    await page.getByRole('button', { name: 'Edit the user root' }).waitFor()
  },
)

test('shows an error when a page fails to render, and the other pages keep working', async () => {
  const { urls } = await startCluster({ members: 1 })
  const page = await openConsole(urls[0] ?? '')
  await page.route('**/v2/auth/roles', (route) => route.fulfill({ json: { roles: [{ role: 'no rights at all' }] } }))
  await page.getByRole('link', { name: 'Users' }).click()
  await page.getByRole('alert').getByText('This page has failed').waitFor()
  await goTo(page, 'Live')
  expect(await page.getByRole('alert').count()).toBe(0)
})
