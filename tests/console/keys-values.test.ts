/** Tests values on the Keys page: viewing, editing, and concurrent edits of the same key. */
import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { clusterOfFile } from '../support/cluster.ts'

const cluster = clusterOfFile({ members: 1 })

async function put(key: string, value: string, more: Readonly<Record<string, string>> = {}): Promise<void> {
  const { client, urls } = cluster()
  const { status } = await client.put(urls[0] ?? '', encodeKey(key), { value, ...more })
  expect(status).toBeLessThan(300)
}

async function storedAt(key: string): Promise<string | undefined> {
  const { client, urls } = cluster()
  return (await client.get(urls[0] ?? '', encodeKey(key))).body?.node?.value
}

function encodeKey(key: string): string {
  return key.split('/').map(encodeURIComponent).join('/')
}

function openKey(key: string): Promise<Page> {
  return openConsole(cluster().urls[0] ?? '', `#/keys${encodeKey(key)}`)
}

/** The value as it is shown, and while it is changed. */
function shown(page: Page): Locator {
  return page.getByRole('textbox', { name: /^(Value|New value)$/ })
}

async function edit(page: Page, text: string): Promise<void> {
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'New value' }).fill(text)
}

test('a value is read-only until the user clicks Edit', async () => {
  await put('/values/plain', 'one\ntwo')
  const page = await openKey('/values/plain')
  await shown(page).getByText('two').waitFor()
  expect(await shown(page).getAttribute('contenteditable')).toBe('false')
  await edit(page, 'three')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  await shown(page).getByText('three').waitFor()
  expect(await storedAt('/values/plain')).toBe('three')
})

test('Ctrl+S and Cmd+S save but never confirm a delete, and / focuses the search outside text fields', async () => {
  await put('/values/keyboard', 'old')
  const page = await openKey('/values/keyboard')
  for (const key of ['Control+s', 'Meta+s']) {
    await edit(page, key)
    await page.keyboard.type('/x')
    await page.keyboard.press(key)
    await page.getByRole('button', { name: 'Edit' }).waitFor()
    expect(await storedAt('/values/keyboard')).toBe(`${key}/x`)
  }
  await edit(page, 'behind the dialog')
  await page.getByRole('button', { name: 'Delete…' }).click()
  await page.getByRole('dialog').waitFor()
  await page.keyboard.press('Control+s')
  await page.keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })

  const focused = page.locator('input[type=search]:focus')
  await page.getByRole('tree').focus()
  await page.keyboard.type('//values')
  expect(await focused.inputValue()).toBe('/values')
  // Cluster has nothing to search, and leads to the keys.
  for (const [name, searched] of [
    ['Services', 'Services'],
    ['Live', 'Live'],
    ['Cluster', 'Keys'],
  ] as const) {
    await goTo(page, name)
    await page.keyboard.press('/')
    expect(await focused.inputValue()).toBe('')
    expect(await page.title()).toBe(`${searched} · muster`)
  }
  expect(await storedAt('/values/keyboard')).toBe('Meta+s/x')
})

test('indents JSON only on request, and preserves its number literals', async () => {
  const text = '{"big":12345678901234567890,"list":[1.0,{}],"text":"a,\\"b\\": {"}'
  await put('/values/limits.json', text)
  const page = await openKey('/values/limits.json')
  await shown(page).getByText(text).waitFor()
  await page.getByLabel('Indented').check()
  await shown(page).getByText('"big": 12345678901234567890,', { exact: true }).waitFor()
  expect(await storedAt('/values/limits.json')).toBe(text)
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('button', { name: 'Indent' }).click()
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  expect(await storedAt('/values/limits.json')).toBe(
    '{\n  "big": 12345678901234567890,\n  "list": [\n    1.0,\n    {}\n  ],\n  "text": "a,\\"b\\": {"\n}',
  )
})

test('warns about invalid JSON and YAML, but still allows saving', async () => {
  await put('/values/broken.json', '{"a": 1,, }')
  await put('/values/broken.yaml', 'a: [1, 2\nb: 3')
  const page = await openKey('/values/broken.json')
  await page.getByText('This is not valid JSON').waitFor()
  await edit(page, '{"a": 1}')
  await page.getByText('This is not valid JSON').waitFor({ state: 'detached' })
  await page.getByRole('textbox', { name: 'New value' }).fill('{"a": }')
  await page.getByText('This is not valid JSON').waitFor()
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  expect(await storedAt('/values/broken.json')).toBe('{"a": }')
  await page.getByRole('treeitem', { name: 'broken.yaml' }).getByRole('link').click()
  await page.getByText('This is not valid YAML').waitFor()
})

test.each(['{"a": 1}', '{\n"a": 1,\n"b": "x"\n}'])(
  'typing replaces a selection even before the editor receives selectionchange: %j',
  async (value) => {
    await put('/values/coloured.json', value)
    const page = await openKey('/values/coloured.json')
    await page.getByRole('button', { name: 'Edit' }).click()
    const editor = page.getByRole('textbox', { name: 'New value' })
    await editor.locator('span').first().waitFor()
    // A browser reports a new selection in a later task, and a key press can overtake that report.
    await page.evaluate(`addEventListener('selectionchange', (event) => event.stopPropagation(), true)`)
    await editor.fill('[2]')
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByRole('button', { name: 'Edit' }).waitFor()
    expect(await storedAt('/values/coloured.json')).toBe('[2]')
  },
)

