/**
 * Measures how quickly readers catch up after a burst of changes. The readers are the library, `muster dns`, `muster render` and `muster
 * env`, one at a time.
 *
 * The burst consists of back-to-back transactions that each change the addresses of 10,000 service instances. Then one marker instance
 * changes, and the time is measured from the response to that write until the reader shows the new address.
 */
import { Resolver } from 'node:dns/promises'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { MusterClient } from '../../src/entry/client.ts'
import { freePort } from '../../tests/support/free-port.ts'
import { CHECKOUT_ROOT } from '../contenders.ts'
import type { BenchSample, Job, JobContext } from '../row.ts'
import { type Workspace, waitForExit } from '../workspace.ts'

const INSTANCES = 10_000
const MARKER_KEY = '/services/mark/1'
const CATCH_UP_MS_MAX = 30_000
const POLL_INTERVAL_MS = 5

interface BurstReader extends AsyncDisposable {
  /** The host of the marker instance, as this reader currently sees it. */
  host(): Promise<string | undefined> | string | undefined
}

const READERS = { library, dns, render, env }

export const burstJob: Job = {
  rows: [
    {
      name: 'burst',
      title: 'current after a burst of changes',
      metrics: Object.keys(READERS).map((name) => ({
        id: `${name}Ms`,
        label: `${name} ms`,
        digits: 0,
      })),
    },
  ],
  needsOwnCluster: true,
  isThisCheckoutOnly: true,
  run: async (context) => [await run(context)],
}

async function run({ cluster, workspace, workload }: JobContext): Promise<BenchSample> {
  const url = (await cluster.leader()).clientUrl
  await using writer = new MusterClient({ endpoints: [url], timeoutMs: CATCH_UP_MS_MAX })
  const values: Record<string, number> = {}
  let round = 0
  const timeMarkerChange = async (reader: BurstReader): Promise<number> => {
    const host = `10.255.0.${++round}`
    await writer.set(MARKER_KEY, `${host}:80`)
    const fromMs = performance.now()
    while ((await reader.host()) !== host) {
      if (performance.now() - fromMs > CATCH_UP_MS_MAX) throw new Error(`a reader never showed ${host}`)
      await sleep(POLL_INTERVAL_MS)
    }
    return performance.now() - fromMs
  }
  for (const [name, start] of Object.entries(READERS)) {
    await using reader = await start(url, workspace)
    await timeMarkerChange(reader)
    for (let written = 0; written < workload.bulkKeys; written += INSTANCES) await changeAllAddresses(writer, ++round)
    values[`${name}Ms`] = await timeMarkerChange(reader)
  }
  return { row: 'burst', values, errors: [] }
}

async function changeAllAddresses(writer: MusterClient, round: number): Promise<void> {
  const changes = Array.from({ length: INSTANCES }, (_, at) => {
    const key = `/services/s${Math.floor(at / 10)}/${at}`
    return { action: 'set', key, value: `10.${round}.${at >> 8}.${at & 255}:80` } as const
  })
  await writer.txn({ changes })
}

async function library(url: string): Promise<BurstReader> {
  const client = new MusterClient({ endpoints: [url] })
  let address: string | undefined
  const following = (async () => {
    for await (const { nodes } of client.follow('/services')) address = nodes.get(MARKER_KEY)?.value
  })()
  return {
    host: () => address?.split(':')[0],
    async [Symbol.asyncDispose]() {
      await client.close()
      await following
    },
  }
}

async function dns(url: string, workspace: Workspace): Promise<BurstReader> {
  const address = `127.0.0.1:${await freePort()}`
  const resolver = new Resolver({ timeout: 200, tries: 1 })
  resolver.setServers([address])
  const host = async (): Promise<string | undefined> =>
    (await resolver.resolve4('mark.service.muster').catch(() => []))[0]
  return { host, ...spawnAgent(workspace, url, ['dns', '--listen', address]) }
}

async function render(url: string, workspace: Workspace): Promise<BurstReader> {
  const folder = workspace.createFolder('confd')
  const file = join(folder, 'out')
  for (const name of ['conf.d', 'templates']) mkdirSync(join(folder, name))
  writeFileSync(
    join(folder, 'templates/a.tmpl'),
    `{{getv "${MARKER_KEY}"}}\n{{range gets "/services/*/*"}}{{.Key}} {{.Value}}\n{{end}}`,
  )
  writeFileSync(join(folder, 'conf.d/a.toml'), `[template]\nsrc = "a.tmpl"\ndest = "${file}"\nkeys = ["/services"]\n`)
  return { host: () => readHostFromFile(file), ...spawnAgent(workspace, url, ['render', '--confdir', folder]) }
}

/** Uses the default `--wait` (debounce time) of `muster render`. The default of `muster env` would add a one-second quiet period. */
async function env(url: string, workspace: Workspace): Promise<BurstReader> {
  const file = join(workspace.createFolder('env'), 'out')
  const program = ['sh', '-c', 'echo "$MARK_1" >"$0"; exec sleep 1000', file]
  return {
    host: () => readHostFromFile(file),
    ...spawnAgent(workspace, url, ['env', '--wait', '20ms:1s', '/services', '--', ...program]),
  }
}

function readHostFromFile(file: string): string | undefined {
  return existsSync(file) ? readFileSync(file, 'utf8').split(':', 1)[0] : undefined
}

function spawnAgent(workspace: Workspace, url: string, args: readonly string[]): AsyncDisposable {
  const errorFile = join(workspace.createFolder('agent'), 'errors')
  const child = workspace.spawn(
    process.execPath,
    [join(CHECKOUT_ROOT, 'dist/bin/muster.js'), '--endpoints', url, ...args],
    {
      output: 'drop',
      errorFile,
    },
  )
  return {
    async [Symbol.asyncDispose]() {
      child.kill('SIGTERM')
      await waitForExit(child)
    },
  }
}
