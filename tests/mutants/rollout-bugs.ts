/** Bugs in rollouts, which the agent simulation must detect. There is at least one for each of the six rules in docs/rollouts.md. */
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
    1,
    'a release with other paths takes a refused value',
    'src/agents/rollout/coordinator.ts',
    'others.some(rejectedVersionOf)',
    'others.length < 0',
  ),
  bug(
    1,
    'the next turn does not wait for the roll call',
    'src/rollout/decide.ts',
    'passed !== state.rollCall',
    'passed === undefined',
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
    'this.trials.report.refused === undefined',
    'this.trials.report.refused !== undefined',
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
  bug(
    5,
    'the status believes a lead that is dead',
    'src/agents/rollout/freshness.ts',
    'seenIndex: SEEN_SENTINEL.behind',
    'seenIndex: Math.max(cohort.seenIndex, SEEN_SENTINEL.behind)',
  ),
  bug(
    6,
    'a group turns off the last good file',
    'src/agents/rollout/group.ts',
    'this.#current?.participant.trials.isOnTrial === true',
    'true',
  ),
  bug(
    6,
    'a group that is down keeps refusing its cure',
    'src/rollout/decide.ts',
    'queue.isAllDown && queue.next.length > 0',
    'queue.isAllDown && queue.next.length < 0',
  ),
]
