/** Parses the benchmark's command line, and defines the default durations and sizes. */
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { isInstalled } from './contenders.ts'
import { INSTANCES_PER_AGENT } from './fleet/spec.ts'
import type { Workload } from './row.ts'

/** The options of one benchmark run. */
export interface BenchOptions {
  /** The names of the servers to compare: `muster`, `etcd` or the path of a checkout. */
  readonly contenders: readonly string[]
  readonly rounds: number
  readonly workload: Workload
  readonly selectedRows: ReadonlySet<string>
  /** Whether the run only checks that every row works. */
  readonly isQuick: boolean
  readonly jsonFile: string | undefined
}

const FLEET_INSTANCES_DEFAULT_MAX = 100_000
/**
 * The size of the fleet benchmark, in service instances per core. The agents run on the same machine as the members. With many more
 * instances, they starve each other of CPU and the benchmark produces no result.
 */
const FLEET_INSTANCES_PER_CORE = 15_000

/** The durations and sizes of a full run. */
export const FULL_WORKLOAD: Workload = {
  seconds: 5,
  warmUpSeconds: 3,
  // By then V8 has compiled the write path, and the heap has reached its steady size.
  clusterWarmUpSeconds: 10,
  idleSeconds: 60,
  watchers: 1000,
  bulkKeys: 100_000,
  ttlKeys: 100,
  fleetInstances: Math.min(FLEET_INSTANCES_DEFAULT_MAX, FLEET_INSTANCES_PER_CORE * availableParallelism()),
  instancesPerAgent: INSTANCES_PER_AGENT,
  fleetSeconds: 600,
  failovers: 2,
}

/** The durations and sizes for `--quick`, which only checks that every benchmark works. */
const QUICK_WORKLOAD: Workload = {
  seconds: 1,
  warmUpSeconds: 1,
  clusterWarmUpSeconds: 1,
  idleSeconds: 2,
  watchers: 100,
  bulkKeys: 2000,
  ttlKeys: 20,
  fleetInstances: 2000,
  instancesPerAgent: INSTANCES_PER_AGENT,
  fleetSeconds: 60,
  failovers: 1,
}

const ROUNDS_MAX = 1000
const SECONDS_MAX = 600
/** Each agent has a token, and a cluster holds at most 50,000 tokens. */
const FLEET_THOUSANDS_MAX = 490
const PER_AGENT_MAX = 100
const FLEET_SECONDS_MAX = 86_400

/** Printed for --help. */
export const HELP = `npm run bench -- [options]

  --rounds N        how often each server is measured, in turn; medians are shown (3)
  --seconds S       of load for one measurement (5)
  --fleet N         thousands of instances in the row fleet (15 for each core, up to 100)
  --per-agent N     instances of each agent in that row; with more, there are fewer connections (10)
  --fleet-seconds S for which the fleet runs (600)
  --only a,b        only these rows; --list shows their names
  --against NAME    etcd, none, or the folder of another checkout of muster (etcd where it is on PATH, else none)
  --subject NAME    who is measured: muster, etcd, or the folder of a checkout (muster)
  --quick           every row once, one second each: checks that all give numbers and no errors
  --json FILE       also write all samples there
  --list            print the names of the rows
`

/**
 * Parses the command line.
 *
 * @throws Error with a one-sentence message if the command line is invalid.
 */
export function parseOptions(args: readonly string[], rowNames: readonly string[]): BenchOptions | 'help' | 'list' {
  const { values } = parseArgs({
    args: [...args],
    options: {
      rounds: { type: 'string' },
      seconds: { type: 'string' },
      fleet: { type: 'string' },
      'fleet-seconds': { type: 'string' },
      'per-agent': { type: 'string', default: String(INSTANCES_PER_AGENT) },
      only: { type: 'string' },
      against: { type: 'string' },
      subject: { type: 'string', default: 'muster' },
      quick: { type: 'boolean', default: false },
      json: { type: 'string' },
      help: { type: 'boolean', short: 'h', default: false },
      list: { type: 'boolean', default: false },
    },
  })
  if (values.help) return 'help'
  if (values.list) return 'list'
  const { quick: isQuick } = values
  const defaults = isQuick ? QUICK_WORKLOAD : FULL_WORKLOAD
  const seconds = parsePositiveInteger('--seconds', values.seconds ?? String(defaults.seconds), SECONDS_MAX)
  const fleetSeconds = parsePositiveInteger(
    '--fleet-seconds',
    values['fleet-seconds'] ?? String(defaults.fleetSeconds),
    FLEET_SECONDS_MAX,
  )
  const fleetInstances =
    1000 * parsePositiveInteger('--fleet', values.fleet ?? String(defaults.fleetInstances / 1000), FLEET_THOUSANDS_MAX)
  const against = values.against ?? (isInstalled('etcd') ? 'etcd' : 'none')
  return {
    contenders: against === 'none' ? [values.subject] : [values.subject, against],
    rounds: parsePositiveInteger('--rounds', values.rounds ?? (isQuick ? '1' : '3'), ROUNDS_MAX),
    workload: {
      ...defaults,
      seconds,
      fleetInstances,
      instancesPerAgent: parsePositiveInteger('--per-agent', values['per-agent'], PER_AGENT_MAX),
      fleetSeconds,
      warmUpSeconds: Math.min(defaults.warmUpSeconds, seconds),
    },
    selectedRows: selectRows(values.only, rowNames),
    isQuick,
    jsonFile: values.json,
  }
}

function selectRows(only: string | undefined, rowNames: readonly string[]): ReadonlySet<string> {
  const selectedRows = only === undefined ? rowNames : only.split(',').map((name) => name.trim())
  const unknown = selectedRows.filter((name) => !rowNames.includes(name))
  if (unknown.length > 0) throw new Error(`no row is called ${unknown.join(', ')}; there are ${rowNames.join(', ')}`)
  return new Set(selectedRows)
}

function parsePositiveInteger(flag: string, text: string, max: number): number {
  const number = Number(text)
  if (!Number.isInteger(number) || number < 1 || number > max) {
    throw new Error(`${flag} takes a whole number from 1 to ${max}, not ${text}`)
  }
  return number
}
