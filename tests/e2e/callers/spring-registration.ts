/**
 * The life of three Spring programs that register themselves at local proxies, which Spring Boot 3 and 4 share.
 *
 * It is one scenario, because a JVM takes longer to start than most steps take. Two proxies stand for two machines:
 *
 * | Node  | The proxy's token | Programs                                                          |
 * |-------|-------------------|-------------------------------------------------------------------|
 * | alpha | billing           | `billing` with the default HTTP check                             |
 * | beta  | shop              | `shop` with the same; `billing` with heartbeats and its own token |
 */
import { expect } from 'vitest'
import { freePort } from '../../support/free-port.ts'
import { stop } from '../../support/init-cluster.ts'
import { SteadyLoad } from '../../support/steady-load.ts'
import { openSite } from './site.ts'
import { PATIENTLY, startJar, startShop } from './spring-rig.ts'

const DISCOVERY = 'spring.cloud.consul.discovery'
/** Restores the default that the example turns off. Spring's own choice of a host name would lead off loopback. */
export const REGISTER = { [`${DISCOVERY}.register`]: true, [`${DISCOVERY}.hostname`]: 'localhost' }
/** Spring's default id has the port but not the host, so copies on two machines share it. Here their ports must differ. */
const SHARED_ID = 'billing-8080'
const REGISTRY_ENDPOINT = { 'management.endpoints.web.exposure.include': 'health,serviceregistry' }

/** @param heartbeat Overrides properties below `heartbeat`. */
export async function registerThroughRestarts(jar, { heartbeat = {}, isBoot3 = false }) {
  const scene = await startPrograms(jar, heartbeat)
  await findEachOther(scene)
  await restartProxiesAndLeader(scene)
  await drainEachCopy(scene)
  await setMaintenance(scene, isBoot3)
  await crashEachCopy(scene)
  await leave(scene)
}

async function startPrograms(jar, heartbeat) {
  const site = await openSite()
  const admin = site.cluster.connect()
  const alpha = await site.startProxy('billing', '--proxy on --name alpha --data-dir alpha')
  const beta = await site.startProxy('shop', '--proxy on --name beta --data-dir beta')
  const startCopy = async (node, proxy, own = {}) => {
    const port = await freePort()
    const settings = { ...REGISTER, ...REGISTRY_ENDPOINT, [`${DISCOVERY}.instance-id`]: SHARED_ID, ...own }
    const start = () => startJar(site, { jar, service: 'billing', port, proxy, settings })
    return { id: `${node}:${SHARED_ID}`, proxy, port, start, child: start() }
  }
  const heartbeatSettings = Object.entries({ enabled: true, ...heartbeat }).map(([name, value]) => [
    `${DISCOVERY}.heartbeat.${name}`,
    value,
  ])
  const probed = await startCopy('alpha', alpha)
  const beating = await startCopy('beta', beta, {
    ...Object.fromEntries(heartbeatSettings),
    [`${DISCOVERY}.acl-token`]: JSON.parse(site.cluster.read('billing.json')).token,
  })
  const shop = await startShop(site, jar, beta, REGISTER)

  /** The status of each instance by its id, as the store has it. */
  const statusesOf = async (service) => {
    const { instances } = await admin.discoverNow(service, { healthyOnly: false })
    return Object.fromEntries(instances.map(({ id, status }) => [id, status]))
  }
  const untilStatuses = (service, expected) => expect.poll(() => statusesOf(service), PATIENTLY).toEqual(expected)
  await untilStatuses('billing', { [probed.id]: 'passing', [beating.id]: 'passing' })
  await untilStatuses('shop', { [`beta:shop-${shop.port}`]: 'passing' })

  // The first call starts the balancer, which on a busy machine takes longer than the load waits.
  const checkout = `http://127.0.0.1:${shop.port}/checkout`
  expect((await fetch(checkout)).status).toBe(200)
  const load = new SteadyLoad(checkout, 1)
  return { site, shop, probed, beating, copies: [probed, beating], load, statusesOf, untilStatuses }
}

/** Waits until shop's calls reach exactly these copies. No call may have failed. */
async function expectCallsTo(load, copies, step) {
  const ports = copies.map(({ port }) => `${port}`).sort()
  await expect.poll(() => load.next(20), { ...PATIENTLY, message: step }).toEqual(ports)
  expect(load.failures, step).toEqual([])
}

