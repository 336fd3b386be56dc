/**
 * Runs the checks in `go/` with Go's client libraries, against three members from `muster init`, with TLS and a service's token.
 */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { quoted } from '../support/commands.ts'
import { freePort } from '../support/free-port.ts'
import { buildGo } from '../support/go.ts'
import { initCluster } from '../support/init-cluster.ts'
import { isInstalled } from '../support/installed.ts'
import { goModuleVersion } from './programs.ts'
import { noteWhenPassed, type SecureClientName } from './results.ts'

const MODULES = {
  'grpc-go': 'google.golang.org/grpc',
  'consul/api': 'github.com/hashicorp/consul/api',
  'go-kit': 'github.com/go-kit/kit',
  viper: 'github.com/spf13/viper',
  'etcd client/v2': 'go.etcd.io/etcd/client/v2',
} satisfies Partial<Record<SecureClientName, string>>

const freeAddress = async () => `127.0.0.1:${await freePort()}`

async function openCluster() {
  const program = quoted(join(await buildGo('tests/clients/go'), 'clients'))
  const cluster = await initCluster()
  await cluster.startMembers()
  await cluster.healthy()
  await cluster.run('muster service add shop --out shop.json')
  /** Returns the number of checks that held. */
  const runChecks = async (...args: string[]) => {
    return (await cluster.run(`${program} ${quoted(...args)}`)).match(/^ok /gm).length
  }
  return { ...cluster, program, runChecks }
}

function note(client: keyof typeof MODULES): void {
  noteWhenPassed({ client, version: goModuleVersion(MODULES[client]), setup: 'tokens' })
}

test.skipIf(!isInstalled('go'))('consul/api, go-kit, viper and the etcd client read and watch', async () => {
  const { seats, start, run, runChecks } = await openCluster()
  const direct = [seats[0].url, 'muster-cluster/admin/ca.pem', (await run('muster token add shop')).trim()]
  const proxy = await freeAddress()
  const proxyFlags = `--proxy readonly --proxy-connection shop.json --listen-client-urls http://${proxy}`
  await start(`exec musterd ${proxyFlags}`).untilOutput(/is ready/)

  expect(await runChecks('consul', ...direct)).toBe(9)
  expect(await runChecks('etcd', ...direct)).toBe(8)
  expect(await runChecks('go-kit', proxy)).toBe(3)
  expect(await runChecks('viper', proxy)).toBe(6)
  for (const client of ['consul/api', 'etcd client/v2', 'go-kit', 'viper'] as const) note(client)
})

test.skipIf(!isInstalled('go'))(
  'a server of grpc-go is listed only while it says SERVING, and passes the interoperability tests through the ambassador',
  async () => {
    const { start, run, refusal, program, runChecks } = await openCluster()
    const [port, withoutHealth, ambassador] = [await freePort(), await freeAddress(), await freeAddress()]
    const server = start(`exec ${program} grpc-server 127.0.0.1:${port} ${withoutHealth}`)
    await server.untilOutput(/^listening$/m)

    const register = `muster --connection shop.json register shop --host 127.0.0.1 --port ${port}`
    expect(await refusal(`${register} --once --check grpc/shop.Missing`)).toContain('correct the name')
    expect(await refusal(`${register} --once --check grpc://${withoutHealth}`)).toContain('has no health service')

    start(`exec ${register} --check grpc/grpc.testing.TestService --check-interval 200ms --check-timeout 5s`)
    await expect.poll(() => run('muster discover shop')).toMatch(/passing/)
    await start(`exec muster --connection shop.json ambassador --http shop --listen ${ambassador}`).untilOutput(
      /listening/,
    )
    expect(await runChecks('grpc', ambassador)).toBe(13)

    server.kill('SIGUSR1')
    await expect.poll(() => run('muster discover shop --all')).toMatch(/critical.*NOT_SERVING/)
    await expect.poll(() => run('muster ls /services/shop')).toBe('')
    note('grpc-go')
  },
)
