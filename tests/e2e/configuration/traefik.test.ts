/** Tests the real Traefik behind a local proxy: what an applied document means to it, and what it notices of an outage. */
import { writeFileSync } from 'node:fs'
import { expect, onTestFailed, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster, stop } from '../../support/init-cluster.ts'
import { isInstalled } from '../../support/installed.ts'

/** The KV provider has one blocking query, and the catalog provider two. */
const BLOCKING_QUERIES = 3

test.runIf(isInstalled('traefik'))(
  'Traefik gets TLS and sticky cookies from empty maps, and follows changes after an outage without backing off',
  async () => {
    const { start, run, path, startMembers } = await initCluster(['a'])
    const [member] = await startMembers()
    const [proxy, site] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
    // The proxy's metrics stand in for a program.
    const routes = `
http:
  routers:
    shop: {rule: 'Path("/metrics")', service: shop, tls: {}}
  services:
    shop:
      loadBalancer:
        sticky: {cookie: {}}
        servers: [{url: 'http://${proxy}'}]
  middlewares:
    unused: {headers: {frameDeny: true}}
`
    writeFileSync(path('routes.yaml'), routes)
    // Traefik rejects an empty `middlewares`, so the directory that the removal leaves behind must not be listed.
    await run(
      'muster apply routes.yaml --prefix /traefik --yes; muster rm --recursive /traefik/http/middlewares/unused',
    )
    await start(
      `musterd --proxy readonly --proxy-connection $MUSTER_CONNECTION --listen-client-urls http://${proxy}`,
    ).untilOutput(/is ready/)
    const traefik = start(`traefik --entryPoints.web.address=${site} --global.checkNewVersion=false --log.level=WARN \
      --providers.providersThrottleDuration=10ms --providers.consul.endpoints=${proxy} \
      --providers.consulCatalog.endpoint.address=${proxy} --providers.consulCatalog.watch \
      --providers.consulCatalog.defaultRule='Path("/{{ .Name }}")'`)
    onTestFailed(() => console.error(traefik.stdout + traefik.stderr))
    const headOf = (url) => run(`curl -sk --noproxy '*' -o /dev/null -D - ${url}`)
    const untilStatus = (url, status) =>
      eventually(`${status} from ${url}`, async () => (await headOf(url)).split(' ')[1] === `${status}`)
    await untilStatus(`https://${site}/metrics`, 200)
    expect(await headOf(`https://${site}/metrics`)).toMatch(/^set-cookie: /im)
    expect(await headOf(`http://${site}/metrics`)).toMatch(/^HTTP\/1.1 404/)

    await stop(member)
    await expect
      .poll(async () => (await fetch(`http://${proxy}/metrics`)).text())
      .toContain(`muster_proxy_reads_waiting ${BLOCKING_QUERIES}\n`)
    await startMembers()
    await run(`muster register late --once --ttl 300 --host 127.0.0.1 --port ${await freePort()}
      muster set /traefik/http/routers/shop/rule 'Path("/moved")'`)
    await untilStatus(`http://${site}/late`, 502)
    await untilStatus(`https://${site}/metrics`, 404)
    expect(traefik.stdout + traefik.stderr).not.toMatch(/retry|Watch errored/i)
  },
)
