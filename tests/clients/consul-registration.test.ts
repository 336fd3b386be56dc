/**
 * Runs the programs of `registrants.ts` side by side at a local proxy, on a cluster with TLS and tokens.
 *
 * Each program runs twice: as `billing` with the proxy's token, and as `shop` with its own. Each service follows the other.
 */
import { expect, test } from 'vitest'
import { openSite } from '../e2e/callers/site.ts'
import { quoted } from '../support/commands.ts'
import { eventually } from '../support/eventually.ts'
import { freePort } from '../support/free-port.ts'
import { stop } from '../support/init-cluster.ts'
import { sized } from '../support/search.ts'
import { buildRegistrants, clientVersions, hasRegistrants } from './registrants.ts'
import { noteWhenPassed, REGISTERING_CLIENTS } from './results.ts'

const CA_FILE = 'muster-cluster/admin/ca.pem'
/** `DeregisterCriticalServiceAfter` is at least a minute, so only the search waits for it. */
const WAITS_FOR_REMOVAL = sized(false, true)

async function openRig() {
  const registrants = await buildRegistrants()
  const { cluster, members, start } = await openSite()
  const shopToken = (await cluster.run('muster token add shop')).trim()

  /** The proxy has the token of `billing`. */
  const startProxy = async (mode, url) => {
    const flags = `--proxy-connection billing.json --data-dir proxy-${mode} --listen-client-urls ${url}`
    const child = start(`musterd --proxy ${mode} ${flags}`)
    await child.untilOutput(/is ready/)
    return child
  }
  const startPrograms = (url, token, service, peerService) =>
    Promise.all(
      Object.entries(registrants).map(async ([client, command]) => {
        const port = await freePort()
        const child = start(quoted(...command, url, CA_FILE, token, service, `${port}`, peerService))
        return { client, name: `${client} as ${service}`, port, child }
      }),
    )
  return { cluster, members, shopToken, startProxy, startPrograms }
}

const freeUrl = async () => `http://127.0.0.1:${await freePort()}`

const byName = (programs, read) => Object.fromEntries(programs.map((program) => [program.name, read(program)]))

/** Waits until the last list that each program has printed holds exactly these peers. */
async function expectPeers(programs, peers, message) {
  const addresses = peers.map(({ port }) => `127.0.0.1:${port}`).sort()
  await expect
    .poll(() => byName(programs, ({ child }) => child.stdout.match(/^peers .*$/gm)?.at(-1)), { message })
    .toEqual(byName(programs, () => `peers [${addresses.join(' ')}]`))
}

test.skipIf(!hasRegistrants)(
  "Consul's clients register, find each other, survive restarts of the proxy and a killed leader, and leave",
  async () => {
    const { cluster, members, shopToken, startProxy, startPrograms } = await openRig()
    const admin = cluster.connect()
    const url = await freeUrl()
    let proxy = await startProxy('on', url)
    const billing = await startPrograms(url, '', 'billing', 'shop')
    const shop = await startPrograms(url, shopToken, 'shop', 'billing')
    const all = [...billing, ...shop]

    /** Reads from the members, not through the proxy. */
    const expectStored = async (programs, status, message, timeout = 30_000) => {
      const stored = async () => {
        const lists = await Promise.all(
          ['billing', 'shop'].map((name) => admin.discoverNow(name, { healthyOnly: false })),
        )
        const instances = lists.flatMap((list) => list.instances)
        return byName(programs, ({ port }) => instances.find((each) => each.port === port)?.status ?? 'unlisted')
      }
      await expect.poll(stored, { message, timeout }).toEqual(byName(programs, () => status))
    }
    const expectHealthy = async (message) => {
      await expectStored(all, 'passing', message)
      await expectPeers(shop, billing, message)
      await expectPeers(billing, shop, message)
    }
    /** Records outlast the proxy by their TTL. So only a change of health proves that the checks and the queries still work. */
    const expectWorking = async (message) => {
      await expectHealthy(message)
      for (const { child } of all) child.kill('SIGUSR2')
      await expectStored(all, 'critical', message)
      await expectPeers(all, [], message)
      for (const { child } of all) child.kill('SIGUSR2')
      await expectHealthy(message)
    }
    await expectWorking('after the start')

    for (const signal of ['SIGTERM', 'SIGKILL']) {
      proxy.kill(signal)
      await proxy.exited
      await expectStored(all, 'passing', `while the proxy is down after ${signal}`)
      proxy = await startProxy('on', url)
      await expectWorking(`after ${signal} to the proxy`)
    }

    const leader = await eventually('the leader', () => admin.members.leader())
    await members[cluster.seats.findIndex(({ name }) => name === leader.name)].end()
    await expectWorking('after the leader was killed')

    for (const { child } of billing) await child.end()
    await expectStored(billing, 'critical', 'after the programs were killed')
    await expectPeers(shop, [], 'after the programs were killed')

    await Promise.all(shop.map(({ child }) => stop(child)))
    expect(byName(shop, ({ child }) => child.exit.code)).toEqual(byName(shop, () => 0))
    await expectStored(shop, 'unlisted', 'after the programs have left')

    if (WAITS_FOR_REMOVAL) await expectStored(billing, 'unlisted', 'after a minute of being critical', 120_000)
    const versions = clientVersions()
    for (const client of REGISTERING_CLIENTS)
      noteWhenPassed({ client, version: versions[client], setup: 'registration' })
  },
)

test.skipIf(!hasRegistrants)(
  "Consul's clients show the cure at a member, at a read-only proxy, and for a token that may not write",
  async () => {
    const { cluster, shopToken, startProxy, startPrograms } = await openRig()
    const [readonly, writable] = [await freeUrl(), await freeUrl()]
    await Promise.all([startProxy('readonly', readonly), startProxy('on', writable)])

    for (const [url, token, service, message] of [
      [cluster.seats[0].url, shopToken, 'shop', /--proxy on/],
      [readonly, '', 'billing', /--proxy on/],
      [writable, '', 'shop', /Permission denied: use a token of the service \\?"shop/],
      // The proxy's token could write this, but must not stand in for the caller's.
      [writable, shopToken, 'billing', /Permission denied: use a token of the service \\?"billing/],
    ]) {
      const programs = await startPrograms(url, token, service, service)
      for (const { child } of programs) child.mayFail()
      for (const { client, child } of programs) {
        await child.untilOutput(message)
        // go-kit's registrar only logs the error, whatever the status is.
        if (client === 'go-kit') await child.end()
        else expect((await child.exited).code, client).toBe(1)
      }
    }
    const admin = cluster.connect()
    for (const name of ['billing', 'shop'])
      expect((await admin.discoverNow(name, { healthyOnly: false })).instances).toEqual([])
  },
)
