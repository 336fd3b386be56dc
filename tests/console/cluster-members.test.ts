/** Tests adding and removing members on the Cluster page. The commands that it prints are run as they are. */
import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { logIn, openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { eventually } from '../support/eventually.ts'
import { freePort } from '../support/free-port.ts'
import { initCluster, seatOf } from '../support/init-cluster.ts'
import { openShell } from '../support/page-shell.ts'
import { startWithUsers } from './users-rig.ts'

function press(within: Page | Locator, name: string): Promise<void> {
  return within.getByRole('button', { name, exact: true }).click()
}

test('the command of Add a member starts a healthy member, and can be shown again', async () => {
  const { urls } = await startCluster({ members: 1 })
  const [port, peerPort] = [await freePort(), await freePort()]
  const page = await openConsole(urls[0])
  const dialog = page.getByRole('dialog')
  const command = () => dialog.getByTitle('Command line').textContent()
  await press(page, 'Add a member')
  await dialog.getByLabel('Name').fill('m1')
  await dialog.getByLabel('Peer URL').fill(`http://127.0.0.1:${peerPort}`)
  expect(await dialog.getByLabel('Client URL').getAttribute('placeholder')).toBe(`http://127.0.0.1:${peerPort - 1}`)
  await dialog.getByLabel('Client URL').fill(`http://127.0.0.1:${port}`)
  await press(dialog, 'Add')
  await dialog.getByText('A member is already named m1').waitFor()
  expect((await (await fetch(`${urls[0]}/v2/members`)).json()).members).toHaveLength(1)

  await dialog.getByLabel('Name').fill('m2')
  await press(dialog, 'Add')
  const printed = await command()
  await press(dialog, 'Close')
  await press(page, 'Start command')
  expect(await command()).toBe(printed)

  // The cluster knows only its peer URL.
  await page.reload()
  await press(page, 'Start command')
  await dialog.getByLabel('Name').fill('m2')
  await dialog.getByLabel('Client URL').fill(`http://127.0.0.1:${port}`)
  await press(dialog, 'Show the command')
  expect(await command()).toBe(printed)

  const shell = await openShell()
  shell.start(printed)
  await dialog.getByText('m2 has caught up and is a voting member').waitFor()
  await eventually('a healthy new member', async () => (await fetch(`http://127.0.0.1:${port}/health`)).ok)

  const third = await freePort()
  const added = await shell.run(`muster --endpoints ${urls[0]} member add --wait 1m m3 http://127.0.0.1:${third} 2>&1`)
  expect(added).toMatch(new RegExp(`hint: .*musterd --name m3 .* --listen-client-urls http://127.0.0.1:${third - 1} `))
})

test('on a cluster from muster init, the commands of Add and Remove keep its folders in step', async () => {
  const site = await initCluster(['a'])
  await site.startMembers()
  const page = await openConsole(site.seats[0].url, '', { anyCertificate: true })
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('User').fill('root')
  await dialog.getByLabel('Password').fill(JSON.parse(site.read('muster-cluster/admin/connection.json')).token)
  await press(dialog, 'Log in')
  const add = async (name: string): Promise<string> => {
    const { url, peerPort } = await seatOf(name)
    await press(page, 'Add a member')
    await dialog.getByLabel('Name').fill(name)
    await dialog.getByLabel('Peer URL').fill(`https://127.0.0.1:${peerPort}`)
    await dialog.getByLabel('Client URL').fill(url)
    await press(dialog, 'Show the command')
    await site.run(await dialog.getByTitle('Command that adds it').textContent())
    return dialog.getByTitle('Command line').textContent()
  }

  // One that never starts, which the cluster knows by its id alone.
  await add('never')
  await press(dialog, 'Close')
  await page.getByRole('row').filter({ hasText: 'not started' }).getByRole('button', { name: 'Remove' }).click()
  const removal = await dialog.getByTitle('Command line').textContent()
  expect(await dialog.getByRole('button', { name: 'Remove' }).count()).toBe(0)
  await site.run(removal)
  await dialog.getByText('was removed').waitFor()
  await press(dialog, 'Close')
  expect(site.read('muster-cluster/admin/cluster.yaml')).not.toContain('never:')

  site.start(await add('b'))
  await dialog.getByText('b has caught up and is a voting member').waitFor()
  await site.healthy()
  await press(dialog, 'Close')
  await press(page, 'Remove b')
  expect(await dialog.getByTitle('Command line').textContent()).toBe('muster init --remove b')
})

test('Remove refuses to stop writes, and leads to another console after it removed the serving member', async () => {
  const cluster = await startCluster({ args: ['--strict-reconfig-check=false'] })
  const leader = await cluster.leader()
  const [serving, other] = await cluster.followers()
  const page = await openConsole(serving.url)
  const dialog = page.getByRole('dialog')
  await other.kill()
  await press(page, `Remove ${leader.name}`)
  await dialog.getByText(`Writes would stop at once. First start or remove ${other.name}.`).waitFor()
  expect(await dialog.getByRole('button', { name: 'Remove' }).count()).toBe(0)
  await press(dialog, 'Close')

  await cluster.start()
  await page.getByText('Healthy.').waitFor()
  await press(page, `Remove ${serving.name}`)
  await press(dialog, 'Remove')
  await serving.child.exited
  await dialog.getByText(`${serving.name} was removed.`).waitFor()
  const link = dialog.getByRole('link', { name: leader.name })
  expect(await link.getAttribute('href')).toBe(`${leader.url}/muster/console/`)
})

test('refuses the first peer URL without TLS on a cluster with logins, as muster member add does', async () => {
  const { url } = await startWithUsers('r', 'a')
  const page = await openConsole(url)
  // Even if the check fails, the member must not learn this address.
  await page.route('**/v2/members', (route) => route.abort())
  await press(page, 'Log in')
  await logIn(page, 'root', 'r')
  await page.getByRole('button', { name: 'root · log out' }).waitFor()
  await press(page, 'Add a member')
  await page.getByLabel('Name').fill('m2')
  await page.getByLabel('Peer URL').fill('http://m2.test:2380')
  await press(page.getByRole('dialog'), 'Add')
  await page.getByText('could bypass the logins').waitFor()
})
