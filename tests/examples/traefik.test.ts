/** Runs the Traefik and Prometheus example under load, following its README. One instance stops, one is drained and the leader is killed. */
import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { openConsole } from '../support/browser.ts'
import { eventually } from '../support/eventually.ts'
import { openExample } from '../support/example.ts'
import { hasPrometheusForConsul, isInstalled } from '../support/installed.ts'
import { SteadyLoad } from '../support/steady-load.ts'

const CLIENTS = 4
/** Answers that show who answers. */
const SOME = 24
/** `.ci/run` has all of these. */
const hasAll = ['traefik', 'chromium'].every(isInstalled) && hasPrometheusForConsul() && existsSync('dist/console')

test.skipIf(!hasAll)(
  'Traefik and Prometheus track instance changes and no request fails (requires both, Chromium and a build)',
  async () => {
    const { blocks, start, run, map } = await openExample('traefik')
    expect(blocks, 'run the new block here').toHaveLength(11)
    const urls = await Promise.all([1, 2, 3].map((at) => map(`http://127.0.0.1:400${at}`)))
    const members = blocks.slice(0, 3).map(start)
    for (const member of members) await member.untilOutput(/^musterd is ready: /m)
    start(blocks[3] ?? '')
    const [proxy, monitor] = [await map('http://127.0.0.1:2379'), await map('http://127.0.0.1:9090')]
    await eventually('the proxy', async () => (await fetch(`${proxy}/v1/catalog/services`)).ok)
    const agents = blocks.slice(4, 7).map(start)
    await run(blocks[7] ?? '')
    for (const block of blocks.slice(8, 10)) start(block)
    expect(await eventually('an answer', () => run(blocks[10] ?? ''))).toMatch(/^web-\d \d+\n$/)

    const targets = async (): Promise<string> => {
      const { data } = await (await fetch(`${monitor}/api/v1/targets`)).json()
      return data.activeTargets
        .map(({ labels }: { labels: { instance: string } }) => labels.instance)
        .sort()
        .join()
    }
    const metric = async (name: string): Promise<number> => {
      const lines = (await (await fetch(`${monitor}/metrics`)).text()).split('\n')
      return Number(lines.find((line) => line.startsWith(name))?.split(' ')[1])
    }
    const heard = (): Promise<number> => metric('prometheus_sd_received_updates_total{name="scrape"}')
    const load = new SteadyLoad(await map('http://127.0.0.1:8000/web'), CLIENTS)
    const answeredBy = (names: string) =>
      eventually(`answers by ${names}`, async () => (await load.next(SOME)).join() === names)
    const scrapes = (names: string) => eventually(`the targets ${names}`, async () => (await targets()) === names)
    const follow = async (names: string, act: () => unknown): Promise<void> => {
      const before = await heard()
      await act()
      await Promise.all([answeredBy(names), eventually('Prometheus to hear', async () => (await heard()) > before)])
      await scrapes(names)
      expect(load.failures, `on the way to ${names}`).toEqual([])
    }
    await answeredBy('web-1,web-2,web-3')
    const stats = await Promise.all(urls.map(async (url) => (await fetch(`${url}/v2/stats/self`)).json()))
    const leader = stats.findIndex(({ state }) => state === 'StateLeader')
    const page = await openConsole(urls[(leader + 1) % 3] ?? '', '#/services')
    await page.getByRole('button', { name: /passing.*web-2/ }).click()
    await page.getByLabel('Reason').fill('new kernel')
    await scrapes('web-1,web-2,web-3')

    // To the agent alone: Ctrl-C would reach the program at the same moment.
    await follow('web-2,web-3', () => {
      process.kill(agents[0]?.pid ?? 0, 'SIGTERM')
      return agents[0]?.exited
    })
    await follow('web-3', () => page.getByRole('button', { name: 'Drain', exact: true }).click())
    await members[leader]?.end()
    await follow('web-2,web-3', () => page.getByRole('button', { name: 'Put back into service' }).click())
    expect(await metric('prometheus_sd_consul_rpc_failures_total')).toBe(0)
  },
)
