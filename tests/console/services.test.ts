/**
 * Tests the Services page as instances register and deregister: instances from real agents and from the old registrator, and thousands of
 * instances.
 */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { commandLine } from '../../src/platform/shell-words.ts'
import { runMuster, startMuster } from '../support/agent-process.ts'
import { goTo, openConsole } from '../support/browser.ts'
import { type Cluster, startCluster } from '../support/cluster.ts'
import { scratchDir } from '../support/scratch.ts'
import { startWithUsersOn } from '../support/users-on.ts'

/** Requests that are under way at once. */
const WRITERS = 32

test('the command suggested on the empty page registers a service, which can be drained and undrained', async () => {
  const { urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  const folder = await scratchDir()
  const page = await openConsole(url, '#/services')
  await page.getByRole('heading', { name: 'No services are registered below /services' }).waitFor()
  const agent = startMuster(folder, urls, await wordsOf(page, /register/))
  await line(page, /passing.*web.*8080/).click()

  await page.getByLabel('Reason').fill('new kernel')
  await page.getByRole('button', { name: 'Drain', exact: true }).click()
  await line(page, /web.*drained.*1 draining/).waitFor()
  await line(page, /draining.*web.*new kernel/).waitFor()
  await page.getByRole('button', { name: 'Put back into service' }).click()
  await line(page, /passing.*web.*8080/).waitFor()

  await runMuster(folder, urls, ['agent', 'drain', 'web'])
  await line(page, /draining.*web.*drained on its own machine/).waitFor()
  await runMuster(folder, urls, await wordsOf(page, /agent undrain/))
  await line(page, /passing.*web.*8080/).waitFor()

  agent.kill('SIGTERM')
  await agent.exited
  await page.getByText('no longer registered').waitFor()
  await page.getByRole('button', { name: 'Close' }).click()
  await line(page, /web.*no instance/).waitFor()
  await page.getByText('3 deregistered, 3 registered').waitFor()
})

test('a service whose last instance expires moves to the top without a reload', async () => {
  const { client, urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  await client.put(url, '/services/alive/host:nginx:80', { value: '10.0.0.1:80' })
  await client.put(url, '/services/mortal/host:nginx:81', { value: '10.0.0.1:81', ttl: 100 })
  const page = await openConsole(url, '#/services')
  await line(page, /passing.*host:nginx:81/).waitFor()
  expect(await names(page)).toEqual(['alive', 'mortal'])
  await client.put(url, '/services/mortal/host:nginx:81', { ttl: 1, refresh: true, prevExist: true })
  await line(page, /mortal.*no instance/).waitFor()
  expect(await names(page)).toEqual(['mortal', 'alive'])
  await page.getByRole('region', { name: 'Last hour' }).getByText('expired', { exact: true }).waitFor()
  // Also for whoever comes later, by the history.
  await page.reload()
  await page.getByText('1 expired, 2 registered').waitFor()
})

test('shows a status change that touches only the hidden _meta record of an instance', async () => {
  const { client, urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  const record = (status: string): string => JSON.stringify({ host: '10.0.0.1', port: 80, status })
  for (const name of ['first', 'second']) {
    await client.put(url, `/services/${name}/_meta/${name}-1`, { value: record('passing') })
    await client.put(url, `/services/${name}/${name}-1`, { value: '10.0.0.1:80' })
  }
  const page = await openConsole(url, '#/services')
  await line(page, /passing.*second-1/).waitFor()
  await client.put(url, '/services/second/_meta/second-1', { value: record('warning') })
  await client.put(url, '/services/third/_meta/third-1', { value: record('critical') })
  await line(page, /warning.*second-1/).waitFor()
  await line(page, /critical.*third-1/).waitFor()
  expect(await names(page)).toEqual(['third', 'second', 'first'])
})

test('renders HTML in names, ids, tags and attributes as plain text', async () => {
  const { client, urls } = await startCluster({ members: 1 })
  const [url = ''] = urls
  const name = '<img src=x onerror=document.title=1>'
  const record = {
    host: '10.0.0.1',
    port: 80,
    tags: ['<b>tag</b>'],
    ttl: 30,
    attrs: { '<i>k</i>': '<script>document.title=1</script>' },
  }
  const directory = `/services/${encodeURIComponent(name)}`
  await client.put(url, `${directory}/_meta/${encodeURIComponent('<u>id')}`, { value: JSON.stringify(record) })
  await client.put(url, `${directory}/${encodeURIComponent('<u>id')}`, { value: '10.0.0.1:80' })
  const page = await openConsole(url, '#/services')
  await line(page, /<u>id.*<b>tag<\/b>/).click()
  const detail = page.getByRole('region', { name: '<u>id' })
  expect(await detail.textContent()).toContain('<script>document.title=1</script>')
  const drained = JSON.stringify({ ...record, status: 'draining', reason: 'drained on its own machine', check: '<b>c' })
  await client.put(url, `${directory}/_meta/${encodeURIComponent('<u>id')}`, { value: drained })
  await expect.poll(() => detail.textContent()).toContain(`muster agent undrain '${name}' '<u>id'`)
  expect(await page.locator('main').locator('img, u, b, i, script').count()).toBe(0)
  expect(await page.title()).toBe('Services · muster')
})

test('with 10,000 instances, renders few rows, supports search, and shows live changes', async () => {
  const cluster = await startCluster({ members: 1 })
  const [url = ''] = cluster.urls
  await announce(cluster, url, 10_000)
  const page = await openConsole(url, '#/services')
  await page.getByText('10,000 passing').waitFor()
  expect(await names(page)).toHaveLength(40)
  await line(page, /^svc-07/).click()
  await line(page, /i00007/).waitFor()
  expect(await page.getByRole('listitem').count()).toBeLessThan(250)

  await page.getByRole('searchbox').fill('svc- 10.0.39.15:')
  await line(page, /i09999/).waitFor()
  await page.getByRole('searchbox').fill('10.9.9.9')
  await page.getByText('No service or instance matches').waitFor()
  await cluster.client.put(url, '/services/svc-39/late', { value: '10.9.9.9:80' })
  await line(page, /late.*10\.9\.9\.9:80/).waitFor()
  await cluster.client.delete(url, '/services/svc-39', { recursive: true })
  await page.getByText('9,750 passing').waitFor()
})

test('keeps the known instances while its member restarts, then shows the changes it missed', async () => {
  const cluster = await startCluster({ members: 3 })
  const [shown, other] = cluster.members
  if (shown === undefined || other === undefined) throw new Error('three members were started')
  await cluster.client.put(shown.url, '/services/web/one', { value: '10.0.0.1:80' })
  const page = await openConsole(shown.url, '#/services')
  await line(page, /passing.*one/).waitFor()
  await shown.kill()
  await page.getByText('This page may be out of date. The server does not answer').waitFor()
  await line(page, /passing.*one/).waitFor()
  await cluster.leader()
  await cluster.client.put(other.url, '/services/web/two', { value: '10.0.0.2:80' })
  await shown.start()
  await line(page, /passing.*two/).waitFor()
  await page.getByText('This page may be out of date').waitFor({ state: 'detached' })
})

test('a user sees the services they may read, and "Permission denied" for other paths', async () => {
  const { url, as } = await startWithUsersOn(['/services*'])
  await as('root:r').set('/services/web/one', '10.0.0.1:80')
  const page = await openConsole(url, '#/services')
  // As the dialog for it leaves it, which has a test of its own.
  await page.evaluate("sessionStorage.setItem('muster login /', 'al:a')")
  await page.reload()
  await line(page, /passing.*one/).waitFor()
  await goTo(page, 'Live')
  await page.getByRole('navigation', { name: 'Paths that you may read' }).getByText('/services').waitFor()
  await page.evaluate("location.hash = '#/live/config'")
  await page.getByText('Permission denied for /config. Log in as a user who can read it').waitFor()
})

test('shell-quotes names in a copyable command so that they cannot inject commands', async () => {
  const words = ['a b', "it's", '$(id)', '`id`', '-x', '', '"', '\\', 'two\nlines', '\u0003;id', 'ü', '*']
  const { stdout } = await promisify(execFile)('bash', ['-c', `printf '%s\\0' ${commandLine(words)}`])
  expect(stdout.split('\0').slice(0, -1)).toEqual(words)
  expect(commandLine(words)).not.toMatch(/[\x00-\x1f]/)
})

function line(page: Page, text: RegExp) {
  return page.getByRole('list', { name: 'Services' }).getByRole('button').filter({ hasText: text }).first()
}

/** Of the services, from the top. */
function names(page: Page): Promise<string[]> {
  return page.locator('.service .name').allInnerTexts()
}

/** A command that the page shows, as the words after `muster`. */
async function wordsOf(page: Page, text: RegExp): Promise<readonly string[]> {
  const command = page.locator('.command code').filter({ hasText: text })
  const [program, ...words] = (await command.textContent())?.split(' ') ?? []
  expect(program).toBe('muster')
  return words
}

/** Addresses as the old registrator writes them, in 40 services. */
async function announce({ client }: Cluster, url: string, count: number): Promise<void> {
  let next = 0
  const writer = async (): Promise<void> => {
    while (next < count) {
      const n = next++
      const service = `svc-${`${n % 40}`.padStart(2, '0')}`
      const id = `i${`${n}`.padStart(5, '0')}`
      const { status } = await client.put(url, `/services/${service}/${id}`, { value: `10.0.${n >> 8}.${n & 255}:80` })
      expect(status).toBe(201)
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, writer))
}
