/** Tests that no gRPC call of the example go-grpc fails in a restart, with the defaults of `muster run` and of grpc-go. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Child } from '../../support/child.ts'
import { quoted } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { buildGo } from '../../support/go.ts'
import { isInstalled } from '../../support/installed.ts'
import { openSite } from './site.ts'

const ANSWER = /^127\.0\.0\.1:(\d+) says: \w+, shop$/

/** Reads the output of the example's caller as a load. */
function loadOf(shop: Child) {
  const lines = () => shop.stdout.split('\n').slice(0, -1)
  const ports = () => lines().flatMap((line) => ANSWER.exec(line)?.[1] ?? [])
  return {
    get failures() {
      return lines().filter((line) => !ANSWER.test(line))
    },
    async next(answers: number) {
      const before = ports().length
      await eventually(`${answers} answers`, () => ports().length >= before + answers)
      return [...new Set(ports().slice(before))].sort()
    },
  }
}

test.skipIf(!isInstalled('go'))(
  'no gRPC call through the ambassador fails in a rollout, a deploy, the loss of a member or a restart of the proxy',
  async () => {
    const programs = await buildGo('examples/go-grpc')
    const program = (name: string) => quoted(join(programs, name))
    const { cluster, start, startProxy, startCopies, playRestarts } = await openSite()
    const billing = (port: number, flags = '') =>
      `muster --connection billing.json run billing --host 127.0.0.1 --port ${port} --check grpc ${flags} -- ${program('billing')}`
    await cluster.run('muster set /config/billing/greeting hello')
    await startCopies(billing)

    // Without a greeting, a copy has an open port and says NOT_SERVING. Its answers would count as failures.
    start(billing(await freePort(), '--config /config/billing/none --allow-missing /config/billing/none --no-group'))
    await expect.poll(() => cluster.run('muster discover billing --all')).toMatch(/critical.*NOT_SERVING/)

    const startCaller = async (muster: string) => {
      const address = `127.0.0.1:${await freePort()}`
      await start(`${muster} ambassador --http --listen ${address}`).untilOutput(/listening/)
      return loadOf(start(`${program('shop')} -ambassador ${address} -interval 20ms`))
    }
    await playRestarts([
      await startCaller(`env -u MUSTER_CONNECTION muster --endpoints http://${await startProxy('shop')}`),
      await startCaller('muster --connection shop.json'),
    ])
  },
)
