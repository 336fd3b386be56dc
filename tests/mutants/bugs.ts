/** All bugs that `npm run mutants` injects, one at a time, in the order of the README table. */

import { ACCESS_BUGS } from './access-bugs.ts'
import { ADMISSION_BUGS } from './admission-bugs.ts'
import type { Bug } from './bug.ts'
import { DISK_BUGS } from './disk-bugs.ts'
import { INIT_BUGS } from './init-bugs.ts'
import { OUTAGE_BUGS } from './outage-bugs.ts'
import { RAFT_BUGS } from './raft-bugs.ts'
import { REPLICA_BUGS } from './replica-bugs.ts'
import { ROLLOUT_BUGS } from './rollout-bugs.ts'
import { SIMULATOR_BUGS } from './simulator-bugs.ts'
import { STORE_BUGS } from './store-bugs.ts'
import { SUPERVISOR_BUGS } from './supervisor-bugs.ts'

export const BUGS: readonly Bug[] = [
  ...RAFT_BUGS,
  ...REPLICA_BUGS,
  ...STORE_BUGS,
  ...ACCESS_BUGS,
  ...DISK_BUGS,
  ...ADMISSION_BUGS,
  ...SIMULATOR_BUGS,
  ...SUPERVISOR_BUGS,
  ...ROLLOUT_BUGS,
  ...OUTAGE_BUGS,
  ...INIT_BUGS,
]
