/** Somebody changes logins and permissions while a tab is open. */
import { expect, test } from 'vitest'
import { goTo, logIn, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { ask, startWithUsers } from './users-rig.ts'

const ROOT = 'root:r'

async function addToken(url: string): Promise<{ readonly id: string; readonly token: string }> {
  return JSON.parse((await ask(url, 'POST', '/muster/v1/tokens', ROOT, { user: 'al' })).text)
}

test('a revoked token ends the login, and a new login keeps the draft and the live updates', async () => {
  const { url } = await startWithUsers('r', 'a')
  const [first, second] = [await addToken(url), await addToken(url)]
  const page = await openConsole(url, '#/keys/services/web/1')
  await logIn(page, 'al', first.token)
  await page.getByRole('button', { name: 'Edit' }).click()
  const draft = page.getByRole('textbox', { name: 'New value' })
  await draft.fill('10.0.0.9:80')

  await ask(url, 'DELETE', `/muster/v1/tokens/${first.id}`, ROOT)
  const ended = page.getByRole('dialog').getByText('Your login has ended')
  await ended.waitFor()
  expect(await page.getByText(/log out|Permission denied/).count()).toBe(0)
  expect(await page.getByLabel('User', { exact: true }).inputValue()).toBe('al')
  await ask(url, 'PUT', '/v2/keys/services/web/meanwhile', ROOT, { value: '10.0.0.2:80' })
  await logIn(page, 'al', second.token)
  await page.getByRole('treeitem', { name: 'meanwhile' }).waitFor()
  expect(await draft.innerText()).toBe('10.0.0.9:80')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  expect((await ask(url, 'GET', '/v2/keys/services/web/1', ROOT)).text).toContain('10.0.0.9:80')

  // This page makes no requests of its own.
  await goTo(page, 'Users')
  await page.getByText('You are logged in as al').waitFor()
  await ask(url, 'DELETE', `/muster/v1/tokens/${second.id}`, ROOT)
  await ended.waitFor()
  await page.getByRole('button', { name: 'Cancel' }).click()
  await page.getByText('Log in at the top of this page').waitFor()
  expect(await page.evaluate(() => sessionStorage.length)).toBe(0)
})

test('a role that is granted or revoked takes effect in an open tab', async () => {
  const { url } = await startWithUsers('r', 'a')
  const page = await openConsole(url, '#/users')
  await logIn(page, 'al', 'a')
  await page.getByText('You are logged in as al').waitFor()
  await ask(url, 'PUT', '/v2/auth/users/al', ROOT, { user: 'al', grant: ['root'] })
  await page.getByRole('button', { name: 'New user' }).waitFor()

  await page.goto(`${url}/muster/console/#/keys/secret`)
  await page.getByRole('button', { name: 'Edit', exact: true }).waitFor()
  await ask(url, 'PUT', '/v2/auth/users/al', ROOT, { user: 'al', revoke: ['root'] })
  await page.getByText('of-the-chief').first().waitFor({ state: 'detached' })
  expect(await page.getByRole('dialog').count()).toBe(0)
})

test('offers a login when somebody else enables authentication', async () => {
  const { urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  await ask(url, 'PUT', '/v2/auth/users/root', '', { user: 'root', password: 'r' })
  const page = await openConsole(url, '#/users')
  await page.getByText('Authentication is disabled').waitFor()
  await ask(url, 'PUT', '/v2/auth/enable')
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click()
  await page.getByText('Log in at the top of this page').waitFor()
  await page.getByRole('banner').getByRole('button', { name: 'Log in' }).click()
  await logIn(page, 'root', 'r')
  await page.getByText('Authentication is enabled').waitFor()
})
