/** Runs `examples/spring` with Spring Boot 3 and Spring Cloud Consul 4, and checks with Boot 3 and 4 what `docs/consul.md` says beside its recipe. */
import { readFile, writeFile } from 'node:fs/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parseDocument } from 'yaml'
import { freePort } from '../../support/free-port.ts'
import { openShell } from '../../support/page-shell.ts'
import { TcpProxy } from '../../support/tcp-proxy.ts'
import { openSite } from './site.ts'
import {
  callThroughRestarts,
  firstGreetingAt,
  jarOfFile,
  recipeLine,
  SETTINGS,
  startDuringOutages,
  startShop,
} from './spring-rig.ts'

const JARS = { 'Spring Boot 3': jarOfFile('-Pboot3'), 'Spring Boot 4': jarOfFile() }

test('Spring Boot 3: no call fails through a rollout, a deploy, a killed member and a restarted proxy', async () => {
  await callThroughRestarts(await JARS['Spring Boot 3']())
})

test('Spring Boot 3: a copy that starts without a leader or without any member gets its settings, and later changes', async () => {
  await startDuringOutages(await JARS['Spring Boot 3']())
})

describe.for(Object.entries(JARS))('%s', ([, jar]) => {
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
