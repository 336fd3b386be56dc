/** Tests that the pages of services stay current: for a limited user, after a gap or a cut, and on servers that stream no hidden keys. */
import type { Page } from 'playwright-core'
import { expect, onTestFinished, test } from 'vitest'
import { startServer } from '../../src/entry/server.ts'
import { openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { isEtcdInstalled, startEtcd } from '../support/etcd.ts'
import { freePort } from '../support/free-port.ts'
import { patientClientOf } from '../support/odd-server.ts'
import { startWithUsersOn } from '../support/users-on.ts'
import { serveConsole } from './proxies-rig.ts'
import { crash, instanceOf, keysOf, line, register, serviceRows, startMember, stopCleanly } from './services-rig.ts'

const EVENTS = /\/muster\/v1\/events\?/

test('a limited user sees each change of 200 services through the stream, without reading them again', async () => {
  const { url, as } = await startWithUsersOn(['/services/*'])
  const root = as('root:r')
  await root.txn({ changes: Array.from({ length: 200 }, (_, n) => keysOf(instanceOf(`s${100 + n}`))).flat() })
  await root.set('/services/s299/_drain/gone', '')
  const page = await openConsole(url)
  await page.evaluate("sessionStorage.setItem('muster login /', 'al:a')")
  await page.goto('about:blank')
  const reads: string[] = []
  page.on('request', (request) => {
    if (/\/keys\/services|\/export/.test(request.url())) reads.push(request.url())
  })
  await page.goto(`${url}/muster/console/#/services`)
  await page.getByText('200 passing').waitFor()
  await line(page, /s299.*1 draining/).waitFor()
  await expect.poll(() => reads.filter((read) => read.endsWith('_drain')).length).toBeGreaterThanOrEqual(200)
  reads.length = 0

  // Neither of the first two changes touches an address.
  await register(root, instanceOf('s250', { status: 'warning' }))
  await root.set('/services/s251/_meta/s251-1~unconfirmed', 'soon')
  await crash(root, 's252')
  await register(root, instanceOf('new', { status: 'critical' }))
  await expect
    .poll(async () => (await serviceRows(page)).slice(0, 4))
    .toEqual([
      'new | down | 1 critical',
      's251 | may be down | 1 unconfirmed',
      's252 | down | 1 critical',
      's250 | 1 warning',
    ])
  expect(reads).toEqual([])
})

test('on a member that streams no hidden keys, as 1.3.0, records and past crashes are still shown', async () => {
  const { url, client } = await startMember()
  for (const name of ['dead', 'dying', 'retired', 'slow']) await register(client, instanceOf(name))
  await stopCleanly(client, 'retired')
  await crash(client, 'dead', 1)
  await expect.poll(() => client.peek('/services/dead/_meta/dead-1')).toBeUndefined()
  const page = await openConsole(url)
  await page.route(/events\?.*hidden=/, (route) => route.fulfill({ status: 400, json: { errorCode: 209 } }))
  await page.clock.install()
  await page.evaluate("location.hash = '#/services'")
  await line(page, /dead-1 crashed .*status 7/).waitFor()
  await crash(client, 'dying')
  await register(client, instanceOf('slow', { status: 'warning' }))
  await expect
    .poll(() => page.clock.fastForward(2000).then(() => serviceRows(page)))
    .toEqual(['dead | down | no instances', 'dying | down | 1 critical', 'slow | 1 warning', 'retired | no instances'])
})

test('both pages read everything again when the history no longer has the events that they missed', async () => {
  const cluster = await startCluster({ members: 1, args: ['--event-history', '1000'] })
  const [member] = cluster.members
  const client = patientClientOf([member.url])
  await register(client, instanceOf('web'))
  const pages = await openBoth(member.url)
  for (const page of pages) await page.route(EVENTS, (route) => route.abort())
  await member.kill()
  await cluster.start()
  await stopCleanly(client, 'web')
  await register(client, instanceOf('web', { id: 'web-2', status: 'warning' }))
  await client.txn({
    changes: Array.from({ length: 3000 }, (_, n) => ({ action: 'set', key: `/x/${n}`, value: '', ttl: 600 }) as const),
  })
  for (const page of pages) await page.unroute(EVENTS)
  await expectOnlySecondInstance(pages)
})

test('both pages follow a member that returns with an empty store', async () => {
  const port = await freePort()
  const first = await startServer({ port })
  const client = patientClientOf([first.url])
  for (let n = 0; n < 10; n++) await register(client, instanceOf('web'))
  const pages = await openBoth(first.url)
  await first.stop()
  const second = await startServer({ port })
  onTestFinished(() => second.stop())
  await register(client, instanceOf('web', { id: 'web-2', status: 'warning' }))
  await expectOnlySecondInstance(pages)
})

async function openBoth(url: string): Promise<readonly Page[]> {
  const pages = [await openConsole(url, '#/services'), await openConsole(url, '#/service/web')]
  for (const page of pages) await page.locator('.instance', { hasText: 'web-1' }).waitFor()
  return pages
}

async function expectOnlySecondInstance(pages: readonly Page[]): Promise<void> {
  for (const page of pages) {
    await expect
      .poll(() => page.locator('.instance').allTextContents())
      .toEqual([expect.stringMatching(/^warningweb-2/)])
    await page.getByText('This page may be out of date').waitFor({ state: 'detached' })
  }
}

test.skipIf(!isEtcdInstalled())(
  'with the real etcd, shows a crash, an expiry and a change of only a record',
  async () => {
    const etcd = await startEtcd()
    onTestFinished(etcd.end)
    const endpoint = `http://127.0.0.1:${etcd.port}`
    const client = patientClientOf([endpoint])
    for (const name of ['crashed', 'retired', 'slow']) await register(client, instanceOf(name))
    const url = await serveConsole('--endpoints', endpoint, '--listen', ':0')
    const page = await openConsole(url, '#/services')
    await page.getByText('3 passing').waitFor()
    await register(client, instanceOf('expired', { ttl: 1 }))
    await register(client, instanceOf('slow', { status: 'warning' }))
    await crash(client, 'crashed')
    await stopCleanly(client, 'retired')
    await expect
      .poll(() => serviceRows(page))
      .toEqual([
        'crashed | down | 1 critical',
        'expired | down | no instances',
        'slow | 1 warning',
        'retired | no instances',
      ])
    expect(await page.getByText('Not checked').count()).toBe(0)
  },
)
