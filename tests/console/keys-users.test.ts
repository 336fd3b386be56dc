/** Tests the Keys page with limited permissions: users with access to part of the tree, and read-only consoles. */

import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { serviceAccess } from '../../bin/muster/users/access-file.ts'
import { MusterClient } from '../../src/entry/client.ts'
import { goTo, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { put as applyFile, wanted } from '../support/documents.ts'
import { confirmDelete, exportText, press, startImport, storeAt } from './keys-rig.ts'

/** A member with users on: `root:r`, and `al:a` who may read and write below `/app`. */
async function startWithUsers(): Promise<string> {
  const { urls, client } = await startCluster({ members: 1 })
  const [url = ''] = urls
  await client.put(url, '/app/web/port', { value: '80' })
  await client.put(url, '/other/secret', { value: 's' })
  const root = new MusterClient({ endpoints: [url], auth: 'root:r' })
  const put = async (target: string, body?: object): Promise<void> => {
    const { status } = await root.request('PUT', `/v2/auth/${target}`, body === undefined ? {} : { body })
    expect(status).toBeLessThan(300)
  }
  await put('users/root', { user: 'root', password: 'r' })
  await put('roles/part', { role: 'part', permissions: { kv: { read: ['/app/*'], write: ['/app/*'] } } })
  await put('users/al', { user: 'al', password: 'a', roles: ['part'] })
  await put('enable')
  await root.request('DELETE', '/v2/auth/roles/guest')
  await root.close()
  return url
}

/** Opens the page as somebody who logged in before. */
async function openAs(login: string, url: string, hash: string): Promise<Page> {
  const page = await openConsole(url, hash)
  await page.evaluate(`sessionStorage.setItem('muster login /', '${login}')`)
  await page.reload()
  return page
}

test('a user can browse and edit permitted paths, and sees "Permission denied" for other paths', async () => {
  const url = await startWithUsers()
  const page = await openAs('al:a', url, '#/keys')
  const readable = page.getByRole('navigation', { name: 'Paths that you may read' })
  await page.getByText('Choose a directory.').waitFor()
  expect(await page.getByRole('alert').count()).toBe(0)
  await readable.getByRole('link', { name: '/app' }).click()
  await page.getByRole('treeitem', { name: 'web' }).waitFor()
  await page.getByRole('searchbox').fill('/app/web')
  await page.keyboard.press('Enter')
  await page.getByText('1 entry').waitFor()
  await page.getByRole('searchbox').fill('PORT')
  await page.keyboard.press('Enter')
  await page.getByText('1 match below /app/web').waitFor()
  await page.getByRole('searchbox').clear()
  await page.getByRole('treeitem', { name: 'port' }).getByRole('link').click()
  await page.getByRole('textbox', { name: 'Value' }).getByText('80').waitFor()
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'New value' }).fill('81')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('textbox', { name: 'Value', exact: true }).getByText('81').waitFor()
  expect(await page.getByLabel('Hidden keys').count()).toBe(0)
  await page.getByRole('searchbox').fill('/other/secret')
  await page.keyboard.press('Enter')
  await page.getByText('Permission denied.').waitFor()
  const ofRoot = await openAs('root:r', url, '#/keys/other/secret')
  await ofRoot.getByRole('button', { name: 'Show', exact: true }).click()
  await ofRoot.getByRole('textbox', { name: 'Value' }).getByText('s').waitFor()
})

test('a read-only console shows no buttons that change keys', async () => {
  const { urls, client } = await startCluster({ members: 1, args: ['--console=read-only'] })
  const [url = ''] = urls
  await client.put(url, '/dir/key', { value: 'one' })
  await client.put(url, '/dir/key', { value: 'two' })
  const page = await openConsole(url, '#/keys/dir/key')
  await page.getByRole('textbox', { name: 'Value' }).getByText('two').waitFor()
  const buttons = async (): Promise<readonly string[]> =>
    page.getByRole('article').getByRole('button').allTextContents()
  expect(await buttons()).toEqual(['Copy path', 'Copy as curl', 'Value', 'Changes', 'Download'])
  await page.getByRole('button', { name: 'Changes' }).click()
  await page.getByRole('region', { name: 'Changes' }).getByText('two').waitFor()
  expect(await buttons()).toEqual(['Copy path', 'Copy as curl', 'Value', 'Changes'])
  await page.getByRole('navigation', { name: 'Path' }).getByRole('link', { name: 'dir' }).click()
  await page.getByText('1 entry').waitFor()
  expect(await buttons()).toEqual(['Export', 'Copy path', 'Copy as curl', 'Directory', 'Changes'])
})

test('moving a document keeps its structure and hidden keys, even if the user cannot list hidden keys', async () => {
  const url = await startWithUsers()
  await using client = new MusterClient({ endpoints: [url], auth: 'al:a' })
  await applyFile(client, wanted('l: [1]\n_opts: {a: true}', 'yaml', '/app/from'))
  const page = await openAs('al:a', url, '#/keys/app/from')
  await page.getByRole('button', { name: 'Move…' }).click()
  await page.getByLabel('New path').fill('/app/to')
  await page.getByRole('button', { name: 'Move', exact: true }).click()
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  expect((await client.document('/app')).value).toEqual({ to: { l: [1], _opts: { a: true } }, web: { port: '80' } })
})

