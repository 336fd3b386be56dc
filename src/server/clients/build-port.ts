/** Builds the member's interface for the HTTP layer (`member-port.ts`), with the write gate in front of the replica. */
import type { Metrics } from '../../platform/metrics.ts'
import { systemClock } from '../clock.ts'
import { MemberChangeService } from '../cluster/member-changes.ts'
import type { Replication } from '../cluster/replication.ts'
import type { MemberContext } from '../context.ts'
import type { HealthMonitors } from '../health/health.ts'
import { openSavedState } from './backup-stream.ts'
import { ReplicaPort } from './member-port.ts'
import { WriteGate } from './write-gate.ts'

export function buildMemberPort(
  { config, log, clock, clusterId, usage, version, overload, stopping }: MemberContext,
  { replica, settings, driver, transport }: Replication,
  { memory, vitals, time, freshness }: HealthMonitors,
  metrics: Metrics,
): ReplicaPort {
  const { name, strictReconfigCheck: isStrict } = config
  const { requestBytesMax: heldBytesMax, requestMsMax: waitMsMax } = settings
  metrics.add(transport.counters.roundTrips)
  return new ReplicaPort({
    ...{ replica, transport, clock, clusterId, name, time, freshness, overload, stopping, data: usage },
    readPast: (index) => driver.readPastEvents(index),
    metricsText: (mayRead) => metrics.text(mayRead),
    writes: new WriteGate({ replica, memory, vitals, clock, queuedBytesMax: heldBytesMax, waitMsMax }),
    openSavedState: () => openSavedState({ driver, replica, clock, clusterId, name, version }),
    memberChanges: new MemberChangeService({ replica, transport, log, clock: systemClock, isStrict }),
  })
}
