/** All rows, in the order in which they run: those that share a cluster first, those that kill it last. */

import type { Job, Row, SiteJob } from './row.ts'
import { bulkJob } from './rows/bulk.ts'
import { burstJob } from './rows/burst.ts'
import { catalogJob } from './rows/catalog.ts'
import { discoveryJobs } from './rows/discovery.ts'
import { failoverJobs } from './rows/failover.ts'
import { fleetJobs } from './rows/fleet.ts'
import { recoveryJobs } from './rows/recovery.ts'
import { freshJob, longValueJobs, requestJobs } from './rows/requests.ts'
import { rolloutJob } from './rows/rollout.ts'
import { startJob } from './rows/start.ts'
import { supervisorJob } from './rows/supervisor.ts'
import { tokenJob, tokenRestartJob } from './rows/tokens.ts'
import { transactionJob } from './rows/transactions.ts'
import { ttlJob } from './rows/ttl.ts'
import { watchJob } from './rows/watch.ts'

/** What can be measured. */
export const JOBS: readonly (Job | SiteJob)[] = [
  ...requestJobs,
  watchJob,
  ttlJob,
  ...discoveryJobs,
  ...longValueJobs,
  freshJob,
  startJob,
  supervisorJob,
  bulkJob,
  transactionJob,
  rolloutJob,
  tokenJob,
  tokenRestartJob,
  burstJob,
  catalogJob,
  ...fleetJobs,
  ...recoveryJobs,
  ...failoverJobs,
]

/** The rows of all jobs. */
export const ROWS: readonly Row[] = JOBS.flatMap((job) => job.rows)