test('a user who cannot list hidden keys is told that an export may lack them, and a delete keeps them', async () => {
  const url = await startWithUsers()
  const { put, read, remove } = storeAt(url, 'root:r')
  await put('/app/web/_state', { value: 'hidden' })
  const headerOf = (file: string): unknown => JSON.parse(file.slice(0, file.indexOf('\n')))
  const ofRoot = await exportText(await openAs('root:r', url, '#/keys/app'))
  expect(headerOf(ofRoot)).toMatchObject({ hidden: true, auth: true, guestRead: [] })
  const page = await openAs('al:a', url, '#/keys/app')
  const file = await exportText(page)
  await page.getByText('Hidden keys, whose names begin with “_”, may be missing').waitFor()
  expect(headerOf(file)).toMatchObject({ hidden: false, auth: true })
  expect(headerOf(file)).not.toHaveProperty('guestRead')

  await confirmDelete(page, 'app')
  await press(page, 'Delete')
  await page.getByRole('dialog', { name: 'Partly deleted' }).getByRole('link', { name: '/app/web' }).waitFor()
  expect(await read('/app')).toEqual({ '/app': 'dir', '/app/web': 'dir' })
  expect(await read('/app/web/_state')).toEqual({ '/app/web/_state': 'hidden' })
  await press(page, 'Close')

  // The user may write below /app, but not /app itself.
  const dialog = await startImport(page, file)
  await dialog.getByText('It may lack hidden keys.').waitFor()
  await remove('/app')
  await press(dialog, 'Import 1 key')
  await dialog.getByText('only root can check that the target protects').waitFor()
  await dialog.getByLabel('Import even if guests').check()
  await press(dialog, 'Import 1 key')
  await dialog.getByText('Wrote 1 key.').waitFor()
  expect(await read('/app/web/port')).toEqual({ '/app/web/port': '80' })
})

test('a service that logs in with its token gets a read-only view of its configuration, with secrets masked', async () => {
  const url = await startWithUsers()
  await using root = new MusterClient({ endpoints: [url], auth: 'root:r' })
  await root.request('POST', '/muster/v1/access', { body: serviceAccess('shop') })
  const { token, id } = JSON.parse(
    (await root.request('POST', '/muster/v1/tokens', { body: { user: 'shop', ttl: 7200 } })).text,
  )
  await root.set('/config/shop/db_password', 'hunter1')
  await root.set('/config/shop/db_password', 'hunter2')
  const page = await openAs(`shop:${token}`, url, '#/keys/config/shop')
  const buttons = () => page.getByRole('article').getByRole('button').allTextContents()
  const isShown = async () => /hunter/.test(await page.content())
  await page.getByRole('table').getByText('••••').waitFor()
  expect(
    await page.getByRole('navigation', { name: 'Paths that you may read' }).getByRole('link').allTextContents(),
  ).toEqual(['/config/shop', '/services'])
  expect([await buttons(), await isShown()]).toEqual([
    ['Export', 'Copy path', 'Copy as curl', 'Directory', 'Changes'],
    false,
  ])
  await page.getByRole('table').getByRole('link', { name: 'db_password' }).click()
  await page.getByText('This looks like a secret.').waitFor()
  await page.getByRole('button', { name: 'Changes' }).click()
  await page.getByRole('region', { name: 'Changes' }).getByRole('button', { name: 'Show' }).nth(1).waitFor()
  expect([await buttons(), await isShown()]).toEqual([
    ['Copy path', 'Copy as curl', 'Value', 'Changes', 'Show', 'Show'],
    false,
  ])
  await page.getByRole('button', { name: 'Value' }).click()
  await page.getByRole('region', { name: 'Value' }).getByRole('button', { name: 'Show' }).click()
  await page.getByText('hunter2').waitFor()
  await goTo(page, 'Rollouts')
  await page.getByRole('link', { name: 'shop', exact: true }).click()
  await page.getByText('No copy runs in the group shop.').waitFor()
  await goTo(page, 'Live')
  await page.getByRole('link', { name: '/config/shop' }).click()
  await page.getByRole('button', { name: 'Start from oldest' }).click()
  await page
    .getByRole('button', { name: /db_password.*••••/ })
    .first()
    .waitFor()
  expect(await isShown()).toBe(false)
  await goTo(page, 'Cluster')
  await page.getByText('leader').first().waitFor()
  expect(await page.getByRole('button', { name: /member|Remove/ }).count()).toBe(0)

  const ofRoot = await openAs('root:r', url, '#/users')
  await ofRoot
    .getByRole('region', { name: 'Tokens' })
    .getByRole('row', { name: new RegExp(`shop ${id} in [12] h`) })
    .waitFor()
  await ofRoot.getByRole('button', { name: `Revoke the token ${id}` }).click()
  await ofRoot.getByRole('dialog').getByRole('button', { name: 'Revoke' }).click()
  await ofRoot.getByText('There are no tokens.').waitFor()
})

test('a user who is not an administrator can change their own password', async () => {
  const url = await startWithUsers()
  const page = await openAs('al:a', url, '#/users')
  await page.getByRole('button', { name: 'Change your password…' }).click()
  await page.getByLabel('New password').fill('b')
  await page.getByLabel('Repeat password').fill('b')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  await using client = new MusterClient({ endpoints: [url], auth: 'al:b' })
  expect((await client.get('/app/web/port')).node.value).toBe('80')
})
