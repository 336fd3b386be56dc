/**
 * Builds the member's interface for the HTTP layer (`member-port.ts`). Writes pass admission control (`write-gate.ts`) before they reach
 * the replica.
 */
import type { Metrics } from '../../platform/metrics.ts'
import { systemClock } from '../clock.ts'
import { MemberChangeService } from '../cluster/member-changes.ts'
import type { Replication } from '../cluster/replication.ts'
import type { MemberContext } from '../context.ts'
import type { HealthMonitors } from '../health/health.ts'
import { openBackupStream } from './backup-stream.ts'
import { ReplicaPort } from './member-port.ts'
import { WriteGate } from './write-gate.ts'

export function buildMemberPort(
  { config, log, clock, clusterId, diskUsage, version, overload, stopping }: MemberContext,
  { replica, settings, driver, transport }: Replication,
  { memory, vitals, clusterTime, freshness }: HealthMonitors,
  metrics: Metrics,
): ReplicaPort {
  const { name, strictReconfigCheck: isStrict } = config
  const { requestBytesMax: queuedBytesMax, requestTimeoutMs: waitMsMax } = settings
  metrics.registerHistogram(transport.counters.roundTrips)
  return new ReplicaPort({
    replica,
    transport,
    clock,
    clusterId,
    name,
    clusterTime,
    freshness,
    overload,
    stopping,
    diskUsage,
    readHistory: (index) => driver.readPastEvents(index),
    metricsText: (mayRead) => metrics.text(mayRead),
    writeGate: new WriteGate({ replica, memory, vitals, clock, queuedBytesMax, queueTimeoutMs: waitMsMax }),
    openSavedState: () => openBackupStream({ driver, replica, clock, clusterId, name, version }),
    memberChanges: new MemberChangeService({ replica, transport, log, clock: systemClock, isStrict }),
  })
}
