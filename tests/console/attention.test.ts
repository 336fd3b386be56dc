/**
 * Tests the attention list of a cluster from `muster init` with real agents: in `muster status`, in the console, and after the suggested
 * steps have been run.
 */
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { goTo, openConsole } from '../support/browser.ts'
import { freePort } from '../support/free-port.ts'
import { initCluster, stop } from '../support/init-cluster.ts'
import { QUICKLY, WITNESS } from '../support/run-rig.ts'

const FOLDER = process.env['PICTURES_DIR']
const SLOWLY = { interval: 500, timeout: 30_000 }

test('lists a crashed service, a stopped rollout and an expiring token, and the suggested commands fix them', {
  timeout: 180_000,
}, async () => {
  const { run, start, startMembers, connect, read, seats } = await initCluster(['a'])
  await startMembers()
  const client = connect()
  /** It throws unless the exit status is 0. */
  const statusWith = async (flags: string) => (await run(`muster ${flags} status`)).replace(/\n {2}(?=\S)/g, ' ')
  const status = () => statusWith('')
  const serve = async (name: string, id: string, flags = '') => {
    const port = await freePort()
    const agent = start(
      `exec muster ${flags} run ${name} --id ${id} --host 127.0.0.1 --port ${port} ${QUICKLY} -- ${WITNESS}`,
    )
    await expect.poll(() => client.peek(`/services/${name}/${id}`), SLOWLY).toBeDefined()
    return { agent, port }
  }
  await client.set('/config/prod/shop/value', 'one')
  await client.set('/config/prod/shop/db/password', 'hunter2')
  await run('muster service add prod/shop --ttl 10m --out shop.json')
  await serve('prod/shop', 'shop-1', '--connection shop.json')
  await stop((await serve('retired', 'retired-1')).agent)
  const mail = await serve('mail', 'mail-1')
  await Promise.allSettled([mail.agent.exited, fetch(`http://127.0.0.1:${mail.port}/crash`)])
  await client.set('/config/prod/shop/value', 'fatal')
  await expect.poll(status, SLOWLY).toContain('critical: The rollout of prod.shop has stopped')

  const [ofRoot, ofShop] = [await status(), await statusWith('--connection shop.json')]
  for (const text of [ofRoot, ofShop]) {
    expect(text).toMatch(/^cluster .*, healthy\n/)
    expect(text).toMatch(/critical: Service mail is down: .*mail-1: .*status 7.*rollout of prod.shop/s)
    expect(text).toMatch(/warning: Token \w+ of prod.shop expires in \d+ minutes/)
    expect(text).not.toContain('Service retired')
  }
  expect(ofRoot).not.toContain('Not checked')
  expect(ofShop).toMatch(/Not checked: other rollouts .*; other tokens/)

  const page = await openConsole(seats[0].url, '#/cluster', { anyCertificate: true })
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('User', { exact: true }).fill('prod.shop')
  await dialog.getByLabel('Password', { exact: true }).fill(JSON.parse(read('shop.json')).token)
  await dialog.getByRole('button', { name: 'Log in' }).click()
  const part = (name: string) => page.getByRole('region', { name, exact: true })
  await expect
    .poll(() => part('Needs attention').textContent(), SLOWLY)
    .toMatch(/mail is down.*muster revert \S+ --to \d+.*expires in.*Not checked/s)
  await expectToFit(page, 'attention')
  await page.getByRole('link', { name: 'Open the service' }).first().click()
  await part('Instances').getByText('status 7').waitFor()
  await part('Configuration').getByText('You need a login that may read /_rollouts/mail/.').waitFor()
  await page.getByRole('button', { name: 'Show or add settings at the default path' }).click()
  await part('Configuration').getByText('You need a login that may read /config/mail.').waitFor()
  await goTo(page, 'Services')
  await page.getByRole('link', { name: 'Open prod/shop' }).click()
  await part('Rollout').getByText('Stopped at').waitFor()
  await part('Rollout').getByText('muster revert /config/prod/shop --to').waitFor()
  await part('Configuration').getByText('fatal').waitFor()
  await part('Instances').getByText('shop-1').waitFor()
  await expectToFit(page, 'service')
  expect(await page.content()).not.toContain('hunter2')
  await page.getByRole('button', { name: 'Show' }).click()
  await page.getByText('hunter2').waitFor()
  await part('Instances').getByText('shop-1').click()
  await page.getByRole('button', { name: 'Drain', exact: true }).waitFor()
  await expectToFit(page, 'service-instance')

  const take = (text: string, words: string) => run(text.match(`muster ${words}.*`)?.[0] ?? 'false')
  expect(await take(ofRoot, 'discover')).toContain('status 7')
  await take(ofRoot, 'revert')
  await take(ofRoot, 'token add')
  // Instead of the five minutes that the record of a crash lasts.
  await client.refresh('/services/mail/_meta/mail-1', { ttl: 1 })
  await expect.poll(status, SLOWLY).toMatch(/no instance is left. mail-1 crashed .*status 7/)
  await take(await status(), 'rm')
  await expect.poll(status, SLOWLY).toMatch(/\n\nNothing needs attention.\n$/)
  expect(JSON.parse(await run('muster status --json')).attention).toEqual({ items: [], omitted: 0, unchecked: [] })

  await run('muster init --replace-ca trust')
  for (const words of ['init --replace-ca sign', 'init --replace-ca finish']) {
    await expect.poll(status, SLOWLY).toContain(words)
    await run(`muster ${words}`)
  }
  await expect.poll(status, SLOWLY).not.toContain('CAs')
})

async function expectToFit(page: Page, name: string): Promise<void> {
  for (const width of [390, 1400]) {
    await page.setViewportSize({ width, height: 900 })
    await expect.poll(() => page.locator('main').evaluate((main) => main.scrollWidth - main.clientWidth)).toBe(0)
    if (FOLDER !== undefined) await page.screenshot({ path: join(FOLDER, `${name}-${width}.png`) })
  }
}
