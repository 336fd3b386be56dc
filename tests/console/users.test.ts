/** Tests the Users page in a real browser: enabling authentication, creating users and roles, and checking their permissions. */
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { ask } from './users-rig.ts'

test('an administrator enables authentication, creates and edits a role and a user, and checks permissions', async () => {
  const { urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  const page = await openConsole(url, '#/users')
  const dialog = page.getByRole('dialog')
  const password = async (text: string): Promise<void> => {
    await dialog.locator('input[name=password]').fill(text)
    await dialog.locator('input[name=again]').fill(text)
  }

  await page.getByRole('button', { name: 'Enable' }).click()
  await dialog.locator('input[name=password]').fill('r1')
  await dialog.locator('input[name=again]').fill('r2')
  await dialog.getByRole('button', { name: 'Enable' }).click()
  await dialog.getByText('The two passwords differ.').waitFor()
  await password('r1')
  await dialog.getByLabel('read everything, and change nothing').check()
  await dialog.getByRole('button', { name: 'Enable' }).click()
  await page.getByText('Authentication is enabled').waitFor()
  await page.getByRole('button', { name: 'root · log out' }).waitFor()
  expect((await ask(url, 'GET', '/v2/keys/')).status).toBe(200)
  expect((await ask(url, 'PUT', '/v2/keys/a', '', { value: '1' })).status).toBe(401)

  const newRole = page.getByRole('button', { name: 'New role' })
  await newRole.click()
  await dialog.getByRole('button', { name: 'Cancel' }).click()
  await dialog.waitFor({ state: 'detached' })
  expect(await newRole.evaluate((button) => button.matches(':focus'))).toBe(true)
  await newRole.click()
  await dialog.getByLabel('Name').fill('<b>registrar<b>')
  await dialog.getByLabel('May read').fill('services/*')
  await dialog.getByRole('button', { name: 'Create' }).click()
  await dialog.getByText('"services/*" matches nothing').waitFor()
  await dialog.getByLabel('May read').fill('/services/*\n/flags')
  await dialog.getByRole('button', { name: 'Create' }).click()
  await dialog.waitFor({ state: 'detached' })

  await page.getByRole('button', { name: 'New user' }).click()
  await dialog.getByLabel('Name').fill('al')
  await password('a1')
  await dialog.getByLabel('<b>registrar<b>').check()
  await dialog.getByRole('button', { name: 'Create' }).click()
  await page.getByRole('button', { name: 'Edit the user al' }).waitFor()
  expect((await ask(url, 'GET', '/v2/keys/flags', 'al:a1')).status).toBe(404)

  await page.getByLabel('User', { exact: true }).fill('al')
  await page.getByLabel('Path', { exact: true }).fill('/services/web')
  const answers = page.getByLabel('Check permissions').getByRole('row')
  const said = async (): Promise<readonly string[]> =>
    (await answers.allInnerTexts()).map((text) => text.replace(/\s+/g, ' '))
  expect(await said()).toEqual([
    'Read yes role <b>registrar<b>: /services/*',
    'List or watch recursively yes role <b>registrar<b>: /services/*',
    'Write no no role of al allows it',
    'Delete with all below it no no role of al allows it',
  ])
  await page.getByLabel('Path', { exact: true }).fill('/services')
  expect((await said())[0]).toBe('Read yes as /services/, with role <b>registrar<b>: /services/*')

  await page.getByLabel('User', { exact: true }).fill('')
  expect((await said())[2]).toBe('Write no the role guest does not allow it')

  await page.getByRole('button', { name: 'Edit the role <b>registrar<b>' }).click()
  await dialog.getByLabel('May read').fill('/flags')
  await dialog.getByLabel('May write').fill('/services/*')
  await dialog.getByRole('button', { name: 'Save' }).click()
  await dialog.waitFor({ state: 'detached' })
  expect((await ask(url, 'PUT', '/v2/keys/services/a', 'al:a1', { value: '1' })).status).toBe(201)
  expect((await ask(url, 'GET', '/v2/keys/services/a', 'al:a1')).status).toBe(401)

  await page.getByRole('button', { name: 'Edit the user al' }).click()
  await dialog.getByLabel('<b>registrar<b>').uncheck()
  await dialog.getByLabel('root', { exact: false }).check()
  await password('a2')
  await dialog.getByRole('button', { name: 'Save' }).click()
  await dialog.waitFor({ state: 'detached' })
  expect((await ask(url, 'GET', '/v2/auth/users', 'al:a1')).status).toBe(401)
  expect(JSON.parse((await ask(url, 'GET', '/v2/auth/users/al', 'al:a2')).text).roles).toHaveLength(1)

  await page.getByRole('button', { name: 'Edit the user root' }).click()
  await password('r3')
  await dialog.getByRole('button', { name: 'Save' }).click()
  await dialog.waitFor({ state: 'detached' })
  // Still logged in, by the new password.
  await page.getByRole('button', { name: 'Delete the user al' }).click()
  await dialog.getByRole('button', { name: 'Delete' }).click()
  await page.getByRole('button', { name: 'Edit the user al' }).waitFor({ state: 'detached' })
  expect((await ask(url, 'GET', '/v2/auth/users/al', 'root:r3')).status).toBe(404)

  await page.getByRole('button', { name: 'Disable' }).click()
  await dialog.getByRole('button', { name: 'Disable' }).click()
  await page.getByText('Authentication is disabled. ').waitFor()
  expect((await ask(url, 'PUT', '/v2/keys/a', '', { value: '1' })).status).toBe(201)
})

test('enabling authentication revokes guest access, and needs confirmation if the peer port is open', async () => {
  const { urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  const everything = { kv: { read: ['/*'], write: ['/*'] } }
  await ask(url, 'PUT', '/v2/auth/roles/guest', '', { role: 'guest', permissions: everything })
  await ask(url, 'PUT', '/v2/auth/users/root', '', { user: 'root', password: 'r' })
  const page = await openConsole(url, '#/users')
  await page.route('**/muster/v1/cluster', async (route) => {
    const cluster = await (await route.fetch()).json()
    await route.fulfill({ json: { ...cluster, members: [{ ...cluster.members[0], isPeerPortOpen: true }] } })
  })
  const dialog = page.getByRole('dialog')
  await page.getByRole('button', { name: 'Enable' }).click()
  for (const name of ['password', 'again']) await dialog.locator(`input[name=${name}]`).fill('r')
  await dialog.getByRole('button', { name: 'Enable' }).click()
  await dialog.getByText('could bypass every login').waitFor()
  expect((await ask(url, 'GET', '/v2/keys/')).status).toBe(200)
  await dialog.getByLabel('admits only the members').check()
  await dialog.getByRole('button', { name: 'Enable' }).click()
  await page.getByText('Authentication is enabled').waitFor()
  expect((await ask(url, 'GET', '/v2/keys/')).status).toBe(401)
})

test('a read-only console shows no buttons on the Users page', async () => {
  const { urls } = await startCluster({ members: 1, args: ['--console', 'read-only'] })
  const page = await openConsole(urls[0] ?? '', '#/users')
  await page.getByText('There are no users yet.').waitFor()
  expect(await page.getByRole('main').getByRole('button').count()).toBe(0)
})
