/**
 * `node bench/import.ts [--keys N] [--flat] [--secure] [--muster CHECKOUT]`: measures the commands that handle a whole tree of keys. These
 * are `muster import` from an etcd and from a file, `muster export --format yaml`, and `muster apply` of one key beside the others.
 *
 * It prints the time, CPU and peak memory of each command, and the CPU of the one muster member. The keys are in directories of 1,000, or
 * with `--flat` in one. With `--secure`, the commands use TLS and a token. `--muster` names another built checkout.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import process from 'node:process'
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import { BenchCluster } from './cluster.ts'
import { CHECKOUT_ROOT, resolveContender } from './contenders.ts'
import { cpuMicros } from './cpu.ts'
import { runLoad } from './load.ts'
import { startWithTls } from './tls-cluster.ts'
import { Workspace, waitForExit } from './workspace.ts'

const VALUE_BYTES = 100
/** The kernel's counters disappear with a process, so each command prints its own as its last line. */
const PRINT_USAGE =
  'data:text/javascript,process.on("exit", () => console.log(JSON.stringify(process.resourceUsage())))'

interface Target {
  readonly cluster: BenchCluster
  /** The options with which a command connects. */
  readonly connection: readonly string[]
}

const { values: flags } = parseArgs({
  options: {
    keys: { type: 'string', default: '100000' },
    flat: { type: 'boolean', default: false },
    secure: { type: 'boolean', default: false },
    muster: { type: 'string', default: CHECKOUT_ROOT },
  },
})
const keys = Number(flags.keys)
if (!Number.isInteger(keys) || keys < 1) throw new Error(`give --keys a number, not ${flags.keys}`)
const tool = resolve(flags.muster, 'dist/bin/muster.js')
const prefix = flags.flat ? '/bench' : '/bulk'
const workspace = new Workspace()
const folder = workspace.createFolder('files')

const etcd = await BenchCluster.start(resolveContender('etcd'), workspace, [], 1)
const from = (await etcd.leader()).clientUrl
const { errors } = await runLoad(workspace, {
  url: from,
  method: 'PUT',
  connections: 64,
  seconds: 0,
  keys,
  layout: flags.flat ? 'flat' : 'nested',
  valueBytes: VALUE_BYTES,
  query: '',
  operationsMax: keys,
})
if (errors > 0) throw new Error(`${errors} of ${keys} writes to etcd failed`)

console.log(`${keys} keys of ${VALUE_BYTES} bytes\n`)
console.log(
  '| Command | Time, s | Its CPU, s | Its peak memory, MiB | CPU of the member, s |\n|---|---:|---:|---:|---:|',
)
const first = await startTarget()
await measure('`import --once` from etcd', first, ['import', '--once', '--from', from])
runTool(['export', '-o', join(folder, 'keys.jsonl'), ...first.connection])
await Promise.all([etcd.stop(), first.cluster.stop()])

const second = await startTarget()
await measure('`import` of a file', second, ['import', join(folder, 'keys.jsonl')])
const exportArgs = ['export', '--prefix', prefix, '--format', 'yaml', '-o', join(folder, 'keys.yaml')]
await measure('`export --format yaml`', second, exportArgs)
writeFileSync(join(folder, 'one.yaml'), 'one: key\n')
await measure('`apply` of one key', second, ['apply', join(folder, 'one.yaml'), '--prefix', prefix])
process.exit(0)

async function startTarget(): Promise<Target> {
  const contender = resolveContender(flags.muster)
  if (!flags.secure) {
    const cluster = await BenchCluster.start(contender, workspace, [], 1)
    return { cluster, connection: ['--endpoints', (await cluster.leader()).clientUrl] }
  }
  const { cluster, endpoints, ca } = await startWithTls(contender, workspace, 1)
  const caFile = join(folder, 'ca.pem')
  const tokenFile = join(folder, 'token')
  writeFileSync(caFile, ca)
  const tls = ['--endpoints', endpoints.join(), '--no-sync', '--ca-file', caFile]
  runTool(['user', 'add', 'root:root', ...tls])
  runTool(['auth', 'enable', ...tls])
  writeFileSync(tokenFile, runTool(['token', 'add', 'root', '--username', 'root:root', ...tls]), { mode: 0o600 })
  return { cluster, connection: [...tls, '--token-file', tokenFile] }
}

function runTool(args: readonly string[]): string {
  return execFileSync(process.execPath, [tool, ...args], { encoding: 'utf8', stdio: 'pipe' })
}

async function measure(label: string, { cluster, connection }: Target, args: readonly string[]): Promise<void> {
  const beganMs = performance.now()
  const memberBefore = cpuMicros(cluster.pids)
  const nodeArgs = ['--import', PRINT_USAGE, tool, ...args, ...connection]
  const errorFile = join(folder, 'errors')
  const command = workspace.spawn(process.execPath, nodeArgs, { output: 'capture', errorFile })
  const [output] = await Promise.all([text(command.stdout as Readable), waitForExit(command)])
  if (command.exitCode !== 0) throw new Error(`${label} failed: ${output}${readFileSync(errorFile, 'utf8')}`)
  const usage: NodeJS.ResourceUsage = JSON.parse(output.trimEnd().split('\n').at(-1) ?? '')
  const cells = [
    ((performance.now() - beganMs) / 1000).toFixed(2),
    ((usage.userCPUTime + usage.systemCPUTime) / 1e6).toFixed(2),
    (usage.maxRSS / 1024).toFixed(0),
    ((cpuMicros(cluster.pids) - memberBefore) / 1e6).toFixed(2),
  ]
  console.log(`| ${label} | ${cells.join(' | ')} |`)
}
