/** The console loads code on demand. Code that arrives late must not undo what the user has chosen since. */
import type { Page, Route } from 'playwright-core'
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { clusterOfFile } from '../support/cluster.ts'

const cluster = clusterOfFile({ members: 1 })

/** Holds back the script that `act` makes the page ask for. @returns what ends the request, and waits until the page has reacted. */
async function holdScript(page: Page, name: RegExp, act: () => Promise<unknown>) {
  const asked = Promise.withResolvers<Route>()
  let isHeld = false
  await page.route(name, (route) => {
    if (isHeld) return route.continue()
    isHeld = true
    return asked.resolve(route)
  })
  await act()
  const route = await asked.promise
  return async (end: 'continue' | 'abort') => {
    await page.evaluate(`void (window.late = import(${JSON.stringify(route.request().url())}).catch(() => {}))`)
    await route[end]()
    await page.evaluate('late.then(() => new Promise((done) => requestAnimationFrame(() => setTimeout(done))))')
  }
}

test.each([
  ['arrives', 'continue'],
  ['fails to load', 'abort'],
] as const)(
  'a lazily loaded page that %s after the user has navigated away does not affect the current page',
  async (_, end) => {
    const page = await openConsole(cluster().urls[0] ?? '')
    await page.locator('main[data-page=cluster]').waitFor()
    const release = await holdScript(page, /\/parts\/page-/, () => page.getByRole('link', { name: 'Users' }).click())
    await goTo(page, 'Live')
    await release(end)
    expect(await page.getByRole('main').getAttribute('data-page')).toBe('live')
    expect(await page.getByRole('alert').allTextContents()).toEqual([])
  },
)

test('a YAML parser that loads after the user has switched to JSON does not replace the JSON error', async () => {
  const { client, urls } = cluster()
  await client.put(urls[0] ?? '', '/note', { value: 'plain' })
  const page = await openConsole(urls[0] ?? '', '#/keys/note')
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'New value' }).waitFor()
  const format = page.getByLabel('Format')
  const release = await holdScript(page, /\/parts\/browser-/, () => format.selectOption('yaml'))
  await format.selectOption('json')
  const fault = page.getByText('This is not valid JSON')
  await fault.waitFor()
  await release('continue')
  expect(await fault.count()).toBe(1)
})
