/** Tests the Live page: event labels, pausing without losing events, and member restarts. */
import type { Page } from 'playwright-core'
import { expect, onTestFinished, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { type Cluster, startCluster } from '../support/cluster.ts'
import { eventually } from '../support/eventually.ts'
import { TcpProxy } from '../support/tcp-proxy.ts'

/** Requests that are under way at once. */
const WRITERS = 32

test('labels each event, shows the old and new value on click, and renders HTML as plain text', async () => {
  const cluster = await startCluster({ members: 1 })
  const { page, url } = await openLive(cluster)
  const { client } = cluster
  const name = encodeURIComponent('<img src=x onerror=document.title=1>')
  await client.put(url, `/a/${name}`, { value: '<b>one</b>' })
  await client.put(url, `/a/${name}`, { value: '<script>document.title=1</script>' })
  await client.put(url, '/a/held', { value: 'x', ttl: 100 })
  await client.put(url, '/a/held', { value: 'x', ttl: 100 })
  await client.put(url, '/a/held', { ttl: 1, refresh: true, prevExist: true })
  await client.put(url, '/a/whole', { dir: true })
  await client.delete(url, '/a/whole', { dir: true })
  await client.delete(url, `/a/${name}`)

  await row(page, /expired.*\/a\/held/).waitFor()
  const rows = await page.getByRole('list', { name: 'Events' }).getByRole('listitem').allInnerTexts()
  expect(rows.map((text) => text.split(/\s*\n\s*/).slice(1, 3))).toEqual([
    ['expired', '/a/held'],
    ['deleted', '/a/<img src=x onerror=document.title=1>'],
    ['directory deleted', '/a/whole'],
    ['directory created', '/a/whole'],
    ['renewed', '/a/held'],
    ['created', '/a/held'],
    ['changed', '/a/<img src=x onerror=document.title=1>'],
    ['created', '/a/<img src=x onerror=document.title=1>'],
  ])

  await row(page, /changed/).click()
  const detail = page.getByRole('region', { name: '/a/<img' })
  expect(await detail.locator('pre').allInnerTexts()).toEqual(['<b>one</b>', '<script>document.title=1</script>'])
  await page.keyboard.press('Escape')
  await detail.waitFor({ state: 'detached' })

  await page.getByLabel('Filter by key').fill('held')
  await page.getByRole('checkbox', { name: 'renewed' }).uncheck()
  await row(page, /renewed|<img|whole/)
    .first()
    .waitFor({ state: 'detached' })
  expect(await row(page, /held/).count()).toBe(2)
  expect(await page.title()).toBe('Live · muster')
})

test('resuming after a pause shows every event that was written during the pause', async () => {
  const cluster = await startCluster({ members: 1 })
  const { page, url } = await openLive(cluster)
  await write(cluster, url, '/n', 0, 20)
  await kept(page, 20)
  await page.getByRole('button', { name: 'Pause' }).click()
  await write(cluster, url, '/n', 20, 600)
  const last = write(cluster, url, '/n', 600, 1_200)
  await page.getByRole('button', { name: 'Resume' }).click()
  await last
  await kept(page, 1_200)
  await page.getByLabel('Filter by key').fill('/n/0777')
  await row(page, /n\/0777/).waitFor()
  expect(await page.getByText(/events (are missing|may have been missed)/).count()).toBe(0)
})

test('scrolling down pauses the list, and a hidden tab catches up when it becomes visible', async () => {
  const cluster = await startCluster({ members: 1 })
  const { page, url } = await openLive(cluster)
  await write(cluster, url, '/n', 0, 100)
  await kept(page, 100)
  await row(page, /\/n\//).first().hover()
  await turnWheel(page, 600, 'Paused while you scroll')
  await write(cluster, url, '/n', 100, 120)
  await turnWheel(page, -2_000, '120 events loaded')

  const turn = (isHidden: boolean): Promise<unknown> =>
    page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true })
      document.dispatchEvent(new Event('visibilitychange'))`)
  await turn(true)
  await untilUnwatched(cluster, url)
  await write(cluster, url, '/n', 120, 140)
  await turn(false)
  await kept(page, 140)
})

test('reports the number of missed events when a pause outlasts the history, and can restart from the oldest', async () => {
  const cluster = await startCluster({ members: 1, args: ['--event-history', '100'] })
  const { page, url } = await openLive(cluster)
  await write(cluster, url, '/n', 0, 10)
  await kept(page, 10)
  await page.getByRole('button', { name: 'Pause' }).click()
  await write(cluster, url, '/n', 10, 150)
  await page.getByRole('button', { name: 'Resume' }).click()
  await page.getByText('Up to 40 events may have been missed').waitFor()
  await page.getByLabel('Filter by key').fill('/n/0149')
  const shown = await page.getByRole('list', { name: 'Events' }).getByRole('listitem').allInnerTexts()
  expect(shown.at(-1)).toBe('Up to 40 events are missing here')
  const newest =
    (await cluster.client.get(url, '/n')).body?.node?.nodes?.map(({ modifiedIndex }) => modifiedIndex ?? 0) ?? []
  await page.getByText(`history begins at index ${Math.max(...newest) - 99}`).waitFor()
  await page.getByRole('button', { name: 'Start from oldest' }).click()
  await kept(page, 100)
})

test('a quiet directory misses nothing, however many writes pass elsewhere before or during a pause', async () => {
  const cluster = await startCluster({ members: 1, args: ['--event-history', '100'] })
  const { page, url } = await openLive(cluster, '#/live/quiet')
  await write(cluster, url, '/busy', 0, 150)
  await page.getByRole('button', { name: 'Pause' }).click()
  await write(cluster, url, '/busy', 0, 150)
  await write(cluster, url, '/quiet', 0, 1)
  await untilUnwatched(cluster, url)
  await page.getByRole('button', { name: 'Resume' }).click()
  await row(page, /quiet\/0000/).waitFor()
  expect(await page.getByText(/missing|missed/).count()).toBe(0)
})

test('a connection that falls silent is replaced, and the events since then keep their own time', async () => {
  const cluster = await startCluster({ members: 1 })
  const [member] = cluster.members
  const network = await new TcpProxy(() => member.spec.clientPort).listen()
  onTestFinished(() => network.close())
  const page = await openConsole(network.url, '#/users')
  await page.clock.install()
  await goTo(page, 'Live')
  await write(cluster, member.url, '/before', 0, 1)
  await row(page, /\/before/).waitFor()

  network.stall()
  await write(cluster, member.url, '/offline', 0, 1)
  const writtenMs = Date.now()
  const reconnected = page.waitForRequest(/v1\/events/)
  await page.clock.fastForward('01:00:00')
  await reconnected
  network.resume()
  await row(page, /\/offline/).click()
  const shown = await row(page, /\/offline/)
    .locator('time')
    .innerText()
  expect(Math.abs(Date.parse(shown) - writtenMs), shown).toBeLessThan(60_000)
})

test('caps the list during a burst, and keeps replayed events until the user resumes', async () => {
  const cluster = await startCluster({ members: 1 })
  const { client, urls } = cluster
  const [url = ''] = urls
  await write(cluster, url, '/n', 0, 12_000)
  const page = await openConsole(url, '#/live')
  await kept(page, 2_000)
  await page.getByRole('button', { name: 'Start from oldest' }).click()
  await page.getByText('The list is full').waitFor()
  await kept(page, 10_000)
  expect(await page.getByRole('list', { name: 'Events' }).getByRole('listitem').count()).toBeLessThan(100)
  await page.getByRole('button', { name: 'Resume' }).click()
  await client.put(url, '/last', { value: 'x' })
  await row(page, /\/last/).waitFor()
  await page.getByText('older events dropped').waitFor()
})

test('warns while its member restarts, and misses no events', async () => {
  const cluster = await startCluster({ members: 3 })
  const { page, url } = await openLive(cluster)
  const [shown, other] = cluster.members
  if (shown === undefined || other === undefined) throw new Error('three members were started')
  await write(cluster, url, '/before', 0, 1)
  await row(page, /\/before/).waitFor()
  await shown.kill()
  await page.getByText('This page may be out of date').waitFor()
  await cluster.leader()
  await write(cluster, other.url, '/meanwhile', 0, 50)
  await shown.start()
  await kept(page, 51)
  await page.getByText('This page may be out of date').waitFor({ state: 'detached' })
  await write(cluster, url, '/after', 0, 1)
  await row(page, /\/after/).waitFor()
  await kept(page, 52)
})

async function openLive(cluster: Cluster, hash = '#/live'): Promise<{ readonly page: Page; readonly url: string }> {
  const [url = ''] = cluster.urls
  const page = await openConsole(url, hash)
  await page.getByText('history begins at index').waitFor()
  return { page, url }
}

/** Turns the wheel until a text shows. The browser drops a turn over a list that it has not painted yet. */
async function turnWheel(page: Page, pixels: number, text: string): Promise<void> {
  await eventually(`"${text}"`, async () => {
    await page.mouse.wheel(0, pixels)
    return page.getByText(text).isVisible()
  })
}

/** Waits until the member has no watcher: the page let go of its connection. */
function untilUnwatched({ client }: Cluster, url: string): Promise<boolean> {
  return eventually('a member without watchers', async () => {
    const stats = (await client.json(url, '/v2/stats/store')) as { readonly watchers: number }
    return stats.watchers === 0
  })
}

function row(page: Page, text: RegExp) {
  return page.getByRole('list', { name: 'Events' }).getByRole('listitem').filter({ hasText: text })
}

/** Waits until the page has so many events, neither more nor fewer. */
async function kept(page: Page, count: number): Promise<void> {
  await page.getByText(`${count.toLocaleString('en-US')} events loaded`, { exact: false }).waitFor()
}

/** Writes keys named by four digits or more, many at once. */
async function write({ client }: Cluster, url: string, directory: string, from: number, to: number): Promise<void> {
  let next = from
  const writer = async (): Promise<void> => {
    while (next < to) {
      const name = `${next++}`.padStart(4, '0')
      const { status } = await client.put(url, `${directory}/${name}`, { value: name })
      expect(status).toBeLessThan(300)
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, writer))
}
