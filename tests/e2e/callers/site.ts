/**
 * A cluster with TLS and tokens, on which `shop` calls two copies of `billing`, and the restarts that such calls must survive.
 *
 * A test starts the programs and the load. Commands run in the cluster's folder, which has `shop.json` and `billing.json`.
 */
import { writeFileSync } from 'node:fs'
import { expect, onTestFailed } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { initCluster, stop } from '../../support/init-cluster.ts'

/** A JVM on a busy machine needs most of a minute to start. */
const START_MS_MAX = 180_000

export async function openSite() {
  const cluster = await initCluster()
  const members = await cluster.startMembers()
  await cluster.healthy()
  await cluster.run('muster service add billing --out billing.json && muster service add shop --out shop.json')
  const admin = cluster.connect()

  const start = (line) => {
    const child = cluster.start(`exec ${line}`)
    onTestFailed(() => console.error(`--- ${line}\n${(child.stdout + child.stderr).slice(-3000)}`))
    return child
  }

  const proxies = []
  const runProxy = async (proxy) => {
    const { flags, service, address } = proxy
    proxy.child = start(`musterd ${flags} --proxy-connection ${service}.json --listen-client-urls http://${address}`)
    await proxy.child.untilOutput(/is ready/)
  }
  /** Starts a local proxy with the token of a service, and returns its address. */
  const startProxy = async (service, flags = '--proxy readonly') => {
    const proxy = { service, flags, address: `127.0.0.1:${await freePort()}` }
    proxies.push(proxy)
    await runProxy(proxy)
    return proxy.address
  }
  const restartProxies = async (signal, whileDown) => {
    for (const { child } of proxies) {
      child.kill(signal)
      await child.exited
    }
    await whileDown()
    for (const proxy of proxies) await runProxy(proxy)
  }

  const killAndRestartLeader = async () => {
    const { name } = await eventually('the leader', () => admin.members.leader())
    const at = cluster.seats.findIndex((seat) => seat.name === name)
    await members[at].end()
    ;[members[at]] = await cluster.startMembers([name])
    await cluster.healthy()
  }

  const copies = []
  const runCopy = async (copy) => {
    copy.child = start(copy.line)
    const isListed = async () => (await admin.discoverNow('billing')).instances.some(({ port }) => port === copy.port)
    await eventually(`the copy on ${copy.port}`, isListed, START_MS_MAX)
  }
  /** @param lineOf returns the `muster run billing` for a port. The program's answers must begin with that port. */
  const startCopies = async (lineOf) => {
    for (const port of [await freePort(), await freePort()]) copies.push({ port, line: await lineOf(port) })
    await Promise.all(copies.map(runCopy))
  }

  const restarts = {
    async 'a rollout'(prefix) {
      writeFileSync(cluster.path('change.yaml'), 'greeting: welcome')
      expect(await cluster.run(`muster apply change.yaml --prefix ${prefix} --yes --wait`)).toContain('complete')
      for (const { child } of copies) expect(child.stderr).toContain('restarting the program')
    },
    async 'a deploy'() {
      for (const copy of copies) {
        await stop(copy.child)
        await runCopy(copy)
      }
    },
    'a killed member': killAndRestartLeader,
    'a restarted proxy': (_prefix, whileProxiesAreDown) => restartProxies('SIGTERM', whileProxiesAreDown),
  }

  /**
   * Plays each restart. After each, every load must reach both copies again and must have seen no failure.
   * @param loads like `SteadyLoad`, with `failures` and `next`.
   * @param prefix the settings whose change restarts `billing`.
   * @param whileProxiesAreDown decides how long they stay down.
   */
  const playRestarts = async (loads, prefix = '/config/billing', whileProxiesAreDown = () => loads[0].next(50)) => {
    const ports = copies.map(({ port }) => `${port}`).sort()
    const check = async (name) => {
      for (const load of loads) {
        await expect.poll(() => load.next(20), { message: name, timeout: START_MS_MAX }).toEqual(ports)
        expect(load.failures, name).toEqual([])
      }
    }
    await check('the start')
    for (const [name, restart] of Object.entries(restarts)) {
      await restart(prefix, whileProxiesAreDown)
      await check(name)
    }
  }

  return {
    cluster,
    members,
    copies,
    start,
    startProxy,
    restartProxies,
    killAndRestartLeader,
    startCopies,
    playRestarts,
  }
}
