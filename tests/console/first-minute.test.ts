/**
 * Tests the first steps of a new user: run `npm start`, open a browser, and see the cluster, a key change and a service instance expire.
 */

import { test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { KeysClient } from '../support/keys-client.ts'
import { memberArgs, planMembers } from '../support/member-process.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

test('after npm start, the console shows the cluster, a key update and an expiring service instance', async () => {
  const [spec] = await planMembers(['default'], await scratchDir())
  const started = startChild('npm', ['start', '--', ...memberArgs(spec)], { group: true })
  await started.untilOutput(/^musterd is ready: /m)

  const url = `http://127.0.0.1:${spec.clientPort}`
  const page = await openConsole(url)
  await page.getByText('Leader: default').waitFor()

  const client = new KeysClient()
  await client.put(url, '/message', { value: 'Hello' })
  await goTo(page, 'Keys')
  await page.getByRole('treeitem', { name: 'message' }).getByRole('link').click()
  await page.getByText('Hello', { exact: true }).first().waitFor()
  await client.put(url, '/message', { value: 'Good bye' })
  await page.getByText('Good bye', { exact: true }).first().waitFor()

  await client.put(url, '/services/web/host1:web:80', { value: '10.0.0.1:80', ttl: 2 })
  await goTo(page, 'Services')
  await page.getByText('no instances', { exact: true }).waitFor()
})
