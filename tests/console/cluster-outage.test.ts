/** Tests the console of a member that hangs, or that restarts without a majority. */
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { startCluster } from '../support/cluster.ts'
import { eventually } from '../support/eventually.ts'
import { initCluster, stop } from '../support/init-cluster.ts'
import { openShell } from '../support/page-shell.ts'

const LOST = 'The majority is lost, so writes fail: 1 of 3 voting members can be reached, and 2 are needed.'

test('a member that restarts without a majority names the members to start, and links to the recovery', async () => {
  const cluster = await startCluster()
  const [survivor] = cluster.members
  await eventually('all names', async () => !(await (await fetch(`${survivor.url}/v2/members`)).text()).includes('""'))
  await Promise.all(cluster.members.slice(1).map((member) => member.kill()))
  await survivor.terminate()
  survivor.spawn()
  await eventually('its report', async () => (await fetch(`${survivor.url}/muster/v1/cluster`)).ok)

  const page = await openConsole(survivor.url)
  await page.goto(survivor.url)
  await page.getByText(`${LOST} Start m2 and m3.`).waitFor()
  await page.getByText('This member is loading its data or waiting for a majority').waitFor()
  expect(await page.getByRole('main').textContent()).not.toMatch(/remove|replace/i)
  await page.getByRole('link', { name: 'recover the cluster' }).click()
  const backup = page.getByRole('region', { name: 'When a majority is lost for good' }).getByText('snapshot save')
  const shell = await openShell()
  await shell.run(await backup.textContent())
  const status = await shell.run(`muster status --endpoints ${survivor.url} || true`)
  expect(status.replace(/\s+/g, ' ')).toContain(
    `${LOST} Start m2 and m3. If their disks are gone, see "When a majority`,
  )

  await cluster.start()
  await page.getByText('Healthy.').waitFor()
  expect(await page.getByText('lost for good').count()).toBe(0)
})

test('without a majority, a member that requires a login names the others only after it', async () => {
  const site = await initCluster()
  const members = await site.startMembers()
  await site.healthy()
  await Promise.all(members.map(stop))
  await site.spawn('a').untilOutput(/waits until it can reach a majority/)
  const { url } = site.seats[0]
  const statusOf = (path: string) =>
    site.run(`curl -s --cacert muster-cluster/admin/ca.pem -o /dev/null -w '%{http_code}' ${url}${path}`)
  expect(await eventually('its port', () => statusOf('/muster/v1/cluster'))).toBe('401')
  expect(await statusOf('/muster/console/../../v2/keys/ --path-as-is')).toBe('404')
  expect(await statusOf('/v2/keys/')).toBe('500')

  const page = await openConsole(url, '', { anyCertificate: true })
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('User').fill('root')
  await dialog.getByLabel('Password').fill(JSON.parse(site.read('muster-cluster/admin/connection.json')).token)
  await dialog.getByRole('button', { name: 'Log in' }).click()
  await page.getByText(`${LOST} Start b and c.`).waitFor()
})

test('every page links to the other consoles when the serving member hangs', async () => {
  const cluster = await startCluster()
  const leader = await cluster.leader()
  const [serving] = await cluster.followers()
  const page = await openConsole(serving.url)
  await page.getByText('Healthy.').waitFor()
  const keys = await openConsole(serving.url, '#/keys')
  await Promise.all([keys.waitForResponse('**/muster/v1/cluster'), keys.reload()])

  serving.child.kill('SIGSTOP')
  for (const [tab, hash] of [
    [page, ''],
    [keys, '#/keys'],
  ] as const) {
    const link = tab.getByRole('alert').getByRole('link', { name: leader.name })
    expect(await link.getAttribute('href')).toBe(`${leader.url}/muster/console/${hash}`)
  }
  await page.getByText('The server does not answer. The data below is from').waitFor()
  serving.child.kill('SIGCONT')
  await page.getByText('Healthy.').waitFor()
})
