/** Tests that `muster status` and the console report a refused Consul registration, whichever member received it. */
import { expect, onTestFinished, test } from 'vitest'
import { logIn, openConsole } from '../support/browser.ts'
import { eventually } from '../support/eventually.ts'
import { initCluster } from '../support/init-cluster.ts'
import { MemberProcess, planMembers } from '../support/member-process.ts'
import { openShell } from '../support/page-shell.ts'
import { releasedProgram } from '../support/release.ts'
import { scratchDir } from '../support/scratch.ts'

const oneLine = (text: string) => text.replace(/\s+/g, ' ')

test('with TLS and logins, a third member reports the attempts at two others, and names them only to monitors', {
  timeout: 180_000,
}, async () => {
  const { run, startMembers, healthy, connect, read, seats } = await initCluster()
  const [a, b, c] = seats.map(({ url }) => url)
  const [memberA] = await startMembers()
  await healthy()
  await run(`muster user add eye:secret && muster user grant eye --roles muster:monitor
    muster user add ann:secret && muster user grant ann --roles muster:discovery
    muster token add eye --out eye.json && muster token add ann --out ann.json`)
  const curl = (words: string) => run(`curl -s --cacert muster-cluster/admin/ca.pem ${words}`)
  const register = async (url: string, body: string, more = '') =>
    expect(await curl(`-X PUT -w '%{http_code}' -d '${body}' ${more} ${url}/v1/agent/service/register`)).toMatch(
      /musterd --proxy on.*\n501$/,
    )
  await register(a, '{"Name":"shop"}')
  await register(b, '{"name":"shop"}', `-H 'X-Consul-Token: wrong' -H 'X-Forwarded-For: 10.0.0.7'`)
  await register(a, '{"Name":"<b>odd</b>\\u001b[2J"}')

  // `run` fails unless the exit status is 0.
  const status = async (who: string) =>
    oneLine(await run(`MUSTER_CONNECTION=${who}.json muster status --no-sync --endpoints ${c}`))
  await expect.poll(() => status('eye')).toContain('Service "<b>odd</b>\\u001b[2J" may be running unlisted')
  expect(await status('eye')).toContain(
    'warning: Service "shop" may be running unlisted: 2 Consul registrations refused, most recently less than a minute ago, ' +
      "from 10.0.0.7 via 127.0.0.1, 127.0.0.1. If the program used a proxy, the proxy's log has the reason " +
      'Point the program at a proxy on its machine (docs/move-from-consul.md): musterd --proxy on',
  )
  const limited = await status('ann')
  expect(limited).toContain('warning: A program may be running unlisted: 3 Consul registrations refused.')
  const report = await curl(`-f -u ann:secret ${c}/muster/v1/cluster`)
  const metrics = await curl(`-f -u eye:secret ${a}/metrics`)
  expect(limited + report + metrics).not.toMatch(/shop|10\.0\.0\.7/)
  expect(metrics).toContain('\nmuster_consul_registrations_refused_total 2\n')
  expect(memberA.stderr).toMatch(/refused a Consul registration.*shop/)
  expect(memberA.stderr).not.toContain('\x1b[2J')

  const page = await openConsole(c, '', { anyCertificate: true })
  await logIn(page, 'eye', JSON.parse(read('eye.json')).token)
  await page.getByRole('region', { name: 'Needs attention' }).getByText('Service "<b>odd</b>\\u001b[2J"').waitFor()

  await connect().set('/services/shop/one', '10.0.0.7:80')
  await expect.poll(() => status('eye')).not.toContain('"shop"')
})

test('a member of the last release accepts the longer report, and shows none of its names', {
  timeout: 180_000,
}, async () => {
  const specs = await planMembers(['old', 'new'], await scratchDir())
  const old = new MemberProcess({ ...specs[0], program: await releasedProgram('musterd') })
  const current = new MemberProcess(specs[1])
  onTestFinished(async () => void (await Promise.all([old.kill(), current.kill()])))
  await Promise.all([old.start(), current.start()])
  // The longest report: all entries are in use, and JSON escapes every character of their names.
  const names = Array.from({ length: 100 }, (_, at) => `${at}${'\0'.repeat(1000)}`)
  for (const Name of [...names, 'shop'])
    await (
      await fetch(`${current.url}/v1/agent/service/register`, { method: 'PUT', body: JSON.stringify({ Name }) })
    ).text()
  const report = await eventually('both members in the report', async () => {
    const json = await (await fetch(`${old.url}/muster/v1/cluster`)).json()
    return json.members.every(({ answers }) => answers === 'now') && json
  })
  expect(JSON.stringify(report)).not.toContain('shop')
  const shell = await openShell()
  // The exit status is 5, because the versions differ.
  const status = (url: string) => shell.run(`muster status --no-sync --endpoints ${url} || test $? = 5`)
  await expect.poll(async () => (await status(old.url)).match(/^! .*/gm)).toEqual(['! members run different versions'])
  expect(await status(old.url)).not.toContain('registration')
  await expect.poll(() => status(current.url)).toContain('Service "shop" may be running unlisted')
})
