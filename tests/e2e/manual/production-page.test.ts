/** Verifies docs/production.md: its commands set up secure members, a service behind Traefik, backups and alerts. */
import { copyFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFailed, test } from 'vitest'
import { ROOT } from '../../support/child.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { hasPrometheusForConsul, isInstalled } from '../../support/installed.ts'
import { commandBlocks, fileBlocks, Places } from '../../support/page-blocks.ts'
import { openShell } from '../../support/page-shell.ts'

const PAGE = 'docs/production.md'
const BLOCKS = commandBlocks(PAGE).map(({ commands }) => commands.replaceAll('\\\n', ''))

test('production.md contains exactly twelve commands, as it claims', () => {
  expect(BLOCKS.join('\n').split('\n')).toHaveLength(12)
})

test.runIf(isInstalled('traefik') && hasPrometheusForConsul())(
  'the commands in production.md set up a secure cluster, a service behind Traefik, backups and alerts',
  async () => {
    const { folder, start, run } = await openShell()
    const places = new Places()
    const shopPort = `${await freePort()}`
    const map = async (text) => {
      const withPorts = text.replace(/=(10\.0\.0\.\d)(?= |$)/g, '=$1:2379:<$1:2380>').replaceAll('8080', shopPort)
      return (await places.map(withPorts)).replace(/<127\.0\.0\.1:(\d+)>/g, '$1').replaceAll('10.0.0.7', '127.0.0.1')
    }
    const blocks = []
    for (const block of BLOCKS) blocks.push(await map(block))
    const [
      init,
      member,
      login,
      service,
      register,
      forTraefik,
      proxy,
      traefik,
      forBackup,
      backup,
      forMonitor,
      prometheus,
    ] = blocks
    const stay = (commands) => {
      const child = start(commands)
      onTestFailed(() => console.error(`--- ${commands}\n${(child.stdout + child.stderr).slice(-2000)}`))
      return child
    }

    await run(init)
    const members = ['a', 'b', 'c'].map((name) => stay(member.replace(/a$/, name)))
    for (const child of members) await child.untilOutput(/^musterd is ready/m)
    const status = await run([login, service, forTraefik, forBackup, forMonitor, 'muster status'].join('\n'))
    expect(status).toMatch(/, healthy$/m)
    await run('cp muster-cluster/admin/{shop,traefik,backup}.json .')
    const shop = stay(register)
    await stay(proxy).untilOutput(/is ready/)
    stay(traefik)
    const site = await map('http://10.0.0.8:8000/')
    const visit = (name, path = '') => run(`curl -s --noproxy '*' -H 'Host: ${name}.example.com' ${site}${path}`)
    await eventually('the shop behind Traefik', async () => (await visit('shop')).includes('Directory listing'))
    expect(await visit('shop', 'shop.json')).toContain('File not found')
    const instance = `--once --ttl 300 --host 127.0.0.1 --tag public --port ${await freePort()}`
    const theft = "--tag 'traefik.http.routers.x.rule=PathPrefix(`/`)' --tag traefik.http.routers.x.priority=999"
    await run(`${login}; muster register thief ${instance} ${theft}; muster register later ${instance}`)
    await eventually('Traefik to know both', async () => (await visit('later')).includes('Bad Gateway'))
    expect(await visit('shop')).toContain('Directory listing')

    stay(backup)
    const file = await eventually('a backup', () =>
      readdirSync(join(folder, 'backups')).find((name) => name.endsWith('.snap')),
    )
    expect(await run(`muster snapshot status backups/${file}`)).toContain('authentication is enabled')

    for (const { path, text } of fileBlocks(PAGE)) writeFileSync(join(folder, path), await map(text))
    copyFileSync(join(ROOT, 'examples/monitoring/alerts.yaml'), join(folder, 'alerts.yaml'))
    copyFileSync(join(folder, 'muster-cluster/admin/ca.pem'), join(folder, 'ca.pem'))
    stay(prometheus)
    const api = await map('http://127.0.0.1:9090/api/v1')
    const holds = (query) =>
      eventually(
        query,
        async () =>
          (await (await fetch(`${api}/query?${new URLSearchParams({ query })}`)).json()).data.result.length > 0,
        90_000,
      )
    await holds('sum(muster_service_instances{service="shop",status="passing"}) == 3')
    await holds('sum(muster_ca_in_use) == 6')
    await holds('max(muster_last_snapshot_timestamp_seconds) > 0')
    expect(await (await fetch(`${api}/rules`)).text()).toContain('MusterCertificateExpires')
    shop.kill('SIGTERM')
    await holds('sum(muster_service_instances{service="shop",status="passing"}) == 0')
  },
)
