/**
 * Runs real members under real faults, for FAULTS_SECONDS in total. See README.md.
 *
 * Each run has private network, process and mount namespaces. When its first process exits for any reason, the kernel kills the other
 * processes and removes every device and mount, so no cleanup is needed.
 */

import { join } from 'node:path'
import { expect, test } from 'vitest'
import { NODE } from '../support/child.ts'
import { startChild } from '../support/scratch.ts'
import { SEED } from '../support/search.ts'

const SECONDS = Number(process.env['FAULTS_SECONDS'] ?? 60)
/** A longer time is cut into runs with a new cluster and seed for each. */
const RUN_SECONDS_MAX = 300
/** The last round, the start and the end are not in the time of a run. */
const REST_MS_MAX = 900_000

const RUNS = Math.ceil(SECONDS / RUN_SECONDS_MAX)
const runs = Array.from({ length: RUNS }, (_, at) => ({ seed: SEED + at, seconds: Math.ceil(SECONDS / RUNS) }))

/** Ends with whoever started it; `/run` is where `ip` notes namespaces, and where members have their disks. */
const PRIVATE = [
  ...['--pdeathsig', 'KILL', 'unshare', '--net', '--pid', '--mount', '--fork', '--kill-child', '--mount-proc'],
  ...['sh', '-c', 'mount -t tmpfs tmpfs /run && exec "$@"', 'sh'],
]

const passedOn = Object.fromEntries(Object.entries(process.env).filter(([name]) => name.startsWith('FAULTS_')))

test.for(runs)(
  'all guarantees hold under faults (replay: TEST_SEED=$seed FAULTS_SECONDS=$seconds .ci/soak faults)',
  { timeout: RUN_SECONDS_MAX * 1000 + REST_MS_MAX },
  async ({ seed, seconds }) => {
    const run = startChild('setpriv', [...PRIVATE, NODE, join(import.meta.dirname, 'run.ts')], {
      // In a session of its own: when whoever started the tests ends, the kernel hangs up on stopped processes of the same session.
      group: true,
      env: { ...passedOn, TEST_SEED: String(seed), FAULTS_SECONDS: String(seconds) },
    })
    const { code } = await run.exited
    console.log(`seed ${seed}\n${run.stdout}${run.stderr}`)
    expect(code, 'the run tells above what was not kept').toBe(0)
  },
)
