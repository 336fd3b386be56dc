/**
 * Tests every page against a busy cluster at desktop, tablet and phone widths, and takes the screenshots for `docs/console.md`.
 *
 * `UPDATE_PICTURES=yes npx vitest run console/pictures` retakes the screenshots.
 * `PICTURES_DIR=FOLDER` saves every page at every width, light and dark, in that folder for manual review.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { ROOT } from '../support/child.ts'
import { type Cluster, startCluster } from '../support/cluster.ts'
import { eventually } from '../support/eventually.ts'
import { startRolloutRig } from '../support/rollout-rig.ts'
import { ask } from './users-rig.ts'

const UPDATED = process.env['UPDATE_PICTURES'] === 'yes'
const FOLDER = process.env['PICTURES_DIR']
const PHONE = { width: 360, height: 760 }
const TABLET = { width: 820, height: 900 }
const DESKTOP = { width: 1280, height: 760 }

/** Name, address, and a text that has to be in view at every width without scrolling. */
const PAGES = [
  ['cluster', 'cluster', 'The rollout of web has stopped'],
  ['directory', 'keys/config/checkout', 'postgres://db1'],
  ['keys', 'keys/config/checkout/limits.json', 'perSecond'],
  ['services', 'services', '10.0.4.1:8080'],
  ['service', 'service/web', '10.0.4.1:8080'],
  ['rollouts', 'rollouts', 'the program exited with status 3'],
  ['live', 'live', 'products-8'],
  ['users', 'users', 'Authentication is'],
] as const
const IN_DOCS = [...PAGES.map(([name]) => `${name}-${DESKTOP.width}`), 'keys-360', 'services-360', 'stale-820']
const CONFIG = {
  'checkout/limits.json': JSON.stringify({ requests: { perSecond: 1500, burst: 3000 }, timeoutMs: 250 }, null, 2),
  'checkout/database': 'postgres://db1.internal:5432/checkout',
  'checkout/log-level': 'info',
  'checkout/features/one-click': 'true',
  'checkout/pool-size': '50',
  'search/index': 'products-7',
}
const INSTANCES = [
  ['api', 1, 'passing', undefined],
  ['api', 2, 'passing', undefined],
  ['checkout', 1, 'passing', undefined],
  ['checkout', 2, 'critical', 'connection refused'],
  ['checkout', 3, 'passing', undefined],
  ['search', 1, 'warning', 'HTTP 429'],
  ['search', 2, 'draining', 'kernel upgrade'],
  ['search', 3, 'passing', undefined],
  ...[1, 2, 3, 4].map((n) => ['web', n, 'passing', undefined] as const),
] as const

test('every page fits every screen width and shows the content described in the manual', {
  timeout: 180_000,
}, async () => {
  const cluster = await startCluster({ members: 3 })
  const [url = ''] = cluster.urls
  const page = await openConsole(url, '#/cluster', DESKTOP)
  await work(cluster)
  await stopRollout(cluster)
  await fill(cluster)
  // What needs attention is read at once, and otherwise only after a pause.
  await page.reload()
  await page.getByText('Writes per second').first().waitFor()
  for (const [name, address, text] of PAGES) {
    await page.goto(`${url}/muster/console/#/${address}`)
    if (name === 'services') await page.getByText('1 expired, 2 deregistered, 13 registered').waitFor()
    if (name === 'services') await page.getByText('1 rollout stopped').waitFor()
    if (name === 'service') await page.getByText('db1.internal').waitFor()
    if (name === 'rollouts') await page.getByText('a larger pool').waitFor()
    await atEveryWidth(page, name, page.getByText(text).first())
    await page.setViewportSize(DESKTOP)
    const times = (await page.locator('main').allInnerTexts()).join().match(/\S* ?\b\d\d:\d\d\b\S*/g) ?? []
    expect(times.length > 0, `times on ${name}`).toBe(
      ['cluster', 'services', 'service', 'rollouts', 'live'].includes(name),
    )
    for (const time of times) expect(time).toMatch(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.?$/)
  }

  await page.goto(`${url}/muster/console/#/services`)
  await page.locator('.instance').first().waitFor()
  await expect
    .poll(() => page.locator('.service .name').allTextContents())
    .toEqual(['mail', 'web', 'checkout', 'search', 'api'])
  expect(await page.locator('.instance .id', { hasText: 'checkout' }).first().textContent()).toBe('checkout-2')
  const looks = await page.evaluate<string[][]>(`[...document.querySelectorAll('.instance .tag')].map((tag) =>
    [getComputedStyle(tag).backgroundColor, getComputedStyle(tag, '::before').content])`)
  for (const at of [0, 1]) expect(new Set(looks.map((look) => look[at])).size, 'one for each status').toBe(4)

  await page.goto(`${url}/muster/console/#/rollouts/web`)
  const shown =
    /stopped.*Last good.*Changed since.*pool-sizea larger pool\s*by 127.0.0.1.*web-1\w{8}refused web-2\w{8}held back/s
  await expect.poll(() => page.getByRole('region', { name: 'web' }).textContent()).toMatch(shown)

  // What these pages say is tested in failures.test.ts.
  if (!UPDATED && FOLDER === undefined) return
  await page.goto(`${url}/muster/console/#/services`)
  await page.getByText('1 rollout stopped').waitFor()
  await Promise.all(cluster.members.slice(1).map((member) => member.kill()))
  await atEveryWidth(page, 'stale', page.getByText('This page may be out of date'))
  await page.goto(`${url}/muster/console/#/cluster`)
  await atEveryWidth(page, 'cluster-down', page.getByText('The majority is lost'))
})

