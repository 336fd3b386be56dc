/** Tests that an edit on the Keys page loses nothing: neither the user's draft, nor a TTL that somebody else has set. */
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { clusterOfFile } from '../support/cluster.ts'
import { patientClientOf } from '../support/odd-server.ts'

const cluster = clusterOfFile({ members: 1 })
const connect = () => patientClientOf(cluster().urls)

const editor = (page: Page) => page.getByRole('textbox', { name: 'New value' })
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click()

async function edit(key: string, text: string): Promise<Page> {
  const page = await openConsole(cluster().urls[0], `#/keys${key}`)
  await press(page, 'Edit')
  await editor(page).fill(text)
  return page
}

async function save(page: Page, key: string) {
  await press(page, 'Save')
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  return (await connect().get(key)).node
}

test.each([
  ['renewed', 100, 'refresh'],
  ['added without an event', undefined, 'refresh'],
  ['added by a write', undefined, 'set'],
] as const)('a save keeps a TTL that was %s during the edit', async (name, ttl, how) => {
  const client = connect()
  const key = `/ttl/${name.replaceAll(' ', '-')}`
  await client.set(key, 'old', { ttl })
  const page = await edit(key, 'new')
  await (how === 'refresh' ? client.refresh(key, { ttl: 9000 }) : client.set(key, 'old', { ttl: 9000 }))
  if (how === 'set') await page.getByText('Expires in').waitFor()
  const node = await save(page, key)
  expect(node.value).toBe('new')
  expect(node.ttl).toBeGreaterThan(8000)
})

test('a save keeps a TTL that is renewed between its read and its write', async () => {
  const client = connect()
  await client.set('/ttl/race', 'old', { ttl: 100 })
  const page = await edit('/ttl/race', 'new')
  let isRenewed = false
  await page.route(/\/v2\/keys\/ttl\/race/, async (route) => {
    if (route.request().method() === 'PUT' && !isRenewed) {
      isRenewed = true
      await client.refresh('/ttl/race', { ttl: 9000 })
    }
    await route.continue()
  })
  expect((await save(page, '/ttl/race')).ttl).toBeGreaterThan(8000)
})

test('a save with a TTL of its own asks before it replaces a TTL that was added during the edit', async () => {
  const client = connect()
  await client.set('/ttl/chosen', 'old')
  const page = await edit('/ttl/chosen', 'new')
  await page.getByLabel('Time to live').selectOption('seconds')
  await page.getByRole('spinbutton').fill('500')
  await client.refresh('/ttl/chosen', { ttl: 9000 })
  await press(page, 'Save')
  await page.getByText(/Nothing was written.*The key has a TTL/).waitFor()
  expect((await client.get('/ttl/chosen')).value).toBe('old')
  await client.refresh('/ttl/chosen', { ttl: 9000 })
  expect((await save(page, '/ttl/chosen')).ttl).toBeLessThanOrEqual(500)
})

test('the browser asks before a reload while a draft has changes, also on another page', async () => {
  await connect().set('/draft/reload', 'old')
  const page = await edit('/draft/reload', 'new')
  await goTo(page, 'Live')
  const asked = page.waitForEvent('dialog')
  await page.evaluate('void setTimeout(() => location.reload())')
  await (await asked).dismiss()
  await page.goBack()
  await editor(page).getByText('new').waitFor()
  await editor(page).fill('old')
  page.on('dialog', () => expect.unreachable('asked about a draft without changes'))
  await page.reload()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
})

test('a draft and its TTL survive a look at Changes, and "Restore this value" asks before it replaces them', async () => {
  const client = connect()
  for (const value of ['first', 'second']) await client.set('/draft/restore', value)
  const page = await edit('/draft/restore', 'mine')
  await page.getByLabel('Time to live').selectOption('seconds')
  await page.getByRole('spinbutton').fill('77')
  await press(page, 'Changes')
  await press(page, 'Restore this value')
  await press(page, 'Cancel')
  await press(page, 'Value')
  await editor(page).getByText('mine').waitFor()
  expect(await page.getByRole('spinbutton').inputValue()).toBe('77')
  await press(page, 'Changes')
  await press(page, 'Restore this value')
  await press(page, 'Replace my edit')
  await editor(page).getByText('first').waitFor()
  expect((await save(page, '/draft/restore')).value).toBe('first')
})

test('a comparison is still shown after a visit to another key', async () => {
  const client = connect()
  for (const name of ['compared', 'other']) await client.set(`/draft/${name}`, name)
  const page = await edit('/draft/compared', 'mine')
  await client.set('/draft/compared', 'theirs')
  await press(page, 'Compare both versions')
  await page.getByRole('treeitem', { name: 'other' }).getByRole('link').click()
  await page.getByRole('textbox', { name: 'Value', exact: true }).getByText('other').waitFor()
  await page.goBack()
  await page.getByRole('textbox', { name: 'Current value' }).getByText('theirs').waitFor()
  await editor(page).getByText('mine').waitFor()
})

test('Changes shows a TTL that was added, changed or removed', async () => {
  const client = connect()
  for (const ttl of [undefined, 600, 7200, undefined]) await client.set('/ttl/history', 'same', { ttl })
  const page = await openConsole(cluster().urls[0], '#/keys/ttl/history')
  await press(page, 'Changes')
  const items = page.getByRole('region', { name: 'Changes' }).getByRole('listitem')
  await items.first().waitFor()
  expect(await items.allTextContents()).toEqual([
    expect.stringMatching(/The TTL was removed\. It was to expire at \d/),
    expect.stringMatching(/TTL 2 h, until .* It was to expire at \d/),
    expect.stringMatching(/TTL 10 min, until .* It had none before/),
    expect.not.stringContaining('TTL'),
  ])
})
