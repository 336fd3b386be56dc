/** Tests the actions of the Keys page: create, move, delete, search and history. */
import type { Locator, Page, Route } from 'playwright-core'
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { clusterOfFile } from '../support/cluster.ts'

const cluster = clusterOfFile({ members: 1 })

async function put(key: string, value: string): Promise<void> {
  const { client, urls } = cluster()
  const { status } = await client.put(urls[0] ?? '', encodeKey(key), { value })
  expect(status).toBeLessThan(300)
}

/** All keys below a directory that are not hidden, with their values. */
async function storedBelow(directory: string): Promise<Readonly<Record<string, string>>> {
  const { client, urls } = cluster()
  const { body } = await client.get(urls[0] ?? '', directory, { recursive: true })
  const found: Record<string, string> = {}
  const add = (node = body?.node): void => {
    if (node?.value !== undefined) found[node.key?.slice(directory.length + 1) ?? ''] = node.value
    for (const child of node?.nodes ?? []) add(child)
  }
  add()
  return found
}

function encodeKey(key: string): string {
  return key.split('/').map(encodeURIComponent).join('/')
}

function openKey(key: string): Promise<Page> {
  return openConsole(cluster().urls[0] ?? '', `#/keys${encodeKey(key)}`)
}

function press(place: Page | Locator, name: string): Promise<void> {
  return place.getByRole('button', { name, exact: true }).click()
}

test('creates a key and a directory, and never overwrites an existing key', async () => {
  await put('/make/taken', 'old')
  const page = await openKey('/make')
  const dialog = page.getByRole('dialog')
  await press(page, 'New…')
  await dialog.getByLabel('Path').fill('/make/taken')
  await dialog.getByLabel('Value').fill('new')
  await press(dialog, 'Create')
  await dialog.getByText('/make/taken exists already.').waitFor()
  await dialog.getByLabel('Path').fill('/make/../taken')
  await press(dialog, 'Create')
  await dialog.getByText('Names cannot be “.” or “..”.').waitFor()
  await dialog.getByLabel('Path').fill('/make/a b/100%')
  await dialog.getByLabel('Time to live').selectOption('Seconds…')
  await dialog.getByLabel('Seconds', { exact: true }).fill('300')
  await press(dialog, 'Create')
  await page.getByText(/^4 min \d+ s$/).waitFor()
  await press(page, 'New…')
  expect(await dialog.getByLabel('Path').inputValue()).toBe('/make/a b/')
  await page.keyboard.type('empty')
  await dialog.getByLabel('Directory').check()
  await press(dialog, 'Create')
  await page.getByText('0 entries').waitFor()
  expect(await storedBelow('/make')).toEqual({ taken: 'old', 'a b/100%': 'new' })
})

test('moves a key with its value, and rejects a destination that exists', async () => {
  await put('/move-key/from', 'value')
  await put('/move-key/taken', 'other')
  const page = await openKey('/move-key/from')
  await press(page, 'Move…')
  await page.getByLabel('New path').fill('/move-key/taken')
  await press(page, 'Move')
  await page.getByText('/move-key/taken exists already.').waitFor()
  await page.getByLabel('New path').fill('/move-key/deep/to')
  await press(page, 'Move')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  await page.getByRole('textbox', { name: 'Value' }).getByText('value').waitFor()
  expect(await storedBelow('/move-key')).toEqual({ taken: 'other', 'deep/to': 'value' })
})

test('moves a directory in one transaction, including a concurrent write to it', async () => {
  for (const name of ['a', 'b', '_hidden/d']) await put(`/at-once/from/${name}`, name)
  const page = await openKey('/at-once/from')
  const meanwhile = async (route: Route): Promise<void> => {
    await put('/at-once/from/b', 'newer')
    await route.continue()
  }
  await page.route(/\/v1\/txn/, meanwhile, { times: 1 })
  await press(page, 'Move…')
  await page.getByLabel('New path').fill('/at-once/to')
  await press(page, 'Move')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  expect(await storedBelow('/at-once')).toEqual({ 'to/a': 'a', 'to/b': 'newer' })
  expect(await storedBelow('/at-once/to/_hidden')).toEqual({ d: '_hidden/d' })
  const history = await fetch(`${cluster().urls[0]}/muster/v1/history?key=/at-once&limit=1`)
  expect(await history.text()).toContain('"note":"move /at-once/from to /at-once/to"')
})

