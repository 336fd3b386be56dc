/**
 * `node bench/auth.ts [rounds] [seconds] [tls]`: measures the cost of authentication and TLS. It reports the throughput and CPU time of
 * reads and writes by a user with a password and a role, relative to the same load with auth disabled. With `tls`, that user also connects
 * over TLS.
 *
 * This is not part of the main benchmark table, because etcd hashes the password on every request and serves only a few per second.
 */
import process from 'node:process'
import { request } from 'undici'
import { TestAuthority } from '../tests/support/certificates.ts'
import { freePort } from '../tests/support/free-port.ts'
import { BenchCluster } from './cluster.ts'
import { type Contender, resolveContender } from './contenders.ts'
import { cpuMicros } from './cpu.ts'
import { runLoad } from './load.ts'
import type { LoadSpec } from './load-spec.ts'
import { median } from './statistics.ts'
import { Workspace } from './workspace.ts'

const CONNECTIONS = 64
const KEYS = 1000
const VALUE_BYTES = 256
/** A user who may read and write the benchmark's keys, and the root user. Each user's password equals the user name. */
const USER = 'bench'
const ROOT = 'root'
/** Auth off, on, on, off. This order cancels out a machine that gets slower or faster during the run. */
const AUTH_SEQUENCE = [false, true, true, false] as const

const rounds = Number(process.argv[2] ?? 3)
const seconds = Number(process.argv[3] ?? 3)
const workspace = new Workspace()
const usesTls = process.argv[4] === 'tls'
const tlsPorts = await Promise.all([freePort(), freePort(), freePort()])
const tlsUrlOf = (name: string): string => `https://127.0.0.1:${tlsPorts[Number(name.slice(1)) - 1]}`
/** Avoids `--auto-tls`, because handshakes with its P-521 keys would take up most of a short run. */
const { certFile, keyFile } = await new TestAuthority().writeSide(workspace.createFolder('tls'))
const cluster = await BenchCluster.start(withTls(resolveContender('muster')), workspace)
const ratios: Ratios[] = []
await setUp((await cluster.leader()).clientUrl)
for (let round = 1; round <= rounds; round += 1) {
  const measured = await measure()
  console.log(`round ${round}: ${formatRatios(measured)}`)
  ratios.push(measured)
}
const medianOf = (name: keyof Ratios): number => median(ratios.map((each) => each[name]))
const medianRatios: Ratios = {
  get: medianOf('get'),
  put: medianOf('put'),
  getCpu: medianOf('getCpu'),
  putCpu: medianOf('putCpu'),
}
console.log(`median of ${rounds}: ${formatRatios(medianRatios)}`)
await cluster.stop()
process.exit(0)

/** Makes each member also listen on a TLS port. If a flag is given twice, the last one wins. */
function withTls(base: Contender): Contender {
  const command: Contender['command'] = (options, nodeArgs) => {
    const { file, args } = base.command(options, nodeArgs)
    const urls = `${options.clientUrl},${tlsUrlOf(options.name)}`
    return { file, args: [...args, `--cert-file=${certFile}`, `--key-file=${keyFile}`, `--listen-client-urls=${urls}`] }
  }
  return { ...base, command }
}

/** Each value is the result with auth enabled divided by the result with auth disabled. */
interface Ratios {
  readonly get: number
  readonly put: number
  readonly getCpu: number
  readonly putCpu: number
}

function formatRatios({ get, put, getCpu, putCpu }: Ratios): string {
  const formatted = [get, put, getCpu, putCpu].map((ratio) => ratio.toFixed(2))
  return `rate of GET ${formatted[0]}, of PUT ${formatted[1]}; CPU of a GET ${formatted[2]}, of a PUT ${formatted[3]}`
}

interface Total {
  operations: number
  seconds: number
  cpuMicros: number
}

async function measure(): Promise<Ratios> {
  const { clientUrl: url, options } = await cluster.leader()
  const measured = { GET: emptyTotals(), PUT: emptyTotals() }
  for (const isAuthEnabled of AUTH_SEQUENCE) {
    await changeAuth(url, isAuthEnabled ? 'PUT' : 'DELETE', 'enable')
    for (const method of ['PUT', 'GET'] as const) {
      const spec: LoadSpec = {
        url: isAuthEnabled && usesTls ? tlsUrlOf(options.name) : url,
        method,
        connections: CONNECTIONS,
        seconds,
        keys: KEYS,
        layout: 'flat',
        valueBytes: VALUE_BYTES,
        query: '',
        ...(isAuthEnabled ? { authorization: basicAuthHeader(USER) } : {}),
      }
      // Write every key first. Random PUTs may miss a key, and a GET of that key would fail.
      if (method === 'PUT' && !isAuthEnabled) await runLoad(workspace, { ...spec, operationsMax: KEYS })
      await runLoad(workspace, { ...spec, seconds: 1 })
      const before = cpuMicros(cluster.pids)
      const result = await runLoad(workspace, spec)
      const total = measured[method][isAuthEnabled ? 'on' : 'off']
      total.operations += result.operations
      total.seconds += result.seconds
      total.cpuMicros += cpuMicros(cluster.pids) - before
      if (result.errors > 0)
        console.log(`! ${result.errors} of ${result.operations} failed, auth ${isAuthEnabled ? 'on' : 'off'}`)
    }
  }
  return {
    get: ratio(measured.GET, (total) => total.operations / total.seconds),
    put: ratio(measured.PUT, (total) => total.operations / total.seconds),
    getCpu: ratio(measured.GET, (total) => total.cpuMicros / total.operations),
    putCpu: ratio(measured.PUT, (total) => total.cpuMicros / total.operations),
  }
}

function emptyTotals(): { readonly on: Total; readonly off: Total } {
  return { on: { operations: 0, seconds: 0, cpuMicros: 0 }, off: { operations: 0, seconds: 0, cpuMicros: 0 } }
}

function ratio({ on, off }: ReturnType<typeof emptyTotals>, metricOf: (total: Total) => number): number {
  return metricOf(on) / metricOf(off)
}

async function setUp(url: string): Promise<void> {
  await changeAuth(url, 'PUT', `users/${ROOT}`, { user: ROOT, password: ROOT })
  const kv = { read: ['/bench/*'], write: ['/bench/*'] }
  await changeAuth(url, 'PUT', 'roles/bench', { role: 'bench', permissions: { kv } })
  await changeAuth(url, 'PUT', `users/${USER}`, { user: USER, password: USER, roles: ['bench'] })
}

/** Changes a user, a role or the auth switch as root. A change that was already made (409) is not an error. */
async function changeAuth(url: string, method: 'PUT' | 'DELETE', path: string, body?: object): Promise<void> {
  const response = await request(`${url}/v2/auth/${path}`, {
    method,
    headers: { authorization: basicAuthHeader(ROOT), 'content-type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
  })
  const text = await response.body.text()
  if (response.statusCode >= 400 && response.statusCode !== 409) throw new Error(`${method} ${path}: ${text}`)
}

function basicAuthHeader(user: string): string {
  return `Basic ${Buffer.from(`${user}:${user}`).toString('base64')}`
}
