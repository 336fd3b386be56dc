/** Tests console login: which logins succeed, the error messages, and that the password does not leak. */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { goTo, logIn, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { ask, startWithUsers } from './users-rig.ts'

const ROOT_PASSWORD = 'pass:wörd & more'
const AL_PASSWORD = 'al-has-this-one'

test('prompts for a login when a page needs one, never leaks the password, and clears the session on logout', async () => {
  const { url, member } = await startWithUsers(ROOT_PASSWORD, AL_PASSWORD)
  const page = await openConsole(url, '#/users')
  const dialog = page.getByRole('dialog')
  await dialog.waitFor()

  await logIn(page, 'root', 'wrong')
  await dialog.getByText('The user or the password is wrong.').waitFor()
  await logIn(page, 'no-such-user', ROOT_PASSWORD)
  await dialog.getByText('The user or the password is wrong.').waitFor()
  await logIn(page, 'root', ROOT_PASSWORD)
  await page.getByRole('button', { name: 'Edit the user al' }).waitFor()
  expect(await dialog.count()).toBe(0)

  const addresses = await page.evaluate(() => performance.getEntriesByType('resource').map(({ name }) => name))
  const kept = String(await page.evaluate('JSON.stringify([{ ...localStorage }, document.cookie, history.state])'))
  for (const secret of [ROOT_PASSWORD, encodeURIComponent(ROOT_PASSWORD), 'pass:w', AL_PASSWORD]) {
    expect([page.url(), ...addresses, kept, member.output].filter((text) => text.includes(secret))).toEqual([])
  }

  await page.getByRole('button', { name: 'root · log out' }).click()
  // The page needs a login again.
  await dialog.waitFor()
  expect(await page.evaluate(() => sessionStorage.length)).toBe(0)
  expect(await page.getByText('registrar').count()).toBe(0)
  await page.keyboard.press('Escape')
  await page.getByText('Users and roles are shown to administrators.').waitFor()
})

test('a user with limited read access can log in, but cannot see the user list', async () => {
  const { url } = await startWithUsers(ROOT_PASSWORD, AL_PASSWORD)
  const page = await openConsole(url, '#/cluster')
  const dialog = page.getByRole('dialog')
  await page.getByRole('button', { name: 'Log in' }).click()
  await logIn(page, 'al', `${AL_PASSWORD}!`)
  await dialog.getByText('The user or the password is wrong.').waitFor()
  expect(await dialog.getByLabel('A path that this user may read').count()).toBe(0)
  await logIn(page, 'al', AL_PASSWORD)
  await page.getByRole('button', { name: 'al · log out' }).waitFor()

  await goTo(page, 'Users')
  await page.getByText('You are logged in as al').waitFor()
  for (const hidden of ['registrar', 'root', 'New user']) expect(await page.getByText(hidden).count()).toBe(0)
})

test('an event stream that needs authentication starts after login and delivers events', async () => {
  const { url } = await startWithUsers(ROOT_PASSWORD, AL_PASSWORD)
  const page = await openConsole(url, '#/live')
  await page.getByRole('dialog').waitFor()
  const following = page.waitForResponse((response) => response.url().includes('/v1/events') && response.ok())
  await logIn(page, 'root', ROOT_PASSWORD)
  await following
  await ask(url, 'PUT', '/v2/keys/seen', `root:${ROOT_PASSWORD}`, { value: '1' })
  await page.getByText('/seen').waitFor()
})

test('shows no login button when authentication is disabled', async () => {
  const { urls } = await startCluster({ members: 1 })
  const page = await openConsole(urls[0] ?? '', '#/users')
  await page.getByText('Authentication is disabled').waitFor()
  expect(await page.getByRole('button', { name: 'Log in' }).count()).toBe(0)
})

test('rejects a cross-site form post with 403', async () => {
  const { urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  const form = `<form method="post" action="${url}/v2/keys/inbox"><input name="value" value="from elsewhere"></form>`
  const site = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/html' }).end(`${form}<script>document.forms[0].submit()</script>`)
  })
  await new Promise<void>((done) => site.listen(0, '127.0.0.1', done))
  onTestFinished(() => {
    site.closeAllConnections()
    site.close()
  })
  const console = await openConsole(url)
  const page = await console.context().newPage()
  const answer = page.waitForResponse(`${url}/v2/keys/inbox`)
  await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}/`)
  expect((await answer).status()).toBe(403)
  expect((await ask(url, 'GET', '/v2/keys/inbox')).status).toBe(404)
})
