/** Bugs in holds and in the recovery of agents, which the outage simulation must detect. */
import type { Bug } from './bug.ts'

const LAST_RESORT = 'src/server/catalog/hold-policy.ts'

function bug(rule: number, name: string, file: string, find: string, put: string): Bug {
  return {
    name: `listing rule ${rule}: ${name}`,
    file,
    find,
    put,
    risks: 'neither',
    test: 'tests/sim/agents/outages.long.test.ts',
  }
}

export const OUTAGE_BUGS: readonly Bug[] = [
  bug(
    7,
    'held instances stay beside a confirmed one',
    LAST_RESORT,
    'if (!hasConfirmedInstance(stats))',
    'if (hasConfirmedInstance(stats))',
  ),
  bug(
    8,
    'the first agent to return ends the hold of all',
    LAST_RESORT,
    'RELEASE_GRACE_MS_MAX = 15_000',
    'RELEASE_GRACE_MS_MAX = 0',
  ),
  bug(
    8,
    'a service of two is not held',
    LAST_RESORT,
    'WHOLE_SERVICE_INSTANCES_MIN = 2',
    'WHOLE_SERVICE_INSTANCES_MIN = 3',
  ),
  bug(
    8,
    'an agent does not put back what has expired',
    'src/agents/register/heartbeat.ts',
    'expiredByRegistration.size === 0',
    'expiredByRegistration.size >= 0',
  ),
]