async function atEveryWidth(page: Page, name: string, wanted: Locator): Promise<void> {
  for (const size of [DESKTOP, TABLET, PHONE]) {
    const shot = `${name}-${size.width}`
    await page.setViewportSize(size)
    await wanted.waitFor()
    await eventually(`${shot} to show its text, and nothing beyond its right edge`, async () => {
      const box = await wanted.boundingBox()
      const beyond = await page.locator('main').evaluate((main) => main.scrollWidth - main.clientWidth)
      return box !== null && box.y + box.height <= size.height && box.x + box.width <= size.width && beyond === 0
    })
    const links = page.getByRole('navigation', { name: 'Pages' })
    expect(await links.evaluate((nav) => nav.scrollWidth - nav.clientWidth), `links beyond the edge of ${shot}`).toBe(0)
    for (const colorScheme of FOLDER === undefined ? [] : (['dark', 'light'] as const)) {
      await page.emulateMedia({ colorScheme })
      await page.screenshot({ path: join(FOLDER ?? '', `${shot}-${colorScheme}.png`) })
    }
    if (!IN_DOCS.includes(shot)) continue
    const path = join(ROOT, 'docs', 'images', `${size === PHONE ? `${name}-phone` : name}.png`)
    if (UPDATED) await page.screenshot({ path })
    // The first chunk of a PNG says its size.
    const image = readFileSync(path)
    expect({ width: image.readUInt32BE(16), height: image.readUInt32BE(20) }).toEqual(size)
  }
}

/** Reads and writes until every member has a sample for the charts. */
async function work({ client, urls }: Cluster): Promise<void> {
  const [url = ''] = urls
  await client.put(url, '/_load', { value: '' })
  const hasSamples = async (): Promise<boolean> => {
    for (const each of urls) await Promise.all([client.put(each, '/_load', { value: '' }), client.get(each, '/_load')])
    const { members } = (await client.json(url, '/muster/v1/cluster?since=1')) as {
      readonly members: { figures?: { values: { writes: unknown[] } } }[]
    }
    return members.every(({ figures }) => (figures?.values.writes.length ?? 0) >= 1)
  }
  await eventually('metrics for the charts', hasSamples)
}

async function stopRollout(cluster: Cluster): Promise<void> {
  const rig = await startRolloutRig(cluster, 'web')
  const others = '\ndatabase: { host: db1.internal, password: secret }\npool-size:'
  await rig.apply(`one${others} 50`)
  await Promise.all([1, 2, 3, 4].map((n) => rig.env(`web-${n}`)))
  await rig.until({ updated: 4 })
  await rig.apply(`fatal${others} 5000`, '--wait', '--note', 'a larger pool')
}

async function fill({ client, urls }: Cluster): Promise<void> {
  const [url = ''] = urls
  for (const [key, value] of Object.entries(CONFIG)) await client.put(url, `/config/${key}`, { value })
  const since = new Date().toISOString()
  for (const [name, n, status, reason] of INSTANCES) {
    const host = `10.0.${['api', 'checkout', 'search', 'mail', 'web'].indexOf(name)}.${n}`
    const record = { host, port: 8080, status, reason, since, tags: ['v2', n === 1 ? 'eu' : 'us'], ttl: 900 }
    const address = `/services/${name}/${name}-${n}`
    await client.put(url, `/services/${name}/_meta/${name}-${n}`, { value: JSON.stringify(record), ttl: 900 })
    await client.put(url, address, { value: `${host}:8080`, ttl: 900 })
    if (status === 'critical' || status === 'draining') await client.delete(url, address)
  }
  await client.put(url, '/services/mail/mail-1', { value: '10.0.3.1:25', ttl: 1 })
  await eventually('its expiry', async () => (await client.get(url, '/services/mail/mail-1')).status === 404)
  await client.put(url, '/config/search/index', { value: 'products-8' })
  for (const [user, role, path] of [
    ['deploy', 'config-writer', '/config/*'],
    ['agent', 'registrar', '/services/*'],
  ]) {
    await ask(url, 'PUT', `/v2/auth/roles/${role}`, '', { role, permissions: { kv: { read: ['/*'], write: [path] } } })
    await ask(url, 'PUT', `/v2/auth/users/${user}`, '', { user, password: 'secret', roles: [role] })
  }
}
