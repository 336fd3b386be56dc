/** What the tests of export, import, move and delete do to a store and to the Keys page. */
import { text } from 'node:stream/consumers'
import type { Locator, Page } from 'playwright-core'
import { expect } from 'vitest'
import type { KeyNode } from '../../console/api/keys.ts'

export function press(place: Page | Locator, name: string): Promise<void> {
  return place.getByRole('button', { name, exact: true }).click()
}

/** The keys of a muster or an etcd. */
export function storeAt(url: string, login?: string) {
  const headers = login === undefined ? {} : { Authorization: `Basic ${btoa(login)}` }
  const send = async (method: string, target: string, body?: string | URLSearchParams): Promise<void> => {
    const response = await fetch(url + target, { method, headers, ...(body === undefined ? {} : { body }) })
    expect(response.status, await response.text()).toBeLessThan(300)
  }
  /** The node at a path and all that a listing shows below it. */
  const nodes = async (path: string): Promise<readonly KeyNode[]> => {
    const response = await fetch(`${url}/v2/keys${path}?recursive=true`, { headers })
    const { node } = (await response.json()) as { readonly node?: KeyNode }
    const flatten = (one: KeyNode): KeyNode[] => [one, ...(one.nodes ?? []).flatMap(flatten)]
    return node === undefined ? [] : flatten(node)
  }
  return {
    put: (key: string, form: Record<string, string>) => send('PUT', `/v2/keys${key}`, new URLSearchParams(form)),
    remove: (key: string) => send('DELETE', `/v2/keys${key}?recursive=true`),
    /** Writes many keys quickly. Only muster can. */
    async fill(directory: string, count: number): Promise<void> {
      const all = Array.from({ length: count }, (_, at) => ({ action: 'set', key: `${directory}/k${at}`, value: 'v' }))
      for (let at = 0; at < count; at += 5000)
        await send('POST', '/muster/v1/txn', JSON.stringify({ changes: all.slice(at, at + 5000) }))
    },
    nodes,
    /** By path: the value, or `dir`, and the TTL in whole hours if there is one. */
    async read(path: string): Promise<Record<string, string>> {
      const describe = ({ value = 'dir', ttl }: KeyNode) => (ttl ? `${value} for ${Math.round(ttl / 3600)} h` : value)
      return Object.fromEntries((await nodes(path)).map((node) => [node.key, describe(node)]))
    },
  }
}

export async function exportText(page: Page): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), press(page, 'Export')])
  return text(await file.createReadStream())
}

export function chooseFile(page: Page, content: string | Buffer): Promise<void> {
  const buffer = Buffer.from(content)
  return page.getByLabel('JSON file').setInputFiles({ name: 'keys.jsonl', mimeType: 'text/plain', buffer })
}

/** Opens the dialog with a file, and returns it. */
export async function startImport(page: Page, content: string | Buffer): Promise<Locator> {
  await press(page, 'Import…')
  await chooseFile(page, content)
  return page.getByRole('dialog')
}

export async function startMove(page: Page, to: string): Promise<void> {
  await press(page, 'Move…')
  await page.getByLabel('New path').fill(to)
  await press(page, 'Move')
}

/** Opens the dialog, waits for its count, and types the name. */
export async function confirmDelete(page: Page, name: string): Promise<void> {
  await press(page, 'Delete…')
  await page.getByText('will be deleted.').waitFor()
  await page.getByLabel('type its name').fill(name)
}

/** Lets `act` run just before the first such request of the page. */
export async function beforeRequest(page: Page, method: string, path: RegExp, act: () => Promise<unknown>) {
  let isFirst = true
  await page.route(path, async (route) => {
    if (isFirst && route.request().method() === method) {
      isFirst = false
      await act()
    }
    await route.fallback()
  })
}

export async function withoutTransactions(page: Page): Promise<void> {
  await page.route(/\/v1\/txn/, (route) => route.fulfill({ status: 404, body: '404 page not found\n' }))
}
