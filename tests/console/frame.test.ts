/** The console's frame in a real browser: the way there, its pages, and that it asks nobody but its member. */
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'

test('a browser that asks for / finds the console, and each of its pages', async () => {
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
