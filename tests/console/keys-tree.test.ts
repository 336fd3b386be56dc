/** Tests the tree of the Keys page: mouse and keyboard navigation, very large directories, and changes by other clients. */

import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { MusterClient } from '../../src/entry/client.ts'
import { openConsole } from '../support/browser.ts'
import { clusterOfFile, startCluster } from '../support/cluster.ts'

const cluster = clusterOfFile({ members: 1, args: ['--event-history=1000'] })

async function put(key: string, value: string): Promise<void> {
  const { client, urls } = cluster()
  const { status } = await client.put(urls[0] ?? '', encodeKey(key), { value })
  expect(status).toBeLessThan(300)
}

function encodeKey(key: string): string {
  return key.split('/').map(encodeURIComponent).join('/')
}

function openKeys(path = ''): Promise<Page> {
  return openConsole(cluster().urls[0] ?? '', `#/keys${encodeKey(path)}`)
}

function item(page: Page, name: string): Locator {
  return page.getByRole('treeitem').filter({ has: page.getByText(name, { exact: true }) })
}

test('shows a hint for an empty store, and shows the first key as soon as it is written', async () => {
  const { urls, client } = await startCluster({ members: 1 })
  const [url = ''] = urls
  const page = await openConsole(url, '#/keys')
  await page.getByText('There are no keys yet.').waitFor()
  await client.put(url, '/greeting', { value: 'hello' })
  await item(page, 'greeting').waitFor()
  await page.getByText('There are no keys yet.').waitFor({ state: 'detached' })
})

