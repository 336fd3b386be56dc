/** Tests the console behind a real nginx on a separate port, with a host name and without TLS: with no login, and with two kinds of login. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { clusterOfFile } from '../support/cluster.ts'
import { isInstalled } from '../support/installed.ts'
import { serverThat } from '../support/reporting-member.ts'
import { startNginx } from './proxies-rig.ts'
import { ask, startWithUsers } from './users-rig.ts'

const cluster = clusterOfFile({ members: 1 })
const withNginx = test.skipIf(!isInstalled('nginx'))
const FORWARDS = 'proxy_set_header X-Forwarded-Host $host;'
const BASIC = 'auth_basic muster; auth_basic_user_file users;'

async function save(page: Page, value: string): Promise<void> {
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'New value' }).fill(value)
  await page.getByRole('button', { name: 'Save' }).click()
}

async function savesAndSearches(page: Page, member: string, login = ''): Promise<void> {
  await save(page, 'green')
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  expect((await ask(member, 'GET', '/v2/keys/colour', login)).text).toContain('"value":"green"')
  await page.getByRole('searchbox').fill('green')
  await page.keyboard.press('Enter')
  await page.getByText('1 match below /').waitFor()
}

async function memberWithColour(): Promise<string> {
  const [url = ''] = cluster().urls
  await cluster().client.put(url, '/colour', { value: 'blue' })
  return url
}

withNginx(
  'behind nginx, the console saves and watches keys, and a page on another port of the same host cannot write',
  async () => {
    const member = await memberWithColour()
    const url = await startNginx(member, FORWARDS)
    const page = await openConsole(url, '#/keys/colour')
    await savesAndSearches(page, member)
    // With nothing to send yet, a proxy that buffers holds back even the headers of a watch.
    await page.goto(`${url}/muster/console/#/services`)
    await page.getByText('No services are registered').waitFor()
    await cluster().client.put(member, '/services/web/one', { value: '10.0.0.1:80' })
    await page.getByText('1 passing').first().waitFor()

    const site = await serverThat((_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end())
    const other = await page.context().newPage()
    await other.goto(site.replace('127.0.0.1', 'store.test'))
    const answer = other.waitForResponse(`${url}/v2/keys/inbox`)
    const post = (init: string) =>
      other.evaluate(`fetch('${url}/v2/keys/inbox', { method: 'POST', ${init} }).then(() => 'sent', () => 'blocked')`)
    await post("mode: 'no-cors', headers: { 'X-Muster-Console': '1' }")
    expect((await answer).status()).toBe(403)
    expect(await post("headers: { 'X-Muster-Console': '1' }")).toBe('blocked')
    expect((await ask(member, 'GET', '/v2/keys/inbox')).status).toBe(404)
  },
)

withNginx('the console reports a proxy that sends the wrong X-Forwarded-Host', async () => {
  const url = await startNginx(await memberWithColour(), 'proxy_set_header X-Forwarded-Host inner.test;')
  const page = await openConsole(url, '#/keys/colour')
  await save(page, 'green')
  await page.getByText('its X-Forwarded-Host must be store.test. Nothing was changed.').waitFor()
})

withNginx(
  'the console works behind a proxy that requires a session cookie, and reports when the session has ended',
  async () => {
    const member = await memberWithColour()
    const url = await startNginx(member, 'if ($cookie_session != good) { return 302 /login; }')
    const page = await openConsole(url, '#/keys/colour', { session: 'good' })
    await savesAndSearches(page, member)
    await page.context().clearCookies()
    await save(page, 'red')
    await page.getByText('Reload the page to log in there. Nothing was changed.').waitFor()
    await page.getByText('This page may be out of date. A proxy in front of the cluster asks for a login.').waitFor()
  },
)

withNginx(
  'the console works behind nginx auth_basic, and uses the same credentials when cluster authentication is enabled',
  async () => {
    const login = { username: 'root', password: 'secret' }
    const open = await memberWithColour()
    await savesAndSearches(await openConsole(await startNginx(open, BASIC), '#/keys/colour', { login }), open)

    const { url: closed } = await startWithUsers('secret', 'a')
    await ask(closed, 'PUT', '/v2/keys/colour', 'root:secret', { value: 'blue' })
    const page = await openConsole(await startNginx(closed, BASIC), '#/keys/colour', { login })
    await savesAndSearches(page, closed, 'root:secret')
  },
)
