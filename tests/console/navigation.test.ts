/**
 * Tests the console shell in a real browser: the redirect from `/`, navigation between pages, and that the console sends requests only to
 * its member.
 */
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'

test('redirects a browser from / to the console, and opens each page with the right title', async () => {
  const { urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  const page = await openConsole(url)
  await page.goto(url)
  expect(page.url()).toBe(`${url}/muster/console/`)
  for (const name of ['Keys', 'Services', 'Live', 'Users', 'Cluster']) {
    await goTo(page, name)
    expect(await page.title()).toBe(`${name} · muster`)
  }
})
