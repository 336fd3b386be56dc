/** Uses the console as production has it: three members from `muster init`, TLS, logins, and nginx in front, while members fail. */
import { expect, test } from 'vitest'
import { goTo, logIn, openConsole } from '../support/browser.ts'
import { eventually } from '../support/eventually.ts'
import { initCluster } from '../support/init-cluster.ts'
import { confirmDelete, exportText, press, startImport } from './keys-rig.ts'
import { startNginx } from './proxies-rig.ts'

test('through a failover behind nginx, a limited user loses nothing and sees what is true', {
  timeout: 240_000,
}, async () => {
  const { run, startMembers, healthy, connect, read, seats } = await initCluster()
  const members = await startMembers()
  await healthy()
  const client = connect()
  await run(`muster role add settings && muster role grant settings --dir /config --readwrite
    muster user add ann:secret && muster user grant ann --roles settings --roles muster:discovery
    muster token add ann --out ann.json`)
  await client.set('/config/shop/lease', 'old', { ttl: 60 })
  await run('muster mkdir /config/shop/cache --ttl 7200')
  await client.set('/services/web/one', '10.0.0.1:80', { ttl: 900 })

  const url = await startNginx(
    seats.map((seat) => seat.url),
    'proxy_set_header X-Forwarded-Host $host;',
  )
  const open = async (hash: string, password: string) => {
    const page = await openConsole(url, hash, { anyCertificate: true })
    await logIn(page, 'ann', password)
    return page
  }
  const keys = await open('#/keys/config/shop/lease', JSON.parse(read('ann.json')).token)
  const services = await open('#/services', 'secret')
  const live = await open('#/live/config', 'secret')
  await press(keys, 'Edit')
  await keys.getByRole('textbox', { name: 'New value' }).fill('new')
  await services.getByText('1 passing').first().waitFor()
  await live.getByText('/config/shop/lease').waitFor()

  // nginx gave the streams to the members in turn, so restarting all of them, the leader too, breaks each stream.
  for (const [at, { name }] of seats.entries()) {
    await members[at].end()
    await eventually('a write without that member', () => client.set(`/config/without-${name}`, 'yes'))
    await live.getByText(`/config/without-${name}`).waitFor()
    await keys.getByRole('treeitem', { name: `without-${name}` }).waitFor()
    if (at === seats.length - 1) break
    ;[members[at]] = await startMembers([name])
    await healthy()
  }
  expect(await live.getByRole('list', { name: 'Events' }).getByText('without-').count()).toBe(3)
  expect(await live.getByText(/missing|missed|emptied/).count()).toBe(0)
  await client.refresh('/services/web/one', { ttl: 1 })
  await services.getByText('down', { exact: true }).first().waitFor()

  await client.refresh('/config/shop/lease', { ttl: 3600 })
  await run(`muster token revoke $(muster token list ann | awk '/ann/ { print $1 }')`)
  await keys.getByText('Your login has ended').waitFor()
  await logIn(keys, 'ann', 'secret')
  await press(keys, 'Save')
  await keys.getByRole('button', { name: 'Edit', exact: true }).waitFor()

  await keys.goto(`${url}/muster/console/#/keys/config/shop`)
  await keys.getByRole('link', { name: 'cache' }).first().waitFor()
  const file = await exportText(keys)
  await keys.keyboard.press('Escape')
  await confirmDelete(keys, 'shop')
  await press(keys, 'Delete')
  await keys.waitForURL(/#\/keys\/config$/)
  const dialog = await startImport(keys, file)
  // Only root can read what guests may do, so the console assumes the worst.
  await dialog.getByLabel('Import even if guests').check()
  await dialog.getByRole('button', { name: /^Import/ }).click()
  await keys.getByText(/^Wrote/).waitFor()
  const [lease, cache] = await Promise.all(['lease', 'cache'].map((name) => client.peek(`/config/shop/${name}`)))
  expect([lease?.value, ...[lease, cache].map((node) => Math.round((node?.ttlSeconds ?? 0) / 3600))]).toEqual([
    'new',
    1,
    2,
  ])

  await members[0].end()
  await services.getByText('This page may be out of date').waitFor()
  await goTo(services, 'Cluster')
  await services.getByText('Start a and c.').waitFor()
})
