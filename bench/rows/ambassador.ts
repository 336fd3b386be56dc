/**
 * Measures `muster ambassador --http` beside Traefik and nginx. Each proxies the same two instances, with keep-alive on both sides.
 *
 * The instances are one nginx that answers from its configuration, so that nearly all CPU is left to the proxy and the load.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import process from 'node:process'
import { eventually } from '../../tests/support/eventually.ts'
import { freePort } from '../../tests/support/free-port.ts'
import { CHECKOUT_ROOT, isInstalled } from '../contenders.ts'
import { cpuMicros } from '../cpu.ts'
import { runLoad } from '../load.ts'
import type { LoadRunResult, LoadSpec } from '../load-spec.ts'
import type { BenchMetric, BenchSample, Job, JobContext } from '../row.ts'
import { waitForExit } from '../workspace.ts'

const ROW = 'ambassador'
const PROXIES = ['ambassador', 'Traefik', 'nginx'] as const
const LOADS = {
  get: { label: 'GET', method: 'GET', valueBytes: 0 },
  put: { label: 'PUT of 256 bytes', method: 'PUT', valueBytes: 256 },
  put32k: { label: 'PUT of 32 KiB', method: 'PUT', valueBytes: 32_768 },
} as const
const CONNECTIONS = 64
const RESPONSE_BYTES = 256

const METRICS: readonly BenchMetric[] = [
  ...Object.entries(LOADS).flatMap(([load, { label }]) => [
    ...PROXIES.map((proxy) => ({ id: `${proxy}.${load}PerSecond`, label: `${label}/s, ${proxy}`, digits: 0 })),
    ...PROXIES.map((proxy) => ({ id: `${proxy}.${load}CpuMicros`, label: `CPU µs/${label}, ${proxy}`, digits: 0 })),
  ]),
  ...PROXIES.map((proxy) => ({ id: `${proxy}.addedMs`, label: `ms added to the median, ${proxy}`, digits: 2 })),
]

export const ambassadorJob: Job = {
  rows: [{ name: ROW, title: 'an HTTP proxy before two instances', metrics: METRICS }],
  needsOwnCluster: false,
  isThisCheckoutOnly: true,
  run,
}

async function run({ cluster, workspace, workload }: JobContext): Promise<readonly BenchSample[]> {
  const missing = ['nginx', 'traefik'].filter((program) => !isInstalled(program))
  if (missing.length > 0) throw new Error(`put ${missing.join(' and ')} on the PATH`)
  await using stack = new AsyncDisposableStack()
  const folder = workspace.createFolder(ROW)
  const start = async (address: string, file: string, ...args: string[]): Promise<number> => {
    const child = workspace.spawn(file, args, { output: 'drop', errorFile: join(folder, 'log') })
    stack.defer(() => (child.kill() ? waitForExit(child) : undefined))
    await eventually(file, async () => (await (await fetch(`http://${address}`)).text()).length === RESPONSE_BYTES)
    return child.pid as number
  }
  const startNginx = (address: string, http: string): Promise<number> => {
    const prefix = join(folder, address.replace(':', '-'))
    mkdirSync(prefix)
    const main = 'daemon off; master_process off; pid nginx.pid; events {}'
    const settings = 'access_log off; keepalive_requests 1000000; client_body_buffer_size 64k;'
    writeFileSync(join(prefix, 'nginx.conf'), `${main} http { ${settings} ${http} }`)
    return start(address, 'nginx', '-p', prefix, '-c', 'nginx.conf', '-e', 'stderr')
  }
  const freeAddress = async (): Promise<string> => `127.0.0.1:${await freePort()}`

  const instances = [await freeAddress(), await freeAddress()] as const
  const listens = instances.map((address) => `listen ${address};`).join(' ')
  await startNginx(instances[0], `server { ${listens} return 200 ${'x'.repeat(RESPONSE_BYTES)}; }`)
  const { clientUrl } = await cluster.leader()
  for (const [id, address] of instances.entries())
    await fetch(`${clientUrl}/v2/keys/services/proxied/${id}?value=${address}`, { method: 'PUT' })

  const startProxy = {
    ambassador(address: string): Promise<number> {
      const line = `--endpoints ${clientUrl} ambassador --http proxied --listen ${address}`
      return start(address, process.execPath, join(CHECKOUT_ROOT, 'dist/bin/muster.js'), ...line.split(' '))
    },
    Traefik: (address: string) =>
      start(
        address,
        'traefik',
        `--entryPoints.web.address=${address}`,
        `--providers.consulCatalog.endpoint.address=${new URL(clientUrl).host}`,
        '--providers.consulCatalog.defaultRule={{ if eq .Name "proxied" }}PathPrefix(`/`){{ else }}Host(`none`){{ end }}',
        '--global.checkNewVersion=false',
      ),
    nginx(address: string): Promise<number> {
      const upstream = `upstream all { ${instances.map((one) => `server ${one};`).join(' ')} keepalive ${CONNECTIONS}; }`
      const pass = 'proxy_pass http://all; proxy_http_version 1.1; proxy_set_header Connection "";'
      return startNginx(address, `${upstream} server { listen ${address}; location / { ${pass} } }`)
    },
  }

  const errors: string[] = []
  const load = async (address: string, spec: Partial<LoadSpec>): Promise<LoadRunResult> => {
    const shape = { connections: CONNECTIONS, seconds: workload.seconds, keys: 100, layout: 'flat', query: '' } as const
    const result = await runLoad(workspace, { url: `http://${address}`, ...LOADS.get, ...shape, ...spec })
    if (result.errors > 0) errors.push(`${result.errors} requests failed`)
    return result
  }
  const direct = await load(instances[0], { connections: 1 })
  const values: Record<string, number> = {}
  for (const proxy of PROXIES) {
    const address = await freeAddress()
    const pid = await startProxy[proxy](address)
    for (const [name, { method, valueBytes }] of Object.entries(LOADS)) {
      await load(address, { method, valueBytes, seconds: workload.warmUpSeconds })
      const before = cpuMicros([pid])
      const { operations, seconds } = await load(address, { method, valueBytes })
      values[`${proxy}.${name}PerSecond`] = operations / seconds
      values[`${proxy}.${name}CpuMicros`] = (cpuMicros([pid]) - before) / operations
    }
    values[`${proxy}.addedMs`] = (await load(address, { connections: 1 })).p50Ms - direct.p50Ms
  }
  return [{ row: ROW, values, errors }]
}