/** For a copy that has stopped without notice. Calls to it fail until shop's list no longer has it. */
async function expectRecoveryAt(load, copy, step) {
  const nextFailures = async () => {
    load.failures.length = 0
    await load.next(20)
    return load.failures
  }
  await expect.poll(nextFailures, { ...PATIENTLY, message: step }).toEqual([])
  await expectCallsTo(load, [copy], step)
}

async function getJson(address, path) {
  return (await fetch(`http://${address}${path}`)).json()
}

async function findEachOther({ load, copies, beating }) {
  await expectCallsTo(load, copies, 'the start')
  const entries = await getJson(beating.proxy, '/v1/health/service/billing')
  expect(entries.map(({ Node, Service }) => `${Service.ID} on ${Node.Node}`).sort()).toEqual([
    `${SHARED_ID} on alpha`,
    `${SHARED_ID} on beta`,
  ])
}

async function restartProxiesAndLeader({ site, shop, load, copies, beating }) {
  const lookupFailures = () => shop.child.stdout.split('Using the last known instances').length
  for (const signal of ['SIGTERM', 'SIGKILL']) {
    const before = lookupFailures()
    await site.restartProxies(signal, () => expect.poll(lookupFailures, PATIENTLY).toBeGreaterThan(before))
    await expectCallsTo(load, copies, `proxies that were ended by ${signal}`)
  }
  await site.killAndRestartLeader()
  await expectCallsTo(load, copies, 'a killed leader')

  // Until its TTL ends, a resumed check passes even if no heartbeat reaches it.
  const check = async () => (await getJson(beating.proxy, '/v1/agent/checks'))[`service:${SHARED_ID}`]
  await expect.poll(check, PATIENTLY).toMatchObject({ Status: 'passing', Output: expect.stringContaining('passes') })
}

async function drainEachCopy({ site, load, copies }) {
  for (const [copy, other] of [copies, copies.toReversed()]) {
    await site.cluster.run(`muster drain billing ${copy.id}`)
    await expectCallsTo(load, [other], `a drain of ${copy.id}`)
    await site.cluster.run(`muster undrain billing ${copy.id}`)
    await expectCallsTo(load, copies, `the end of the drain of ${copy.id}`)
  }
}

async function setMaintenance({ load, probed, beating, copies, statusesOf }, isBoot3) {
  const urlOf = ({ port }) => `http://127.0.0.1:${port}/actuator/serviceregistry`
  const post = (copy, status) => {
    const headers = { 'content-type': 'application/json' }
    return fetch(urlOf(copy), { method: 'POST', headers, body: JSON.stringify({ status }) })
  }
  const setStatus = async (copy, status) => {
    expect((await post(copy, status)).status).toBe(200)
    await expect.poll(async () => (await fetch(urlOf(copy))).text()).toBe(status)
  }
  const takeOutOfService = async (copy, other) => {
    await setStatus(copy, 'OUT_OF_SERVICE')
    expect(await statusesOf('billing')).toEqual({ [copy.id]: 'draining', [other.id]: 'passing' })
    await expectCallsTo(load, [other], `maintenance of ${copy.id}`)
    await setStatus(copy, 'UP')
    await expectCallsTo(load, copies, `the end of the maintenance of ${copy.id}`)
  }
  await takeOutOfService(probed, beating)
  if (!isBoot3) return takeOutOfService(beating, probed)
  // Spring Cloud Consul 4 sends this request without its token, and the token of this proxy may not write billing.
  expect((await post(beating, 'OUT_OF_SERVICE')).status).toBe(500)
  await beating.child.untilOutput(/Permission denied/)
}

async function crashEachCopy({ load, copies, untilStatuses }) {
  for (const [copy, other] of [copies, copies.toReversed()]) {
    await copy.child.end()
    await untilStatuses('billing', { [copy.id]: 'critical', [other.id]: 'passing' })
    await expectRecoveryAt(load, other, `a crash of ${copy.id}`)
    copy.child = copy.start()
    await untilStatuses('billing', { [copy.id]: 'passing', [other.id]: 'passing' })
    await expectCallsTo(load, copies, `the return of ${copy.id}`)
  }
}

async function leave({ shop, probed, beating, load, statusesOf, untilStatuses }) {
  await stop(probed.child)
  await untilStatuses('billing', { [beating.id]: 'passing' })
  await expectRecoveryAt(load, beating, 'a copy that has left')
  // It has registered only once, before its proxy was killed.
  expect(await statusesOf('shop')).toEqual({ [`beta:shop-${shop.port}`]: 'passing' })
  await Promise.all([stop(beating.child), stop(shop.child)])
  await untilStatuses('billing', {})
  await untilStatuses('shop', {})
}
