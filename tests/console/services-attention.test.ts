/** Tests that the pages Cluster, Services and Service say of each service what `muster status` says. */
import { expect, test } from 'vitest'
import { ITEMS_MAX } from '../../src/attention/attention.ts'
import { startMuster } from '../support/agent-process.ts'
import { goTo, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { eventually } from '../support/eventually.ts'
import { patientClientOf } from '../support/odd-server.ts'
import { startRolloutRig } from '../support/rollout-rig.ts'
import { scratchDir } from '../support/scratch.ts'
import {
  crash,
  instanceOf,
  keysOf,
  line,
  part,
  register,
  serviceRows,
  startMember,
  stopCleanly,
} from './services-rig.ts'

test('a service whose instances are held after a mass expiry may be down on every page, and is never green', async () => {
  const { urls } = await startCluster({ members: 1, args: ['--hold-mass-expiry'] })
  const client = patientClientOf([...urls])
  const page = await openConsole(urls[0] ?? '', '#/services')
  const keys = [1, 2, 3].flatMap((n) => keysOf(instanceOf('web', { id: `web-${n}`, since: '2026-01-01T00:00:00Z' })))
  // A third of the TTL in the record is left, as after two missed renewals.
  await client.txn({ changes: keys.map((key) => ({ ...key, ttl: 200 })) })
  await expect.poll(() => serviceRows(page)).toEqual(['web | may be down | 3 unconfirmed'])
  expect(await page.locator('main').innerText()).not.toContain('passing')
  // The page sees the missed renewals a moment before the member holds the instances.
  const text = await eventually('the status', async () => (await statusItems(urls))[0]?.text)
  expect(text).toContain('Service web may be down: 3 instances')
  await page.getByRole('link', { name: 'Open web' }).click()
  await part(page, 'Needs attention').getByText(text).waitFor()
  await part(page, 'Needs attention').getByText('muster expire web').waitFor()
  expect(await page.locator('main .tag.good').count()).toBe(0)
  await goTo(page, 'Cluster')
  await part(page, 'Needs attention').getByText(text).waitFor()
})

test('every crashed service is down, beyond the bound of the list, and a retired one is not', async () => {
  const { url, urls, client } = await startMember()
  const crashed = Array.from({ length: ITEMS_MAX + 2 }, (_, n) => `crashed-${10 + n}`)
  for (const name of [...crashed, 'a-retired', 'fine', 'lossy']) await register(client, instanceOf(name))
  await register(client, instanceOf('lossy', { id: 'lossy-2', ttl: 1 }))
  await stopCleanly(client, 'a-retired')
  for (const name of crashed) await crash(client, name, 1)
  await expect.poll(() => client.peek(`/services/${crashed.at(-1)}/_meta/${crashed.at(-1)}-1`)).toBeUndefined()

  const page = await openConsole(url, '#/services', { height: 1400 })
  const rows = [
    ...crashed.map((name) => `${name} | down | no instances`),
    'lossy | 1 lost | 1 passing',
    'fine | 1 passing',
  ]
  await expect.poll(() => serviceRows(page)).toEqual([...rows, 'a-retired | no instances'])
  await page.getByText(`${crashed.length} down`).waitFor()
  await part(page, 'Last hour').getByText(`1 expired, ${crashed.length} crashed`).waitFor()
  const items = await statusItems(urls)
  expect(items).toHaveLength(ITEMS_MAX)
  for (const { text } of items) await page.getByText(text).waitFor()

  const omitted = crashed.find((name) => items.every((item) => item.name !== name))
  await page.getByRole('link', { name: `Open ${omitted}` }).click()
  await part(page, 'Needs attention').getByText(`Service ${omitted} is down: no instance is left`).waitFor()
  await client.delete(`/services/${omitted}`, { recursive: true })
  await page.getByText('is down').waitFor({ state: 'detached' })
})

test('a stopped rollout marks its service, and a worker is listed with its copies', async () => {
  const member = await startMember()
  const [shop, mailer] = [await startRolloutRig(member, 'prod.shop'), await startRolloutRig(member, 'mailer')]
  await Promise.all([shop.set('one'), mailer.set('one')])
  await Promise.all([shop.env('shop-1'), mailer.env('mailer-1')])
  await register(member.client, instanceOf('prod/shop', { id: 'shop-1' }))
  await register(member.client, instanceOf('api'))
  await shop.until({ phase: 'done' })
  await shop.set('fatal')
  await shop.until({ phase: 'stopped' })

  const page = await openConsole(member.url, '#/services')
  await expect
    .poll(() => serviceRows(page))
    .toEqual(['prod/shop | rollout stopped | 1 passing', 'api | 1 passing', 'mailer | worker, 1 copy'])
  await line(page, /The rollout of prod.shop has stopped at shop-1/).waitFor()
  await page.getByRole('link', { name: 'Open mailer' }).click()
  await part(page, 'Instances').getByText('This is a worker').waitFor()
  await part(page, 'Rollout').getByText('mailer-1').waitFor()
  expect(await page.locator('main').innerText()).not.toMatch(/no instances/i)
})

test('the search finds a state and a reason, and is still there after Back', async () => {
  const { url, client } = await startMember()
  await register(client, instanceOf('api'))
  await register(client, instanceOf('mail', { status: 'critical', reason: 'connection refused' }))
  await register(client, instanceOf('search', { status: 'warning', reason: 'HTTP 429' }))
  const page = await openConsole(url, '#/services')
  const names = () => page.locator('.service .name').allInnerTexts()
  for (const [query, name] of [
    ['http 429', 'search'],
    ['down', 'mail'],
  ] as const) {
    await page.getByRole('searchbox').fill(query)
    await expect.poll(names).toEqual([name])
  }
  await page.getByRole('link', { name: 'Open mail' }).click()
  await part(page, 'Instances').waitFor()
  await page.goBack()
  await expect.poll(names).toEqual(['mail'])
  expect(await page.getByRole('searchbox').inputValue()).toBe('down')
})

test('on a phone, a service whose instances are all critical shows its whole name and its tags', async () => {
  const { url, client } = await startMember()
  for (const id of ['a', 'b']) await register(client, instanceOf('payment-gateway', { id, status: 'critical' }))
  const page = await openConsole(url, '#/services', { width: 360 })
  await line(page, /payment-gateway.*2 critical/).waitFor()
  for (const element of await page.locator('.service, .service .name, .service .states').all())
    expect(await element.evaluate(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)).toBe(0)
})

async function statusItems(urls: readonly string[]): Promise<readonly { name: string; text: string }[]> {
  // Its exit status is not 0 while a member has an alarm.
  const status = startMuster(await scratchDir(), urls, ['status', '--json'])
  await status.exited
  return JSON.parse(status.stdout).attention.items
}
