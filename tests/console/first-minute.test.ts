/**
 * What somebody new sees: `npm start`, a browser, and within a minute the cluster, a key that changes and a service that dies.
 *
 * This one member listens where every installation does: at port 2379, where no other test is.
 */
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { KeysClient } from '../support/keys-client.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

const MINUTE_MS = 60_000

test('within a minute after npm start one sees the cluster, a key that changes, and a service that dies', async () => {
  const beganMs = performance.now()
  const folder = await scratchDir()
  const started = startChild('npm', ['start', '--', '--data-dir', folder], { group: true })
  await started.untilOutput(/^musterd is ready: /m)

  const url = 'http://127.0.0.1:2379'
  const page = await openConsole(url)
  await page.getByText('Leader: default').waitFor()

  const client = new KeysClient()
  await client.put(url, '/message', { value: 'Hello' })
  await page.getByRole('navigation').getByRole('link', { name: 'Keys' }).click()
  await page.getByRole('treeitem', { name: 'message' }).getByRole('link').click()
  await page.getByText('Hello', { exact: true }).first().waitFor()
  await client.put(url, '/message', { value: 'Good bye' })
  await page.getByText('Good bye', { exact: true }).first().waitFor()

  await client.put(url, '/services/web/host1:web:80', { value: '10.0.0.1:80', ttl: 2 })
  await page.getByRole('navigation').getByRole('link', { name: 'Services' }).click()
  await page.getByText('no instances', { exact: true }).waitFor()
  expect(performance.now() - beganMs).toBeLessThan(MINUTE_MS)
})