test('the TTL counts down, and is kept when the value is edited', async () => {
  await put('/values/lease', 'mine', { ttl: '500' })
  const page = await openKey('/values/lease')
  await page.getByText(/^8 min (20|1\d) s$/).waitFor()
  await page.getByText(/^8 min 1[0-8] s$/).waitFor()
  await edit(page, 'still mine')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  const { client, urls } = cluster()
  const { body } = await client.get(urls[0] ?? '', '/values/lease')
  expect(body?.node).toMatchObject({ value: 'still mine', ttl: expect.any(Number) })
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByLabel('Time to live').selectOption('No expiry')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText('Expires in').waitFor({ state: 'detached' })
})

test('when two users edit the same key, the second sees both versions before saving', async () => {
  await put('/values/shared', 'first')
  const slow = await openKey('/values/shared')
  await edit(slow, 'what I want')
  const fast = await openKey('/values/shared')
  await edit(fast, 'what the other wants')
  await fast.getByRole('button', { name: 'Save' }).click()
  await slow.getByText('Somebody changed this key while you were editing').waitFor()
  expect(await slow.getByRole('button', { name: 'Save' }).isDisabled()).toBe(true)
  await slow.getByRole('button', { name: 'Compare both versions' }).click()
  await slow.getByRole('textbox', { name: 'Current value' }).getByText('what the other wants').waitFor()
  await slow.getByRole('textbox', { name: 'New value' }).getByText('what I want').waitFor()
  expect(await storedAt('/values/shared')).toBe('what the other wants')
  // Back to what was there at first: a third change, which nobody has decided about either.
  await put('/values/shared', 'first')
  await slow.getByRole('button', { name: 'Compare both versions' }).click()
  await slow.getByRole('textbox', { name: 'Current value' }).getByText('first').waitFor()
  await slow.getByRole('textbox', { name: 'New value' }).fill('what both want')
  await slow.getByRole('button', { name: 'Save' }).click()
  await fast.getByRole('textbox', { name: 'Value' }).getByText('what both want').waitFor()
})

test('a save does not overwrite a concurrent change that the page has not received yet', async () => {
  await put('/values/deaf', 'first')
  const page = await openKey('/values/deaf')
  await edit(page, 'mine')
  // Between the click and the write somebody else is faster.
  await page.route(
    (url) => url.pathname === '/v2/keys/values/deaf',
    async (route) => {
      if (route.request().method() === 'PUT') await put('/values/deaf', 'theirs')
      await route.continue()
    },
  )
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText('Nothing was written: somebody else changed this key first.').waitFor()
  await page.getByRole('textbox', { name: 'Current value' }).getByText('theirs').waitFor()
  expect(await storedAt('/values/deaf')).toBe('theirs')
})

test('a TTL refresh by another client does not cause an edit conflict', async () => {
  await put('/values/renewed', 'before', { ttl: '500' })
  const page = await openKey('/values/renewed')
  await edit(page, 'after')
  const { client, urls } = cluster()
  await client.put(urls[0] ?? '', '/values/renewed', { ttl: 600, refresh: true, prevExist: true })
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  expect(await storedAt('/values/renewed')).toBe('after')
})

test('a key that is deleted during editing can be recreated with the edited value', async () => {
  await put('/values/gone', 'first')
  const page = await openKey('/values/gone')
  await edit(page, 'kept')
  const { client, urls } = cluster()
  await client.delete(urls[0] ?? '', '/values/gone')
  await page.getByRole('button', { name: 'Recreate it with this value' }).click()
  await page.getByRole('button', { name: 'Create', exact: true }).click()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  expect(await storedAt('/values/gone')).toBe('kept')
})

test('preserves CRLF line endings on save, and flags a binary value', async () => {
  await put('/values/windows', 'one\r\ntwo\r\n')
  const page = await openKey('/values/windows')
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'New value' }).press('Control+Home')
  await page.keyboard.type('zero ')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  expect(await storedAt('/values/windows')).toBe('zero one\r\ntwo\r\n')
  await put('/values/bytes', '\u0000\u0001PNG\ufffd')
  await page.getByRole('treeitem', { name: 'bytes' }).getByRole('link').click()
  await page.getByText('This value holds bytes that are not text.').waitFor()
})

test('shows only the start of a 5 MB value, and downloads the whole value', async () => {
  await put('/values/long', `begin${'x'.repeat(5_000_000)}end`)
  const page = await openKey('/values/long')
  await page.getByText('This value is long.').waitFor()
  await shown(page).getByText('begin').waitFor()
  expect(await page.getByRole('button', { name: 'Edit' }).isDisabled()).toBe(true)
  const [file] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Download' }).click(),
  ])
  let length = 0
  for await (const chunk of await file.createReadStream()) length += (chunk as Buffer).length
  expect(length).toBe(5_000_008)
})

test('renders HTML in key names and values as plain text in every part of the page', async () => {
  const name = '<img src=x onerror=alert(1)>'
  const names = [name, '%2F', 'with space', '🦊', 'שלום', 'x'.repeat(2000), "it's; $(id) &amp; <b>"]
  for (const one of names) await put(`/markup/${one}`, `<script>alert("${one.slice(0, 10)}")</script>`)
  const page = await openKey('/markup')
  page.on('dialog', () => expect.unreachable('markup ran'))
  for (const one of names) {
    await page.getByRole('treeitem', { name: one }).getByRole('link').click()
    await shown(page)
      .getByText(`<script>alert("${one.slice(0, 10)}")</script>`)
      .waitFor()
    await page.getByRole('button', { name: 'Changes' }).click()
    await page.getByRole('region', { name: 'Changes' }).getByText('<script>alert(').waitFor()
    await page.getByRole('navigation', { name: 'Path' }).getByText(one, { exact: true }).waitFor()
  }
  await page.getByRole('searchbox').fill('<img')
  await page.keyboard.press('Enter')
  await page.getByRole('list', { name: 'Found' }).getByText(name).waitFor()
  expect(await page.locator('main img, main script, main b').count()).toBe(0)
})