test('without the transaction API, moves a directory key by key and keeps a concurrently changed source key', async () => {
  for (const name of ['a', 'b', 'deep/c', 'deep/_hidden/d']) await put(`/move/from/${name}`, name)
  const page = await openKey('/move/from')
  await page.route(/\/v1\/txn/, (route) => route.fulfill({ status: 404, body: '404 page not found\n' }))
  // Once the copy is there and before the old one is deleted, somebody writes to the old one.
  await page.route(
    (url) => url.pathname === '/v2/keys/move/from/b',
    async (route) => {
      if (route.request().method() === 'DELETE') await put('/move/from/b', 'newer')
      await route.continue()
    },
  )
  await press(page, 'Move…')
  await page.getByLabel('New path').fill('/move/to')
  await press(page, 'Move')
  const dialog = page.getByRole('dialog', { name: 'Partly moved' })
  await dialog.getByRole('link', { name: '/move/from/b' }).waitFor()
  expect(await storedBelow('/move')).toEqual({ 'from/b': 'newer', 'to/a': 'a', 'to/b': 'b', 'to/deep/c': 'deep/c' })
  expect(await storedBelow('/move/to/deep/_hidden')).toEqual({ d: 'deep/_hidden/d' })
})

test('does not delete a key that changed after the page loaded it', async () => {
  await put('/remove-key', 'old')
  const page = await openKey('/remove-key')
  await page.getByRole('textbox', { name: 'Value' }).getByText('old').waitFor()
  // Only the first try meets somebody who is faster.
  await page.route(
    (url) => url.pathname === '/v2/keys/remove-key',
    async (route) => {
      await put('/remove-key', 'new')
      await route.continue()
    },
    { times: 1 },
  )
  await press(page, 'Delete…')
  await press(page, 'Delete')
  await page.getByText('Nothing was deleted: somebody changed this key first.').waitFor()
  await page.getByRole('dialog').getByText('new', { exact: true }).waitFor()
  await press(page, 'Delete')
  await page.getByRole('treeitem', { name: 'remove-key' }).waitFor({ state: 'detached' })
})

test('deleting a directory shows the key count and requires typing the directory name', async () => {
  const all = ' all  of it '
  for (const name of ['a', 'deep/b', '_hidden/c']) await put(`/remove/${all}/${name}`, name)
  const page = await openKey(`/remove/${all}`)
  await press(page, 'Delete…')
  const dialog = page.getByRole('dialog')
  await dialog.getByText('3 keys and 2 directories (2 hidden) will be deleted.').waitFor()
  const button = dialog.getByRole('button', { name: 'Delete' })
  expect(await button.isDisabled()).toBe(true)
  await dialog.getByLabel('type its name').fill(all)
  await put(`/remove/${all}/late`, 'new')
  await button.click()
  await dialog.getByText(/^Nothing was deleted: .*late changed meanwhile/).waitFor()
  await dialog.getByText('4 keys').waitFor()
  await button.click()
  await page.getByRole('treeitem', { name: 'all of it' }).waitFor({ state: 'detached' })
  expect(await storedBelow('/remove')).toEqual({})
})

test('searches keys by path and by value below the open directory', async () => {
  for (const [name, value] of [
    ['here/web/port', '8080'],
    ['here/mail', 'smtp on PORT 25'],
    ['here/other', 'nothing'],
    ['elsewhere/port', '1'],
  ] as const)
    await put(`/search/${name}`, value)
  const page = await openKey('/search/here')
  await page.getByText('3 entries').waitFor()
  await page.getByRole('searchbox').fill('port')
  await page.keyboard.press('Enter')
  await page.getByText('2 matches below /search/here').waitFor()
  const found = page.getByRole('list', { name: 'Found' })
  expect(await found.getByRole('link').allTextContents()).toEqual(expect.arrayContaining(['web/port', 'mail']))
  expect((await found.locator('mark').allTextContents()).toSorted()).toEqual(['PORT', 'port'])
  await found.getByRole('link', { name: 'web/port' }).click()
  await page.getByRole('textbox', { name: 'Value' }).getByText('8080').waitFor()
  await page.getByRole('searchbox').fill('(port')
  await page.getByText('No path or value below /search/here matches.').waitFor()
  await page.getByRole('searchbox').fill('/search/elsewhere/port')
  await page.keyboard.press('Enter')
  await page.getByRole('treeitem', { name: 'elsewhere' }).waitFor()
  await page.getByRole('textbox', { name: 'Value' }).getByText('1').waitFor()
})

