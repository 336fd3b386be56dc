/**
 * `node open-console.ts URL`: opens every page of the console in Chromium. Expects a cluster with the members m1 to m3 and the value
 * "Hello" in /message. Fails if a console asset does not load or a script throws.
 */
import assert from 'node:assert'
import { chromium } from 'playwright-core'

await using browser = await chromium.launch({ executablePath: '/usr/bin/chromium' })
const page = await browser.newPage()
page.setDefaultTimeout(90_000)
const problems: string[] = []
const kinds = new Set<string>()
page.on('pageerror', (error) => problems.push(String(error)))
page.on('response', (response) => {
  if (!response.url().includes('/muster/console/')) return
  if (response.ok()) kinds.add(response.request().resourceType())
  else problems.push(`${response.status()} for ${response.url()}`)
})

await page.goto(`${process.argv[2]}/`)
assert.deepEqual(problems, [])
await page.getByText(/Leader: m[123]/).waitFor()
const navigation = page.getByRole('navigation').first()
for (const link of await navigation.getByRole('link').all()) {
  await link.click()
  // A page that is left before its code has arrived never runs.
  await link.and(page.locator('[aria-current=page]')).waitFor()
}
await navigation.getByRole('link', { name: 'Keys' }).click()
await page.getByRole('treeitem', { name: 'message' }).getByRole('link').click()
await page.getByText('Hello', { exact: true }).first().waitFor()
assert.deepEqual(problems, [])
assert(kinds.has('script') && kinds.has('stylesheet'), `only these were loaded: ${[...kinds]}`)
