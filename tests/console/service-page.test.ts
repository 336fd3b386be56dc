/** Tests the page of one service, and the drain controls that it shares with the Services page. */
import { expect, test } from 'vitest'
import { startMuster } from '../support/agent-process.ts'
import { openConsole } from '../support/browser.ts'
import { proxyFor } from '../support/proxy-rig.ts'
import { startRolloutRig } from '../support/rollout-rig.ts'
import { scratchDir } from '../support/scratch.ts'
import { crash, instanceOf, line, part, register, startMember, stopCleanly } from './services-rig.ts'

test('after its last copy has crashed, a service keeps its last change and its paths, and is given no others', async () => {
  const member = await startMember()
  const rig = await startRolloutRig(member, 'shop')
  await member.client.set('/config/shop/unread', 'x')
  await member.client.set('/shop/pool', '5')
  const copy = await rig.env('shop-1')
  await rig.until({ phase: 'done' })
  await member.client.txn({ changes: [{ action: 'set', key: '/shop/pool', value: '50' }], note: 'a larger pool' })
  await rig.until({ phase: 'done', good: { change: { note: 'a larger pool' } } })
  copy.mayFail()
  rig.crash(copy)
  await copy.exited

  const page = await openConsole(member.url, '#/service/shop')
  await part(page, 'Rollout').getByText('No copy runs').waitFor()
  expect(await part(page, 'Rollout').textContent()).toMatch(/a larger pool by 127.0.0.1 \d{4}-/)
  await page.getByRole('table', { name: '/shop' }).getByText('50').waitFor()
  expect(await page.locator('main').textContent()).not.toContain('/config/shop')
})

test('adds the first setting, and keeps the page and a half-typed reason through a network cut', async () => {
  const member = await startMember()
  await (await startRolloutRig(member, 'shop')).env('shop-1', '--allow-missing', '/shop')
  await register(member.client, instanceOf('shop'))
  const page = await openConsole(member.url, '#/service/shop')
  await page.getByLabel('Name').fill('..')
  await page.getByRole('button', { name: 'Add setting' }).click()
  await page.getByText('Names cannot be').waitFor()
  await page.getByLabel('Name').fill('db/host')
  await page.getByLabel('Value').fill('db1.internal')
  await page.getByRole('button', { name: 'Add setting' }).click()
  await page.getByRole('table', { name: '/shop' }).getByText('db1.internal').waitFor()
  expect((await member.client.get('/shop/db/host')).node.value).toBe('db1.internal')

  await part(page, 'Instances').getByText('shop-1').click()
  await page.getByLabel('Reason').fill('new ker')
  await page.context().setOffline(true)
  await page.getByText('These values may be out of date').waitFor()
  for (const text of ['db1.internal', 'Follows', '1 passing']) expect(await page.getByText(text).count(), text).toBe(1)
  await page.context().setOffline(false)
  await page.getByText('may be out of date').last().waitFor({ state: 'detached' })
  expect(await page.getByLabel('Reason').inputValue()).toBe('new ker')
})

test('a service without a rollout group shows the default path only on request, and takes a setting there', async () => {
  const { url, client } = await startMember()
  await register(client, instanceOf('web'))
  const page = await openConsole(url, '#/service/web')
  await page.getByText('The keys that it reads are not known').waitFor()
  expect(await page.locator('main').textContent()).not.toContain('/config/web')
  await page.getByRole('button', { name: 'Show or add settings' }).click()
  await page.getByLabel('Name').fill('pool')
  await page.getByRole('button', { name: 'Add setting', exact: true }).click()
  await page.getByRole('table', { name: '/config/web' }).getByText('pool').waitFor()
})

test('an instance that has crashed or left cannot be drained', async () => {
  const { url, client } = await startMember()
  for (const name of ['mail', 'web']) await register(client, instanceOf(name))
  const page = await openConsole(url, '#/services')
  const drain = page.getByRole('button', { name: 'Drain', exact: true })
  for (const [name, end, why] of [
    ['mail', crash, 'has crashed'],
    ['web', stopCleanly, 'is not registered'],
  ] as const) {
    await line(page, new RegExp(`passing${name}-1`)).click()
    await drain.waitFor()
    await end(client, name)
    await page.getByText(`It cannot be drained: "${name}-1" ${why}`).waitFor()
    expect(await drain.count()).toBe(0)
  }
})

test("an instance that registered through Consul's API can be drained", async () => {
  const { url } = await startMember()
  const agent = { folder: await scratchDir(), node: 'one', address: '127.0.0.1' }
  const { url: proxyUrl, proxy } = await proxyFor([url], { agent, defaultAuthorization: undefined })
  await proxy.resumeRegistrations()
  await fetch(`${proxyUrl}/v1/agent/service/register`, { method: 'PUT', body: '{"Name": "web", "Port": 8080}' })
  const page = await openConsole(url, '#/services')
  const instance = (text: RegExp) => page.locator('.instance', { hasText: text })
  await instance(/passing.*8080/).click()
  await page.getByLabel('Reason').fill('new kernel')
  await page.getByRole('button', { name: 'Drain', exact: true }).click()
  await instance(/draining.*new kernel/).waitFor()
})

test('an instance of the layout json that is drained can be put back after a reload, on either page', async () => {
  const { url, urls } = await startMember()
  startMuster(await scratchDir(), urls, ['register', 'web', '--id', 'web-1', '--port', '8080', '--layout', 'json'])
  const page = await openConsole(url)
  const instance = (text: RegExp) => page.locator('.instance', { hasText: text })
  for (const hash of ['#/services', '#/service/web']) {
    await page.goto('about:blank')
    await page.goto(`${url}/muster/console/${hash}`)
    await instance(/passing.*8080/).click()
    await page.getByLabel('Reason').fill('new kernel')
    await page.getByRole('button', { name: 'Drain', exact: true }).click()
    await instance(/draining.*new kernel/).waitFor()
    await page.reload()
    await instance(/draining.*new kernel/).click()
    await page.getByRole('button', { name: 'Put back into service' }).click()
    await instance(/passing.*8080/).waitFor()
  }
})