test('clicking opens a directory and updates the URL, and Back returns to the previous one', async () => {
  await put('/mouse/inner/key', 'found it')
  const page = await openKeys()
  await item(page, 'mouse').getByRole('link').click()
  await item(page, 'inner').getByRole('link').click()
  await item(page, 'key').getByRole('link').click()
  await page.getByText('found it').waitFor()
  expect(page.url()).toMatch(/#\/keys\/mouse\/inner\/key$/)
  await page.goBack()
  await page.getByText('1 entry').waitFor()
  expect(page.url()).toMatch(/#\/keys\/mouse\/inner$/)
  expect(await item(page, 'inner').getAttribute('aria-selected')).toBe('true')
})

test('a directory lists its keys and values, truncates long values, and updates live', async () => {
  await put('/table/host', 'db1')
  await put('/table/long', 'x'.repeat(100_000))
  await put('/table/none', '')
  await put('/table/sub/key', '1')
  const page = await openKeys('/table')
  const rows = () => page.getByRole('table').locator('tbody tr').allTextContents()
  await expect.poll(rows).toEqual(['host db1', `long ${'x'.repeat(200)}…`, 'none empty', 'sub/ directory'])
  // Folded in the tree, it is still the open directory.
  await item(page, 'table').locator('button').click()
  await item(page, 'host').waitFor({ state: 'detached' })
  await put('/table/host', 'db2')
  await put('/table/added', 'new')
  await cluster().client.delete(cluster().urls[0] ?? '', '/table/long')
  await expect.poll(rows).toEqual(['added new', 'host db2', 'none empty', 'sub/ directory'])
  await page.getByRole('table').getByRole('link', { name: 'host' }).click()
  await page.getByRole('textbox', { name: 'Value' }).getByText('db2').waitFor()
})

test('opening the URL of a key expands its parent directories', async () => {
  await put('/linked/a/b', 'by address')
  const page = await openKeys('/linked/a/b')
  await page.getByText('by address').waitFor()
  expect(await item(page, 'b').getAttribute('aria-level')).toBe('4')
  expect(await item(page, 'linked').getAttribute('aria-expanded')).toBe('true')
})

test('the tree supports keyboard navigation', async () => {
  for (const name of ['one', 'three', 'two']) await put(`/keyboard/${name}`, `number ${name}`)
  const page = await openKeys('/keyboard')
  await item(page, 'two').waitFor()
  const active = async (): Promise<string> => {
    const id = await page.getByRole('tree').getAttribute('aria-activedescendant')
    return (await page.locator(`[id="${id}"]`).textContent()) ?? ''
  }
  const press = async (key: string, name: string): Promise<void> => {
    await page.keyboard.press(key)
    await expect.poll(active).toContain(name)
  }
  await page.getByRole('tree').focus()
  await press('ArrowRight', 'one')
  await press('ArrowDown', 'three')
  await press('ArrowUp', 'one')
  await press('t', 'three')
  await press('ArrowLeft', 'keyboard')
  await press('Home', '/')
  await press('k', 'keyboard')
  await page.keyboard.press('ArrowLeft')
  await item(page, 'two').waitFor({ state: 'detached' })
  await page.keyboard.press('ArrowRight')
  await item(page, 'two').waitFor()
  await press('ArrowRight', 'one')
  await page.keyboard.press('Enter')
  await page.getByText('number one').waitFor()
  expect(page.url()).toMatch(/#\/keys\/keyboard\/one$/)
})

test('shows writes and deletes by other clients, and expirations, without a reload', async () => {
  const { client, urls } = cluster()
  const [url = ''] = urls
  await put('/live/first', 'old')
  const page = await openKeys('/live/first')
  await page.getByText('old', { exact: true }).waitFor()
  await put('/live/first', 'new')
  await page.getByText('new', { exact: true }).waitFor()
  await put('/live/second/deep', '2')
  await item(page, 'second').waitFor()
  await client.delete(url, '/live/second', { recursive: true })
  await item(page, 'second').waitFor({ state: 'detached' })
  await client.put(url, '/live/first', { value: 'short', ttl: 1 })
  await page.getByText('There is no such key.').waitFor()
  await item(page, 'first').waitFor({ state: 'detached' })
})

test('a hidden tab closes its event stream, and catches up when it becomes visible', async () => {
  await put('/unseen/first', '1')
  const page = await openKeys('/unseen')
  await item(page, 'first').waitFor()
  const turn = (isHidden: boolean) =>
    page.evaluate(`
      Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true })
      document.dispatchEvent(new Event('visibilitychange'))`)
  const isLetGo = page.waitForEvent('requestfailed', (one) => one.url().includes('/v1/events'))
  await turn(true)
  await isLetGo
  await put('/unseen/second', '2')
  await turn(false)
  await item(page, 'second').waitFor()
})

test('the tree resynchronizes after missing more changes than the event history holds', async () => {
  await put('/gap/old', '1')
  const page = await openKeys('/gap')
  await item(page, 'old').waitFor()
  const { client, urls, members } = cluster()
  // The member ends, and with it the watch. The next one gets no answer before it is too late.
  await page.route(/\/v1\/events/, (route) => route.abort())
  await members[0]?.kill()
  await cluster().start()
  await page.getByText('This page may be out of date. The connection for live updates is lost.').waitFor()
  await client.delete(urls[0] ?? '', '/gap/old')
  await put('/gap/new', '1')
  for (let at = 0; at < 1200; at += 1) await put('/noise', `${at}`)
  await page.unroute(/\/v1\/events/)
  await item(page, 'new').waitFor()
  expect(await item(page, 'old').count()).toBe(0)
  await put('/gap/newer', '1')
  await item(page, 'newer').waitFor()
})

test('opens, scrolls and updates a directory with 100,000 children', async () => {
  const [url = ''] = cluster().urls
  await using writer = new MusterClient({ endpoints: [url], timeoutMs: 60_000 })
  for (let from = 0; from < 100_000; from += 10_000) {
    const values = Array.from({ length: 10_000 }, (_, at) => `${from + at}`)
    await writer.txn({
      changes: values.map((value) => ({ action: 'set', key: `/many/${value.padStart(6, '0')}`, value })),
    })
  }
  const page = await openKeys('/many')
  await page.getByText('100,000 entries').waitFor()
  const table = page.getByRole('table').locator('tbody tr')
  expect(await table.count()).toBe(100)
  await page.getByRole('button', { name: 'Next' }).click()
  await page.getByText('101–200 of 100,000').waitFor()
  expect(await table.first().textContent()).toBe('000100 100')
  await page.getByRole('tree').focus()
  await page.keyboard.press('End')
  await put('/many/099999a', 'last of all')
  await page.getByText('100,001 entries').waitFor()
  await page.keyboard.press('ArrowDown')
  await page.keyboard.press('ArrowUp')
  await item(page, '099999').waitFor()
  expect(await item(page, '099999').getAttribute('aria-posinset')).toBe('100000')
  expect(await page.getByRole('treeitem').count()).toBeLessThan(150)
  await item(page, '099998').getByRole('link').click()
  await page.getByText('99998', { exact: true }).waitFor()
}, 300_000)
