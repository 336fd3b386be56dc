/** `muster console` in front of a member of the last release, as during an upgrade. */
import { expect, onTestFinished, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { MemberProcess, planMembers } from '../support/member-process.ts'
import { releasedProgram } from '../support/release.ts'
import { scratchDir } from '../support/scratch.ts'
import { confirmDelete, exportText, press, startImport, storeAt } from './keys-rig.ts'
import { serveConsole } from './proxies-rig.ts'

test('every page works with a member of the last release', { timeout: 180_000 }, async () => {
  const [spec] = await planMembers(['old'], await scratchDir())
  const member = new MemberProcess({ ...spec, program: await releasedProgram('musterd') })
  onTestFinished(async () => void (await member.kill()))
  await member.start()
  const { put, read } = storeAt(member.url)
  await put('/config/shop/lease', { value: 'old', ttl: '3600' })
  const url = await serveConsole('--listen', ':0', '--endpoints', member.url)
  const page = await openConsole(url, '#/keys/config/shop/lease')
  await press(page, 'Edit')
  await page.getByRole('textbox', { name: 'New value' }).fill('new')
  await put('/config/shop/lease', { ttl: '7200', refresh: 'true', prevExist: 'true' })
  await press(page, 'Save')
  await page.getByRole('button', { name: 'Edit', exact: true }).waitFor()

  await page.getByRole('navigation', { name: 'Path' }).getByRole('link', { name: 'shop' }).click()
  const file = await exportText(page)
  await confirmDelete(page, 'shop')
  await press(page, 'Delete')
  await page.waitForURL(/\/keys\/config$/)
  await press(await startImport(page, file), 'Import 1 key')
  await page.getByText(/^Wrote/).waitFor()
  await press(page, 'Close')
  expect(await read('/config/shop')).toEqual({ '/config/shop': 'dir', '/config/shop/lease': 'new for 2 h' })

  await goTo(page, 'Services')
  await page.getByText('No services are registered').waitFor()
  await put('/services/web/one', { value: '10.0.0.1:80', ttl: '1' })
  await page.getByText('1 down').waitFor()
  for (const [name, text] of [
    ['Live', '/services/web/one'],
    ['Rollouts', 'No copy runs in a group'],
    ['Users', 'There are no users yet'],
    ['Cluster', 'Healthy.'],
  ]) {
    await goTo(page, name)
    await page.getByText(text).first().waitFor()
  }
  await press(page, 'Add a member')
  await page.getByText('If this cluster is from muster init').waitFor()
})
