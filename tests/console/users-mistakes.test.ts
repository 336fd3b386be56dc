/** The Users page refuses mistakes with their real cause, and loses nothing when two administrators work at once. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { etcdctlVersion, startEtcdLike } from '../clients/etcd-servers.ts'
import { logIn, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { serveConsole } from './proxies-rig.ts'
import { ask, startWithUsers } from './users-rig.ts'

function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).last().click()
}

async function typePassword(page: Page, password: string): Promise<void> {
  for (const name of ['password', 'again']) await page.locator(`input[name=${name}]`).fill(password)
}

async function racesWithAnotherAdministrator(consoleUrl: string, url: string): Promise<void> {
  const page = await openConsole(consoleUrl, '#/users')
  const addUser = (user: string, password: string) => ask(url, 'PUT', `/v2/auth/users/${user}`, '', { user, password })
  await press(page, 'New user')
  await addUser('root', 'theirs')
  await addUser('bo', 'b')
  await page.getByLabel('Name').fill('root')
  await typePassword(page, 'mine')
  await press(page, 'Create')
  await page.getByText('The user root already exists').waitFor()
  await press(page, 'Cancel')

  await press(page, 'Edit the user bo')
  await ask(url, 'DELETE', '/v2/auth/users/bo')
  await typePassword(page, 'new')
  await press(page, 'Save')
  await page.getByText('The user bo has been deleted').waitFor()
  await ask(url, 'PUT', '/v2/auth/enable')
  expect((await ask(url, 'GET', '/v2/auth/users/bo', 'root:theirs')).status).toBe(404)
}

test('neither replaces the password of a user who was just created, nor revives one who was just deleted', async () => {
  const [url = ''] = (await startCluster({ members: 1 })).urls
  await racesWithAnotherAdministrator(url, url)
})

test.skipIf(etcdctlVersion() === undefined)(
  'the same holds on etcd, and there too a login ends with its password',
  async () => {
    const [etcd = ''] = await startEtcdLike({
      urls: [''],
      caFile: undefined,
      certificate: undefined,
      cluster: undefined,
    })
    const url = await serveConsole('--listen', ':0', '--endpoints', etcd)
    await racesWithAnotherAdministrator(url, etcd)
    const page = await openConsole(url, '#/users')
    await logIn(page, 'root', 'theirs')
    await page.getByRole('button', { name: 'New role' }).waitFor()
    await page.reload()
    await press(page, 'New role')
    await page.getByLabel('Name').fill('reader')
    await ask(etcd, 'PUT', '/v2/auth/users/root', 'root:theirs', { user: 'root', password: 'changed' })
    await press(page, 'Create')
    await page.getByText('Your login has ended').waitFor()
    await logIn(page, 'root', 'changed')
    await page.getByRole('button', { name: 'Edit the role reader' }).waitFor()
  },
)

test('refuses names and patterns that cannot work, and gives the reason of the member for its refusals', async () => {
  const { url, member } = await startWithUsers('r', 'a')
  await member.terminate()
  Object.assign(member.spec, { args: ['--enforce-login', '--initial-root-token-hash', '0'.repeat(64)] })
  await member.start()
  const page = await openConsole(url, '#/users')
  await logIn(page, 'root', 'r')
  const expectRefusal = async (button: string, text: string): Promise<void> => {
    await press(page, button)
    await page.getByRole('alert').getByText(text).waitFor()
  }
  await press(page, 'Disable')
  await expectRefusal('Disable', 'runs with --enforce-login: start the members without it first')
  await press(page, 'Cancel')

  await press(page, 'New role')
  for (const name of ['   ', '..', 'a/b']) {
    await page.getByLabel('Name').fill('muster:backup')
    await expectRefusal('Create', 'is a built-in role')
    await page.getByLabel('Name').fill(name)
    await expectRefusal('Create', 'A name must have 1 to 256 characters, and no slash')
  }
  await page.getByLabel('Name').fill('reader')
  for (const [pattern, reason] of [
    ['/app/*/db', 'a wildcard only at the end'],
    ['/a/*, /b/*', 'give each path separately'],
    ['/app//db', 'matches nothing'],
  ]) {
    await page.getByLabel('May read').fill(pattern)
    await expectRefusal('Create', reason)
  }
  expect((await ask(url, 'GET', '/v2/auth/roles/reader', 'root:r')).status).toBe(404)
})

test('the permission check says that a listing shows the values in a directory', async () => {
  const { url } = await startWithUsers('r', 'a')
  await ask(url, 'PUT', '/v2/auth/roles/registrar', 'root:r', { role: 'registrar', grant: { kv: { read: ['/app'] } } })
  const page = await openConsole(url, '#/users')
  await logIn(page, 'root', 'r')
  const check = page.getByRole('region', { name: 'Check permissions' })
  await check.getByLabel('User').fill('al')
  await check.getByLabel('Path').fill('/app/greeting')
  await check.getByRole('row', { name: 'Read yes in a listing of /app, with role registrar: /app' }).waitFor()
  await check.getByLabel('Path').fill('/services/../secret')
  await check.getByText('Names cannot be').waitFor()
})

test('keeps a filter in view for as long as it applies', async () => {
  const [url = ''] = (await startCluster({ members: 1 })).urls
  const users = Array.from({ length: 12 }, (_, n) => ({ user: `user-${n}`, roles: [] }))
  await ask(url, 'POST', '/muster/v1/access', '', { users, roles: [] })
  const page = await openConsole(url, '#/users')
  const filter = page.getByLabel('Filter users by name')
  await filter.fill('user-7')
  await press(page, 'Delete the user user-7')
  await press(page, 'Delete')
  await page.getByText('No name matches.').waitFor()
  await filter.fill('')
  await page.getByRole('button', { name: 'Edit the user user-8' }).waitFor()
})
