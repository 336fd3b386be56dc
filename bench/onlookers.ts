/**
 * `node bench/onlookers.ts [rounds]`: measures how much the leader's write throughput drops with the console open and a metrics scrape
 * every second. The limit is 2 %.
 *
 * The script sends the same requests as the console's pages but runs no browser, which would compete with the members for CPU. Background
 * tabs send no requests, so a window with ten tabs costs the same as its active tab.
 */
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { request } from 'undici'
import { BenchCluster } from './cluster.ts'
import { resolveContender } from './contenders.ts'
import { expectNoErrors } from './curves/requests.ts'
import { runLoad } from './load.ts'
import { getSize } from './requests.ts'
import { median } from './statistics.ts'
import { Workspace } from './workspace.ts'

const SCRAPE_MS = 1000
/** The poll interval of the console's Cluster page. */
const POLL_INTERVAL_MS = 1500
const SECONDS = 3

type Observer = (signal: AbortSignal) => Promise<void>

const rounds = Number(process.argv[2] ?? 15)
const workspace = new Workspace()
const cluster = await BenchCluster.start(resolveContender('muster'), workspace)
const { clientUrl: url } = await cluster.leader()
const scraper = poller(SCRAPE_MS, () => '/metrics')
const clusterPage = poller(POLL_INTERVAL_MS, () => `/muster/v1/cluster?since=${Date.now() - POLL_INTERVAL_MS}`)
const livePage: Observer = async (signal) => {
  const { body } = await request(`${url}/v2/keys/?wait=true&stream=true&recursive=true`, { signal })
  await body.dump({ limit: Number.MAX_SAFE_INTEGER })
}
const cases = [
  { name: 'nobody looks', onlookers: [] },
  { name: 'scraped, ten windows show Cluster', onlookers: [scraper, ...Array<Observer>(10).fill(clusterPage)] },
  { name: 'scraped, one window follows every write', onlookers: [scraper, livePage] },
].map((each) => ({ ...each, rates: [] as number[] }))

// Warm up, so that the code is compiled and the history is full.
for (const { onlookers } of cases) await measureWriteRate(onlookers)
for (let round = 0; round < rounds; round++) {
  const first = round % cases.length
  for (const { onlookers, rates } of [...cases.slice(first), ...cases.slice(0, first)])
    rates.push(await measureWriteRate(onlookers))
}
for (const { name, rates } of cases) {
  const ratios = rates.map((rate, round) => rate / (cases[0]?.rates[round] ?? Number.NaN))
  const [least, middle, most] = [Math.min(...ratios), median(ratios), Math.max(...ratios)].map((ratio) =>
    ratio.toFixed(3),
  )
  console.log(`${name}: ${median(rates).toFixed(0)} PUTs a second; ratio ${middle} (${least} to ${most})`)
}
await cluster.stop()
process.exit(0)

function poller(everyMs: number, path: () => string): Observer {
  return async (signal) => {
    for (let pauseMs = Math.random() * everyMs; ; pauseMs = everyMs) {
      await sleep(pauseMs, undefined, { signal })
      const { status } = await getSize(`${url}${path()}`)
      if (status !== 200) throw new Error(`${path()} answers ${status}`)
    }
  }
}

async function measureWriteRate(onlookers: readonly Observer[]): Promise<number> {
  const abortController = new AbortController()
  const writes = { method: 'PUT', connections: 64, keys: 1000, layout: 'flat', valueBytes: 256, query: '' } as const
  const load = runLoad(workspace, { ...writes, url, seconds: SECONDS })
  const result = await Promise.race([
    load,
    ...onlookers.map((observe) => observe(AbortSignal.any([abortController.signal]))),
  ])
  abortController.abort()
  if (result === undefined) throw new Error('the member ended a watch')
  return expectNoErrors(result).operations / result.seconds
}
