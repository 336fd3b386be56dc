/**
 * `node bench/profile.ts ROW`: runs one benchmark against muster with V8's sampling profiler on the leader (or a follower), and prints the
 * functions with the most self time.
 *
 * The profiler is enabled through the inspector instead of --cpu-prof. This keeps start-up and warm-up out of the profile, and allows
 * profiling only the leader, which is not known before the start.
 */
import { writeFileSync } from 'node:fs'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { BenchCluster } from './cluster.ts'
import { CHECKOUT_ROOT, type Contender, resolveContender } from './contenders.ts'
import { startDeployment } from './discovery/deployments.ts'
import { INSPECTOR_ARGS, Inspector } from './inspector.ts'
import { JOBS } from './jobs.ts'
import { FULL_WORKLOAD } from './options.ts'
import { type CpuProfile, renderProfile } from './profile-table.ts'
import type { BenchSample, DeploymentJob, Job, Workload } from './row.ts'
import { Workspace } from './workspace.ts'

const SAMPLE_MICROS = 200

const { values, positionals } = parseArgs({
  args: process.argv.slice(2),
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '5' },
    on: { type: 'string', default: 'leader' },
    subject: { type: 'string', default: 'muster' },
    top: { type: 'string', default: '40' },
    out: { type: 'string' },
  },
})
const [rowName = 'put64'] = positionals
const job = JOBS.find((one) => one.rows.some((row) => row.name === rowName))
if (job === undefined || (values.on !== 'leader' && values.on !== 'follower')) {
  process.stderr.write(
    'node bench/profile.ts [ROW] [--on leader|follower] [--seconds S] [--top N] [--out FILE.cpuprofile] [--subject FOLDER]\n',
  )
  process.exit(2)
}

const workspace = new Workspace()
const contender = resolveContender(values.subject)
const inspectedContender: Contender = { ...contender, command: (options) => contender.command(options, INSPECTOR_ARGS) }
const deployment =
  'deploymentKind' in job ? await startDeployment(job.deploymentKind, inspectedContender, workspace) : undefined
const cluster = deployment?.cluster ?? (await BenchCluster.start(inspectedContender, workspace))
// The benchmarks that use a follower use the first one.
const member = values.on === 'leader' ? await cluster.leader() : (await cluster.followers())[0]
if (member === undefined) throw new Error('the cluster has no follower')
const workload: Workload = { ...FULL_WORKLOAD, seconds: Number(values.seconds) }
const inspector = await Inspector.attach(member)
await inspector.call('Profiler.enable')
await inspector.call('Profiler.setSamplingInterval', { interval: SAMPLE_MICROS })
const samples = await ('deploymentKind' in job ? runDeploymentJob(job) : runJob(job))
const { profile } = (await inspector.call('Profiler.stop')) as { readonly profile: CpuProfile }
inspector.close()
await cluster.stop()

for (const { row, values: numbers, errors } of samples) {
  const text = Object.entries(numbers).map(([id, value]) => `${id} ${value.toFixed(2)}`)
  process.stdout.write(`${row}: ${[...text, ...errors].join(', ')} (with the profiler on)\n`)
}
process.stdout.write(`\n${renderProfile(profile, CHECKOUT_ROOT, Number(values.top))}\n`)
if (values.out !== undefined) writeFileSync(values.out, JSON.stringify(profile))
process.exit(0)

async function startProfiler(): Promise<void> {
  await inspector.call('Profiler.start')
}

async function runJob(one: Job): Promise<readonly BenchSample[]> {
  const runFor = (seconds: number) =>
    one.run({
      cluster,
      workspace,
      workload: { ...workload, seconds, warmUpSeconds: 1 },
      selectedRows: new Set([rowName]),
    })
  await runFor(2)
  await startProfiler()
  return runFor(workload.seconds)
}

async function runDeploymentJob({ measure }: DeploymentJob): Promise<readonly BenchSample[]> {
  if (deployment === undefined) throw new Error(`${contender.label} cannot run this row`)
  return [
    { row: rowName, values: await measure({ deployment, workspace, workload, onWarmedUp: startProfiler }), errors: [] },
  ]
}
