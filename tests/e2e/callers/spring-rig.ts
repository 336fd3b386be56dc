/** Builds `examples/spring`, runs it by the recipe in `docs/consul.md`, and holds the tests that Spring Boot 3 and 4 share. */
import { cp, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { ROOT } from '../../support/child.ts'
import { quoted } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { isInstalled } from '../../support/installed.ts'
import { commandBlocks } from '../../support/page-blocks.ts'
import { makeScratchDir, onFileFinished, startChild } from '../../support/scratch.ts'
import { SteadyLoad } from '../../support/steady-load.ts'
import { TcpProxy } from '../../support/tcp-proxy.ts'
import { openSite } from './site.ts'

const EXAMPLE = join(ROOT, 'examples/spring')
export const SETTINGS = join(EXAMPLE, 'src/main/resources/application.yaml')
export const hasMaven = isInstalled('mvn')
/** A JVM on a busy machine needs most of a minute to start. */
export const PATIENTLY = { timeout: 180_000, interval: 200 }
/** The optimizing compiler and the parallel collector cost more CPU than a short run gets back. */
const SMALL_JVM = '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'
/** `SteadyLoad` rests 10 ms after each request. */
const REQUESTS_PER_SECOND_MAX = 100

/** Returns a function that gives the jar's path. Its first call builds the jar as the README says, in a copy of the example. */
export function jarOfFile(mavenFlags = '') {
  const build = async () => {
    const cwd = await makeScratchDir()
    onFileFinished(() => rm(cwd, { recursive: true, force: true }))
    await cp(EXAMPLE, cwd, { recursive: true })
    const [{ commands }] = commandBlocks('examples/spring/README.md')
    const maven = startChild('sh', ['-c', `${commands} ${mavenFlags}`], { cwd, env: { MAVEN_OPTS: SMALL_JVM } })
    expect((await maven.exited).code, maven.stdout + maven.stderr).toBe(0)
    return join(cwd, 'target/service.jar')
  }
  let built: Promise<string> | undefined
  return () => (built ??= build())
}

/** Variables, for a shell, that keep the example on loopback and lead it to the proxy at that address. */
export function variablesFor(proxy) {
  const port = proxy.split(':')[1]
  return `SPRING_CLOUD_CONSUL_PORT=${port} SERVER_ADDRESS=127.0.0.1 JAVA_TOOL_OPTIONS='${SMALL_JVM}'`
}

/** The page's `muster run`, for any service and port. */
export function recipeLine({ jar, service, port, proxy, flags = '' }) {
  const { commands } = commandBlocks('docs/consul.md').find(({ commands }) => commands.includes('java -jar'))
  const line = commands
    .replaceAll('shop', service)
    .replace('--host 10.0.0.7 --port 8080', `--host 127.0.0.1 --port ${port} ${flags}`)
    .replace(/\S+\.jar$/, () => quoted(jar))
  return `env ${variablesFor(proxy)} ${line}`
}

async function greetingAt(port) {
  return (await (await fetch(`http://127.0.0.1:${port}/greeting`)).text()).trim()
}

/** The first answer of a copy that is starting. */
export function firstGreetingAt(port) {
  return eventually(`the copy on ${port}`, () => greetingAt(port), PATIENTLY.timeout)
}

/** Starts the jar without `muster run`. @param settings Spring properties that override the example's. */
export function startJar(site, { jar, service, port, proxy, settings = {} }) {
  const variables = `${variablesFor(proxy)} MUSTER_SERVICE_NAME=${service} MUSTER_SERVICE_PORT=${port}`
  const options = Object.entries(settings).map(([name, value]) => `--${name}=${value}`)
  return site.start(`env ${variables} java -jar ${quoted(jar, ...options)}`)
}

/** Starts `shop` as `muster run --cache-dir` does during an outage: at once. */
export async function startShop(site, jar, proxy, settings = {}) {
  const port = await freePort()
  return { port, child: startJar(site, { jar, service: 'shop', port, proxy, settings }) }
}

export async function callThroughRestarts(jar) {
  const site = await openSite()
  const [shopProxy, billingProxy, port] = [
    await site.startProxy('shop'),
    await site.startProxy('billing'),
    await freePort(),
  ]
  const shop = site.start(recipeLine({ jar, service: 'shop', port, proxy: shopProxy }))
  const flags = '--settle 1s --start-timeout 3m'
  await site.startCopies((port) => recipeLine({ jar, service: 'billing', port, proxy: billingProxy, flags }))
  await firstGreetingAt(port)
  // The first call starts the balancer, which on a busy machine takes longer than the load waits.
  expect((await fetch(`http://127.0.0.1:${port}/checkout`)).status).toBe(200)
  const load = new SteadyLoad(`http://127.0.0.1:${port}/checkout`, 1)

  const cacheSeconds = Number.parseInt(parse(await readFile(SETTINGS, 'utf8')).spring.cloud.loadbalancer.cache.ttl, 10)
  await site.playRestarts([load], '/config/billing/env', async () => {
    // Outlasts the cache, and the failed health checks that would unlist a copy.
    const enough = load.requests + (cacheSeconds + 4) * REQUESTS_PER_SECOND_MAX
    await eventually('calls without a proxy', () => load.requests >= enough, PATIENTLY.timeout)
    expect(load.failures, 'without a proxy').toEqual([])
    expect(shop.stdout).toContain('Using the last known instances of billing')
    expect((await site.cluster.run('muster discover billing')).match(/passing/g)).toHaveLength(2)
  })
  for (const copy of site.copies) expect(await greetingAt(copy.port)).toBe('welcome')

  await site.cluster.run('muster set /config/shop/greeting refreshed')
  await expect.poll(() => greetingAt(port), PATIENTLY).toBe('refreshed')
  await load.next(20)
  expect(load.failures, 'a refresh').toEqual([])

  // The last list must not outlive an answer that is empty.
  for (const copy of site.copies) await site.cluster.run(`muster drain billing 127.0.0.1:${copy.port}`)
  await expect.poll(() => load.failures, PATIENTLY).toContain('status 500')
}

export async function startDuringOutages(jar) {
  const site = await openSite()
  const { cluster, members } = site
  await cluster.run('muster set /config/shop/greeting hello')
  const [proxy, unusedProxy] = [await site.startProxy('shop'), await site.startProxy('shop')]
  const settings = () => fetch(`http://${proxy}/v1/kv/config/shop/?recurse`)
  // The member that stays must have the setting and the token.
  await cluster.run(`muster --connection shop.json --endpoints ${cluster.seats[0].url} get /config/shop/greeting`)

  await Promise.all(members.slice(1).map((member) => member.end()))
  await expect.poll(async () => (await settings()).headers.get('x-consul-knownleader')).toBe('false')
  const withoutLeader = await startShop(site, jar, proxy)
  expect(await firstGreetingAt(withoutLeader.port), 'without a leader').toBe('hello')

  await members[0].end()
  const withoutMembers = await startShop(site, jar, proxy)
  expect(await firstGreetingAt(withoutMembers.port), 'from what the proxy last knew').toBe('hello')

  // The relay shows when Spring has asked, so that the members return only afterwards.
  const relay = await new TcpProxy(() => Number(unusedProxy.split(':')[1])).listen()
  onTestFinished(() => relay.close())
  const waiting = await startShop(site, jar, `127.0.0.1:${relay.port}`)
  await expect.poll(() => relay.accepted, PATIENTLY).toBeGreaterThan(0)
  await cluster.startMembers()
  expect(await firstGreetingAt(waiting.port), 'behind a proxy that knew nothing').toBe('hello')

  await cluster.healthy()
  await cluster.run('muster set /config/shop/greeting welcome')
  const greetings = () => Promise.all([withoutLeader, withoutMembers, waiting].map(({ port }) => greetingAt(port)))
  await expect.poll(greetings, { ...PATIENTLY, timeout: 60_000 }).toEqual(['welcome', 'welcome', 'welcome'])
}
