/** Tests that Traefik and Prometheus can read a catalog that contains malformed or unusual records, in a cluster with TLS and tokens. */
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster } from '../../support/init-cluster.ts'
import { isInstalled } from '../../support/installed.ts'
import { oddKeys } from '../../support/malformed-records.ts'
import { cases } from '../../support/search.ts'

test.runIf(['traefik', 'prometheus'].every(isInstalled))(
  'Traefik and Prometheus discover the valid instances in a catalog that also has malformed records',
  { timeout: 120_000 },
  async () => {
    const cluster = await initCluster(['a'])
    await cluster.startMembers()
    await cluster.healthy()
    await cluster.run('muster service add shop --out shop.json')
    const backend = createServer((_, response) => response.end('served')).listen(0, '127.0.0.1')
    onTestFinished(() => backend.close().closeAllConnections())
    await once(backend, 'listening')
    const { port } = backend.address()
    const admin = cluster.connect()
    for (const [path, value] of await oddKeys(port, cases(200))) await admin.set(path, value)

    const start = (line) => {
      const child = cluster.start(`exec ${line}`)
      onTestFailed(() =>
        console.error(`--- ${line}\n${(child.stdout + child.stderr).replace(/(.)\1{20,}/g, '$1…').slice(-5000)}`),
      )
      return child
    }
    const [catalog, site, monitor] = [await freePort(), await freePort(), await freePort()].map(
      (each) => `127.0.0.1:${each}`,
    )
    await start(
      `musterd --proxy readonly --proxy-connection shop.json --listen-client-urls http://${catalog}`,
    ).untilOutput(/is ready/)
    start(`traefik --entryPoints.web.address=${site} --global.checkNewVersion=false --providers.consulCatalog.endpoint.address=${catalog} \
    --providers.consulCatalog.watch --providers.consulCatalog.defaultRule='Path("/{{ normalize .Name }}")'`)
    // It is to find the targets, and scrape none.
    const job = { job_name: 'all', consul_sd_configs: [{ server: catalog }], relabel_configs: [{ action: 'drop' }] }
    writeFileSync(cluster.path('prometheus.yml'), JSON.stringify({ scrape_configs: [job] }))
    start(`prometheus --web.listen-address=${monitor}`)

    const shows = (url, text) =>
      eventually(url, async () => (await (await fetch(`http://${url}`)).text()).includes(text))
    await shows(`${site}/web`, 'served')
    await cluster.connect('shop.json').set('/services/shop/1', `127.0.0.1:${port}`)
    await shows(`${site}/shop`, 'served')
    await shows(`${monitor}/api/v1/targets`, '"__meta_consul_service":"web"')
    const tables = await cluster.run(
      'muster --connection shop.json discover; muster --connection shop.json discover web --all',
    )
    expect(tables.includes('\u001b')).toBe(false)
  },
)
