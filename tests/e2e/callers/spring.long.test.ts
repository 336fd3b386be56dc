/** Runs `examples/spring` with Spring Boot 3 and Spring Cloud Consul 4, and checks with Boot 3 and 4 what the docs say beside the recipe. */
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parseDocument } from 'yaml'
import { openExample } from '../../support/example.ts'
import { freePort } from '../../support/free-port.ts'
import { openShell } from '../../support/page-shell.ts'
import { TcpProxy } from '../../support/tcp-proxy.ts'
import { openSite } from './site.ts'
import { REGISTER, registerThroughRestarts } from './spring-registration.ts'
import {
  callThroughRestarts,
  firstGreetingAt,
  jarOfFile,
  PATIENTLY,
  recipeLine,
  SETTINGS,
  startDuringOutages,
  startShop,
  variablesFor,
} from './spring-rig.ts'

const JARS = { 'Spring Boot 3': jarOfFile('-Pboot3'), 'Spring Boot 4': jarOfFile() }

test('Spring Boot 3: no call fails through a rollout, a deploy, a killed member and a restarted proxy', async () => {
  await callThroughRestarts(await JARS['Spring Boot 3']())
})

test('Spring Boot 3: a copy that starts without a leader or without any member gets its settings, and later changes', async () => {
  await startDuringOutages(await JARS['Spring Boot 3']())
})

describe('a registration at a read-only proxy', () => {
  async function startRefused(jar) {
    const site = await openSite()
    return { site, ...(await startShop(site, jar, await site.startProxy('shop'), REGISTER)) }
  }

  test('Spring Boot 3 aborts with the message that names `--proxy on`', async () => {
    const { child } = await startRefused(await JARS['Spring Boot 3']())
    child.mayFail()
    await expect.poll(() => child.exit?.code, PATIENTLY).toBe(1)
    expect(child.stdout).toMatch(/Application run failed.*--proxy on/s)
  })

  test('Spring Boot 4 logs the message that names `--proxy on`, and runs unlisted', async () => {
    const { site, child, port } = await startRefused(await JARS['Spring Boot 4']())
    await child.untilOutput(/Started Application/, PATIENTLY.timeout)
    expect(child.stdout).toMatch(/ERROR .*--proxy on/)
    expect(await (await fetch(`http://127.0.0.1:${port}/actuator/health`)).json()).toMatchObject({ status: 'UP' })
    expect((await site.cluster.connect().discoverNow('shop')).instances).toEqual([])
  })
})

test('by the README, shop and billing register themselves, and shop calls billing', async () => {
  const { blocks, folder, map, start, run } = await openExample('spring')
  const [, store, , , , ask, , proxy, billing, shop] = blocks
  await cp(await JARS['Spring Boot 4'](), join(folder, 'target/service.jar'))
  await start(store).untilOutput(/is ready/)
  await start(proxy).untilOutput(/is ready/)
  const variables = variablesFor(await map('127.0.0.1:8500'))
  const portFor = async (shown) => (await map(`127.0.0.1:${shown}`)).split(':')[1]
  const billingPort = await portFor(8081)
  start(`${variables} ${billing.replace('=8081', `=${billingPort}`)}`)
  start(`${variables} ${shop.replace('=8080', `=${await portFor(8080)}`)}`)
  await expect.poll(() => run(ask), PATIENTLY).toContain(`${billingPort} wrote the invoice`)
  await expect.poll(() => run('muster --connection connection.json discover shop'), PATIENTLY).toContain('passing')
})

describe.for(Object.entries(JARS))('%s', ([version, jar]) => {
  test("programs that register themselves get through restarts and crashes with Spring's own intervals", async () => {
    await registerThroughRestarts(await jar(), { isBoot3: version === 'Spring Boot 3' })
  })

  test('a copy exits if its proxy is not running, or closes the connection', async () => {
    const [{ start }, unused] = [await openShell(), await freePort()]
    // It takes each connection, and closes it because its target refuses.
    const closing = await new TcpProxy(() => unused).listen()
    onTestFinished(() => closing.close())
    for (const port of [unused, closing.port]) {
      const shell = { start: (line) => start(`exec ${line}`) }
      const { child } = await startShop(shell, await jar(), `127.0.0.1:${port}`)
      expect((await child.exited).code).toBe(1)
      expect(child.stdout).toMatch(/Config data resource .*config\/shop/)
    }
    expect(closing.accepted).toBeGreaterThan(0)
  })

  test("with Consul's config turned off, a copy gets its settings as variables from `muster run`", async () => {
    const site = await openSite()
    await site.cluster.run('muster set /config/shop/greeting hello')
    const settings = parseDocument(await readFile(SETTINGS, 'utf8'))
    settings.deleteIn(['spring', 'config'])
    settings.setIn(['spring', 'cloud', 'consul', 'config', 'enabled'], false)
    await writeFile(site.cluster.path('rollouts.yaml'), String(settings))
    const [proxy, port] = [await site.startProxy('shop'), await freePort()]
    const line = recipeLine({ jar: await jar(), service: 'shop', port, proxy })
    site.start(`${line.replace(/--config .*(?=-- java)/, '')} --spring.config.location=rollouts.yaml`)
    expect(await firstGreetingAt(port)).toBe('hello')
  })
})
