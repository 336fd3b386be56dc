/** Follows `docs/move-from-consul.md` from a real Consul to muster, and checks that every kind of reader finds the moved instances. */
import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { askConsul } from '../../support/consul-rig.ts'
import { resolverAt } from '../../support/dns-rig.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster } from '../../support/init-cluster.ts'
import { isInstalled } from '../../support/installed.ts'
import { commandBlocks, fileBlocks, Places } from '../../support/page-blocks.ts'
import { startConsul } from '../../support/real-consul.ts'
import { startProgram } from './agent-rig.ts'

const PAGE = 'docs/move-from-consul.md'

test.runIf(['consul', 'traefik'].every(isInstalled))(
  'the page moves keys and a service from Consul, and DNS, Traefik and the ambassador follow its health',
  async () => {
    const { run, start, startMembers, path } = await initCluster(['a'])
    const [url, program, twin, dnsPort] = [
      await startConsul(),
      await startProgram(),
      await startProgram(),
      await freePort(),
    ]
    await startMembers()
    await askConsul(url, 'kv/config/shop/greeting', { method: 'PUT', body: 'hello' })
    const places = new Places()
    places.set('127.0.0.1:8500', Number(new URL(url).port))
    places.set('127.0.0.1:8600', dnsPort)
    const blocks = await Promise.all(commandBlocks(PAGE).map(({ commands }) => places.map(commands)))
    const [copyKeys, addService, leave, proxy, register, check, dns, ...unrun] = blocks
    expect(unrun).toEqual([])
    const [{ text }] = fileBlocks(PAGE)
    const writeDefinition = (port) =>
      writeFileSync(
        path('shop.hcl'),
        text.replaceAll('10.0.0.7', '127.0.0.1').replaceAll('8080', port).replace('10s', '1s'),
      )

    await run([copyKeys, addService, leave].join('\n'))
    await expect.poll(() => fetch(url).catch(() => 'gone')).toBe('gone')
    await start(proxy).untilOutput(/is ready/)
    expect((await askConsul(url, 'kv/config/shop/greeting?raw')).body).toBe('hello')
    writeDefinition(program.port)
    await run(register)
    await expect.poll(() => run(check)).toMatch(new RegExp(`${program.port}.*passing`))

    // A second machine with the same id.
    const other = `127.0.0.1:${await freePort()}`
    const onOther = (commands) => commands.replace(new URL(url).host, other)
    await start(`${onOther(proxy)} --name two`).untilOutput(/is ready/)
    writeDefinition(twin.port)
    await run(onOther(register))

    const [site, ambassador] = [await freePort(), await freePort()]
    start(dns)
    start(`muster --connection shop.json ambassador --http shop --listen 127.0.0.1:${ambassador}`)
    start(`traefik --entryPoints.web.address=127.0.0.1:${site} --global.checkNewVersion=false \
      --providers.providersThrottleDuration=10ms --providers.consulCatalog.endpoint.address=${other} \
      --providers.consulCatalog.watch --providers.consulCatalog.defaultRule='PathPrefix("/")'`)
    const reachedThrough = async (port) => {
      const programs = [program, twin]
      for (const each of programs) each.requests = []
      for (let count = 0; count < 20; count++) await (await fetch(`http://127.0.0.1:${port}/call`)).text()
      return programs.filter(({ requests }) => requests.some((each) => each.url === '/call')).map(({ port }) => port)
    }
    const inDns = async () => (await resolverAt(dnsPort).resolveSrv('shop.service.consul')).map(({ port }) => port)
    const expectEverywhere = async (ports) => {
      for (const read of [inDns, () => reachedThrough(site), () => reachedThrough(ambassador)])
        await expect.poll(async () => (await read()).sort()).toEqual(ports.sort())
    }
    await expectEverywhere([program.port, twin.port])
    program.status = 503
    await expectEverywhere([twin.port])
    program.status = 200
    await run('muster drain shop two:shop')
    await expectEverywhere([program.port])
  },
)
