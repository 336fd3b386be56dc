/**
 * Lists all benchmark jobs in the order in which they run. A job measures one or more rows of the results table. Jobs that share a cluster
 * come first. Jobs that kill members have clusters of their own.
 */

import type { BenchRow, DeploymentJob, Job } from './row.ts'
import { ambassadorJob } from './rows/ambassador.ts'
import { bulkJob } from './rows/bulk.ts'
import { burstJob } from './rows/burst.ts'
import { catalogJob } from './rows/catalog.ts'
import { discoveryJobs } from './rows/discovery.ts'
import { failoverJobs, v3KillJob } from './rows/failover.ts'
import { fleetJobs } from './rows/fleet.ts'
import { recoveryJobs } from './rows/recovery.ts'
import { coldStartJob, longValueJobs, requestJobs } from './rows/requests.ts'
import { rolloutJob } from './rows/rollout.ts'
import { startJob } from './rows/start.ts'
import { supervisorJob } from './rows/supervisor.ts'
import { tokenJob, tokenRestartJob } from './rows/tokens.ts'
import { transactionJob } from './rows/transactions.ts'
import { ttlJob } from './rows/ttl.ts'
import { v3Jobs } from './rows/v3.ts'
import { watchJob } from './rows/watch.ts'

/** All benchmark jobs. */
export const JOBS: readonly (Job | DeploymentJob)[] = [
  ...v3Jobs,
  v3KillJob,
  ...requestJobs,
  watchJob,
  ttlJob,
  ...discoveryJobs,
  ...longValueJobs,
  coldStartJob,
  startJob,
  supervisorJob,
  ambassadorJob,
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

/** The rows of the results table, from all jobs. */
export const ROWS: readonly BenchRow[] = JOBS.flatMap((job) => job.rows)
