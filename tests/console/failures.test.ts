/**
 * Tests the console when the cluster fails. Every page warns that it may be out of date, and every failed write reports whether it may have
 * been applied.
 */
import type { Page, Route } from 'playwright-core'
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'

const UNKNOWN = 'The change may have been applied, or may still be.'
const NOTHING = 'Nothing was changed.'

function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).last().click()
}

test('while quorum is lost, every page warns that it is stale and a save reports an unknown outcome', async () => {
  const cluster = await startCluster()
  const leader = await cluster.leader()
  await cluster.client.put(leader.url, '/services/web/one', { value: '10.0.0.1:80' })
  const page = await openConsole(leader.url, '#/services')
  const colour = () => page.evaluate<string>("getComputedStyle(document.querySelector('.tag.good')).color")
  await page.getByText('1 passing').first().waitFor()
  const green = await colour()
  const editing = await openConsole(leader.url, '#/keys/services/web/one')
  await press(editing, 'Edit')
  await editing.getByRole('textbox', { name: 'New value' }).fill('10.0.0.2:80')

  await Promise.all((await cluster.followers()).map((member) => member.kill()))
  await press(editing, 'Save')
  const warning = page.getByText('This page may be out of date. This member has no leader or cannot reach a majority')
  await warning.waitFor()
  expect(await colour()).not.toBe(green)
  for (const name of ['Keys', 'Live', 'Users', 'Cluster']) {
    await goTo(page, name)
    expect(await warning.isVisible()).toBe(true)
  }
  await editing.getByText(UNKNOWN).waitFor()

  await cluster.start()
  await page.getByText('Healthy.').waitFor()
  expect(await page.getByText('out of date').count()).toBe(0)
})

test('every failed write reports whether it may have been applied', async () => {
  const { client, urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  await client.put(url, '/dir/key', { value: 'old' })
  await client.put(url, '/services/web/one', { value: '10.0.0.1:80' })
  await client.put(url, '/services/web/_meta/one', { value: '{"host":"10.0.0.1","port":80,"ttl":30}' })
  const page = await openConsole(url)
  const refusal = (cause: string) => ({ status: 500, json: { errorCode: 300, message: 'Raft Internal Error', cause } })
  let fail = (route: Route): Promise<void> => route.abort()
  await page.route(/\/v[12]\//, (route) => {
    const request = route.request()
    return request.method() === 'GET' || request.postData()?.includes('dryRun') ? route.continue() : fail(route)
  })
  /** Presses the button twice: the write times out, and then it finds a full queue. */
  const tryTwice = async (button: string): Promise<void> => {
    for (const [cause, said] of [
      ['etcdserver: request timed out', UNKNOWN],
      ['etcdserver: too many requests (proposalsMax reached)', NOTHING],
    ] as const) {
      fail = (route) => route.fulfill(refusal(cause))
      await press(page, button)
      await page.getByRole('alert').getByText(said).waitFor()
    }
    await page.keyboard.press('Escape')
  }
  const go = (hash: string) => page.goto(`${url}/muster/console/#/${hash}`)
  const dialog = page.getByRole('dialog')

  await press(page, 'Add a member')
  await dialog.getByLabel('Name').fill('b')
  await dialog.getByLabel('Peer URL').fill(url)
  await tryTwice('Add')

  await go('keys/dir')
  await press(page, 'New…')
  await dialog.getByLabel('Path').fill('/dir/new')
  await tryTwice('Create')
  await press(page, 'Move…')
  await dialog.getByLabel('New path').fill('/moved')
  await tryTwice('Move')
  await press(page, 'Delete…')
  await dialog.getByLabel('type its name').fill('dir')
  await tryTwice('Delete')
  await press(page, 'Import…')
  const file = { name: 'a.json', mimeType: 'application/json', buffer: Buffer.from('{"a":"1"}') }
  await dialog.getByLabel('JSON file').setInputFiles(file)
  await tryTwice('Import 1 key')
  await press(page, 'Changes')
  await press(page, 'Revert…')
  await tryTwice('Revert')

  await go('services')
  await page.getByRole('button', { name: /passing.*one/ }).click()
  await tryTwice('Drain')
  await go('users')
  await press(page, 'New role')
  await dialog.getByLabel('Name').fill('reader')
  await tryTwice('Create')

  await go('keys/dir/key')
  await page.getByRole('button', { name: 'Edit' }).waitFor()
  await press(page, 'Delete…')
  await tryTwice('Delete')
  await press(page, 'Edit')
  await page.getByRole('textbox', { name: 'New value' }).fill('new')
  await tryTwice('Save')
  fail = (route) => route.fulfill({ status: 504, contentType: 'text/html', body: '<h1>Gateway Timeout</h1>' })
  await press(page, 'Save')
  await page.getByText(`The proxy answered 504 Gateway Timeout. ${UNKNOWN}`).waitFor()
  // The member gets it, and its answer is lost.
  fail = (route) => route.fetch().then(() => route.abort())
  await press(page, 'Save')
  await page.getByText('Your save was applied after all').waitFor()
  expect((await client.get(url, '/dir/key')).body?.node?.value).toBe('new')
})
