/** Bugs in rollouts, which the agent simulation must detect, unless another test is named. There is at least one for each of the rules in docs/rollouts.md. */
import type { Bug } from './bug.ts'

function bug(rule: number, name: string, file: string, find: string, put: string): Bug {
  return {
    name: `rollout rule ${rule}: ${name}`,
    file,
    find,
    put,
    risks: 'neither',
    test: 'tests/sim/agents/days.long.test.ts',
  }
}

export const ROLLOUT_BUGS: readonly Bug[] = [
  bug(
    0,
    'a copy that is being deployed is forgotten',
    'src/rollout/capacity.ts',
    '=> cohort.size)',
    '=> 0 * cohort.size)',
  ),
  bug(
    0,
    'a killed copy counts as serving',
    'src/rollout/capacity.ts',
    'heard === state?.rollCall',
    'heard !== state?.round',
  ),
  bug(
    0,
    'a start from the cache takes no turn',
    'src/agents/rollout/group.ts',
    '? keys.cached() : undefined',
    '? undefined : keys.cached()',
  ),
  bug(
    0,
    'a slow start is cut short',
    'src/lifecycle/lifecycle.ts',
    'return startLimitMs(this.#settings.startTimeoutMs, this.#lastStartMs)',
    'return this.#settings.startTimeoutMs',
  ),
  bug(
    0,
    'the way back skips the gate',
    'src/rollout/participant.ts',
    'this.#hasRestarted || this.#hasPassed ?',
    'this.#hasPassed ?',
  ),
  {
    ...bug(3, 'a change is blamed for an outage', 'src/rollout/coordinator.ts', "return 'proven'", 'return undefined'),
    test: 'tests/rollout/coordinator.test.ts',
  },
  {
    ...bug(
      5,
      'a reload confirms a variable',
      'src/agents/run/configuration.ts',
      'isReloading ? hasChangeOutsideFiles(before, after)',
      'isReloading ? hasChangeOutsideFiles(after, after)',
    ),
    test: 'tests/agents/run/configuration.integration.test.ts',
  },
  {
    ...bug(
      1,
      'a release with other paths takes a refused value',
      'src/rollout/coordinator.ts',
      '!others.some(rejectedVersionOf)',
      'others.length >= 0',
    ),
    test: 'tests/rollout/coordinator.test.ts',
  },
  bug(
    1,
    'the next turn does not wait for the roll call',
    'src/rollout/queue.ts',
    'passed !== state?.rollCall',
    'passed === state?.round',
  ),
  bug(
    2,
    'the oldest confirmed value wins',
    'src/rollout/confirmed-values.ts',
    'a.index - b.index',
    'b.index - a.index',
  ),
  bug(
    3,
    'a clean stop keeps its turn',
    'src/agents/rollout/participant.ts',
    'this.#report.refused === undefined',
    'this.#report.refused !== undefined',
  ),
  bug(
    3,
    'a sick copy judges a change',
    'src/rollout/queue.ts',
    'report.isStarting !== true && !isUnhealthy(report)',
    'report.isStarting !== true',
  ),
  bug(3, 'a large version is not split', 'src/agents/rollout/coordinator.ts', 'PARTS_MAX = 4096', 'PARTS_MAX = 1'),
  bug(
    4,
    'a pipeline takes the blame for an earlier change',
    'src/rollout/outcome.ts',
    '(version.since ?? version.index) >= first',
    'version.index >= 0',
  ),
  bug(
    4,
    'a pipeline writes before it has looked',
    'bin/muster/config/apply.ts',
    'rolloutWait.isEnabled && flags.dryRun !== true',
    'rolloutWait.isEnabled && flags.dryRun === true',
  ),
  {
    ...bug(
      5,
      'the status believes a lead that is dead',
      'src/agents/rollout/freshness.ts',
      'seenIndex: SEEN_SENTINEL.behind',
      'seenIndex: Math.max(cohort.seenIndex, SEEN_SENTINEL.behind)',
    ),
    test: 'tests/agents/rollout/freshness.integration.test.ts',
  },
  bug(
    6,
    'a group turns off the last good file',
    'src/agents/rollout/group.ts',
    'this.#current?.participant.isOnTrial === true',
    'true',
  ),
  bug(
    6,
    'a group that is down keeps refusing its cure',
    'src/rollout/coordinator.ts',
    '!queue.isAllDown || queue.next.length === 0',
    '!queue.isAllDown || queue.next.length >= 0',
  ),
]