test('restores an earlier value from the history of a key', async () => {
  await put('/past/key', 'the quick fox')
  await put('/past/key', 'the slow fox')
  const page = await openKey('/past/key')
  await press(page, 'Changes')
  const changes = page.getByRole('region', { name: 'Changes' }).getByRole('listitem')
  await changes.first().getByText('quick').waitFor()
  expect(await changes.first().locator('del').textContent()).toBe('quick')
  expect(await changes.first().locator('ins').textContent()).toBe('slow')
  await put('/past/key', 'no fox')
  await changes.first().locator('ins').getByText('no').waitFor()
  expect(await changes.count()).toBe(3)
  await changes.last().getByRole('button', { name: 'Restore this value' }).click()
  expect(await storedBelow('/past')).toEqual({ key: 'no fox' })
  await press(page, 'Save')
  await page.getByRole('textbox', { name: 'Value', exact: true }).getByText('the quick fox').waitFor()
  expect(await storedBelow('/past')).toEqual({ key: 'the quick fox' })
})

test('shows the author and note of a transaction, and reverts it unless one of its keys has changed since', async () => {
  await put('/undo/size', '50')
  await put('/undo/host', 'db1')
  const changes = [
    { action: 'set', key: '/undo/size', value: '80' },
    { action: 'set', key: '/undo/host', value: 'db2' },
  ]
  await fetch(`${cluster().urls[0]}/muster/v1/txn`, { method: 'POST', body: JSON.stringify({ changes, note: 'grow' }) })
  const page = await openKey('/undo')
  await press(page, 'Changes')
  const listed = page.getByRole('region', { name: 'Changes' })
  const grown = listed.getByRole('listitem').filter({ hasText: 'grow' })
  await grown.getByText('127.0.0.1').waitFor()
  await listed.getByText('50 → 80').waitFor()

  await put('/undo/host', 'db3')
  await press(grown, 'Revert…')
  const dialog = page.getByRole('dialog')
  await dialog.getByText(/Nothing was written: \/undo\/host has been changed since by 127\.0\.0\.1/).waitFor()
  await press(dialog, 'Cancel')

  await put('/undo/host', 'db2')
  await press(grown, 'Revert…')
  await dialog.getByText('80 → 50').waitFor()
  await press(dialog, 'Revert')
  await listed.getByText(/revert of \d+ to \d+/).waitFor()
  expect(await storedBelow('/undo')).toEqual({ size: '50', host: 'db1' })
})

test('restores a deleted key from the history of its directory', async () => {
  await put('/lost/dir/key', 'precious')
  await put('/lost/dir/other', 'also')
  const { client, urls } = cluster()
  await client.delete(urls[0] ?? '', '/lost/dir/key')
  await client.delete(urls[0] ?? '', '/lost/dir', { recursive: true })
  const page = await openKey('/lost')
  await press(page, 'Changes')
  const changes = page.getByRole('region', { name: 'Changes' }).getByRole('listitem')
  await changes.first().getByText('The directory and its contents.').waitFor()
  for (const [at, name] of [
    [1, 'key'],
    [3, 'other'],
  ] as const) {
    await changes.nth(at).getByRole('link', { name }).waitFor()
    await press(changes.nth(at), 'Restore this value')
    await press(page, 'Create')
    await page.getByRole('button', { name: 'Edit' }).waitFor()
    await page.goBack()
    await page.getByRole('button', { name: 'Import…' }).waitFor()
    await press(page, 'Changes')
    await changes.first().getByText('created').waitFor()
  }
  expect(await storedBelow('/lost/dir')).toEqual({ key: 'precious', other: 'also' })
})

test('shows hidden keys when enabled, and updates an open hidden key live', async () => {
  await put('/veiled/_hidden/key', 'old')
  const page = await openKey('/veiled')
  await page.getByText('0 entries').waitFor()
  await page.getByLabel('Hidden keys').check()
  await page.getByRole('treeitem', { name: '_hidden' }).getByRole('link').click()
  await page.getByRole('treeitem', { name: 'key', exact: true }).getByRole('link').click()
  await page.getByRole('textbox', { name: 'Value' }).getByText('old').waitFor()
  await put('/veiled/_hidden/key', 'new')
  await page.getByRole('textbox', { name: 'Value' }).getByText('new').waitFor()
})

test('copies the key path and a curl command to the clipboard', async () => {
  await put("/copy/it's", 'x')
  const page = await openKey("/copy/it's")
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  const copied = () => page.evaluate<string>('navigator.clipboard.readText()')
  await press(page, 'Copy path')
  await page.getByText('Path copied.').waitFor()
  expect(await copied()).toBe("/copy/it's")
  await press(page, 'Copy as curl')
  await page.getByText('curl command copied.').waitFor()
  expect(await copied()).toBe(`curl '${cluster().urls[0]}/v2/keys/copy/it%27s'`)
})
