/** Tests the Cluster page against real members: live updates of their state, leadership transfer, and membership changes. */
import type { Locator, Page } from 'playwright-core'
import { expect, onTestFinished, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { type Cluster, startCluster } from '../support/cluster.ts'
import { eventually } from '../support/eventually.ts'
import { serverThat } from '../support/reporting-member.ts'

function rowOf(page: Page, name: string): Locator {
  return page.getByRole('region', { name: 'Members' }).getByRole('row').filter({ hasText: name })
}

function summary(page: Page): Locator {
  return page.getByTestId('summary')
}

/** Some keys, read as often as written, through every member. */
async function work({ client, urls }: Cluster): Promise<void> {
  await Promise.all(
    urls.map(async (url, at) => {
      for (let n = 0; n < 50; n += 1) {
        await client.put(url, `/load/${at}-${n}`, { value: 'v' })
        await client.get(url, `/load/${at}-${n}`)
      }
    }),
  )
}

test('shows the leader as unreachable when it is killed, then shows the new leader without a reload', async () => {
  const cluster = await startCluster()
  const leader = await cluster.leader()
  const [follower] = await cluster.followers()
  const page = await openConsole(follower?.url ?? '')
  await summary(page).getByText(`Leader: ${leader.name}, since`).waitFor()
  await rowOf(page, leader.name).getByText('leader', { exact: true }).waitFor()
  await page.getByText('Healthy. All 3 members are up').waitFor()
  await expect.poll(() => page.getByRole('alert').count()).toBe(0)

  await leader.kill()
  await page.getByRole('alert').getByText(`${leader.name} is unreachable`).waitFor()
  await page.getByText('One more failure will stop writes: 2 of 3').waitFor()
  const next = await cluster.leader()
  await summary(page).getByText(`Leader: ${next.name}, since`).waitFor()
  await rowOf(page, leader.name).getByText('unreachable').waitFor()
  // Its last index is old, and the new leader has never learned its lag.
  expect(new Set(await rowOf(page, leader.name).locator('.number').allTextContents())).toEqual(new Set(['–']))
  expect(await page.getByText('Healthy.').count()).toBe(0)

  await cluster.start()
  await rowOf(page, leader.name).getByText('follower').waitFor()
  await page.getByRole('alert').first().waitFor({ state: 'detached' })
})

test('transfers leadership after the user confirms the dialog', async () => {
  const cluster = await startCluster()
  const leader = await cluster.leader()
  const [follower] = await cluster.followers()
  // Asked of a follower, it reaches the leader all the same.
  const page = await openConsole(follower?.url ?? '')
  await page.getByRole('button', { name: 'Hand over' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByText('2 of 3 voting members').waitFor()
  expect((await cluster.leader()).name).toBe(leader.name)
  await dialog.getByRole('button', { name: 'Hand over' }).click()
  const next = await eventually('another leader', async () => {
    const now = await cluster.leader()
    return now !== leader && now
  })
  await dialog.getByText(`${next.name} is now the leader.`).waitFor()
  await dialog.getByRole('button', { name: 'Close' }).click()
  await summary(page).getByText(`Leader: ${next.name}, since`).waitFor()

  // The member that serves the page dies: the way to the others is there.
  await follower?.kill()
  const link = page.getByRole('alert').getByRole('link', { name: leader.name })
  await link.waitFor()
  expect(await link.getAttribute('href')).toBe(`${leader.url}/muster/console/`)
})

test('a read-only console shows no buttons on the Cluster page', async () => {
  const cluster = await startCluster({ args: ['--console=read-only'] })
  const page = await openConsole(cluster.urls[0] ?? '')
  await rowOf(page, 'leader').waitFor()
  expect(await page.getByRole('main').getByRole('button').count()).toBe(0)
})

test('shows the metrics of the last hour as charts and as a table', async () => {
  const cluster = await startCluster()
  const page = await openConsole(cluster.urls[0] ?? '')
  await page.getByText('Show these metrics as a table').click()
  const writes = page.getByRole('row').filter({ hasText: 'Writes per second' }).getByRole('cell')
  await eventually('writes through every member', async () => {
    await work(cluster)
    const texts = await writes.allTextContents()
    return texts.length === 3 && texts.every((text) => Number(text.replace(',', '')) > 0)
  })
  expect(await page.locator('.plot canvas').count()).toBe(12)
})

test('adds a member, shows the command that starts it, and removes the member again', async () => {
  const cluster = await startCluster({ members: 1 })
  // Somebody has to be there whom the member may call; a member it is not.
  const peerUrl = await serverThat((_request, response) => response.writeHead(404).end())
  const page = await openConsole(cluster.urls[0] ?? '')
  await page.getByRole('button', { name: 'Add a member' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByText('2 members will vote, and 2 will be needed').waitFor()
  await dialog.getByLabel('Name').fill('<script>')
  await dialog.getByLabel('peer URL').fill(peerUrl)
  await dialog.getByRole('button', { name: 'Add' }).click()
  const command = await dialog.getByTitle('Command line').textContent()
  expect(command).toContain("musterd --name '<script>' --initial-cluster-state existing")
  expect(command).toContain(`,<script>=${peerUrl}'`)
  await dialog.getByText('Waiting for <script> to start').waitFor()
  await dialog.getByRole('button', { name: 'Close' }).click()

  await rowOf(page, 'not started').getByRole('button', { name: 'Remove' }).click()
  await dialog.getByText('1 will be needed to write').waitFor()
  await dialog.getByRole('button', { name: 'Remove' }).click()
  await dialog.getByText('was removed').waitFor()
  await rowOf(page, 'not started').waitFor({ state: 'detached' })
})

test('a background tab stops polling, and polls immediately when it becomes visible again', async () => {
  const cluster = await startCluster({ members: 1 })
  const page = await openConsole(cluster.urls[0] ?? '')
  let asked = 0
  page.on('request', (request) => {
    if (request.url().includes('/muster/v1/cluster?since=')) asked += 1
  })
  const turn = (state: string): Promise<void> =>
    page.evaluate((now) => {
      const { document } = globalThis as unknown as { readonly document: EventTarget }
      Object.defineProperty(document, 'hidden', { value: now === 'hidden', configurable: true })
      document.dispatchEvent(new Event('visibilitychange'))
    }, state)
  /** Lets a minute pass in the page. Requests are heard of in their order, so after one more all before it were counted. */
  const minute = async (): Promise<void> => {
    await page.clock.runFor(60_000)
    await page.evaluate(async () => void (await fetch('settings.json')))
  }
  await page.clock.install()
  await page.reload()
  await summary(page).waitFor()
  asked = 0
  // A longer step would let a request time out before it is sent.
  await eventually('questions while it is looked at', () => page.clock.runFor(500).then(() => asked > 1))

  await turn('hidden')
  await minute()
  asked = 0
  await minute()
  expect(asked).toBe(0)
  await turn('visible')
  await eventually('a question at once', () => asked === 1)
})

test('falls back to the etcd member view when the server lacks the muster cluster API', async () => {
  const cluster = await startCluster({ members: 1 })
  const [url = ''] = cluster.urls
  const page = await openConsole(url, '#/live')
  await page.route('**/muster/v1/cluster*', (route) => route.fulfill({ status: 404, body: '404 page not found\n' }))
  onTestFinished(() => page.unrouteAll({ behavior: 'ignoreErrors' }))
  await goTo(page, 'Cluster')
  await page.getByText('This server is etcd 2.3.8').waitFor()
  await rowOf(page, url).getByText('leader').waitFor()
})

test('shows the mass expiry alert, the unconfirmed instances and the busiest clients', async () => {
  const { client, urls } = await startCluster({ members: 1, args: ['--hold-mass-expiry'] })
  const value = JSON.stringify({ host: 'h', port: 80, ttl: 600, since: '2026-01-01T00:00:00Z' })
  for (const id of 'abc') await client.put(urls[0], `/services/web/${id}`, { value, ttl: '200' })
  const page = await openConsole(urls[0])
  await page.getByRole('alert').getByText('stay listed as unconfirmed').waitFor()
  await page.getByText('Busiest and refused clients').click()
  await page.getByRole('region', { name: 'Clients', exact: true }).getByText('127.0.0.1').waitFor()
  await goTo(page, 'Services')
  await expect.poll(() => page.getByText('unconfirmed: it stopped renewing').count()).toBe(3)
})
