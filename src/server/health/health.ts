/** Builds a member's health monitors, and starts and stops them together. */

import type { Database } from '../../disk/database.ts'
import { readDiskSpace } from '../../disk/usage.ts'
import { setClockOffset } from '../../http/response/date.ts'
import type { PeerIdentity } from '../../peer/options.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import type { Replica } from '../../replica/replica.ts'
import { MassExpiryMonitor } from '../catalog/mass-expiry.ts'
import { systemClock } from '../clock.ts'
import type { MemberContext } from '../context.ts'
import { ClusterTime } from './cluster-time.ts'
import { ConsistencyCheck, DEFAULT_CHECK_SCHEDULE } from './consistency-check.ts'
import { DiskSpaceMonitor } from './disk-space.ts'
import type { FreshnessListener } from './freshness.ts'
import { Freshness } from './freshness.ts'
import { MemoryMonitor } from './memory.ts'
import { trackedInstancesMaxOf } from './memory-rules.ts'
import { PeerVitals } from './peer-vitals.ts'
import { TruncatedCatalogWarning } from './view-warning.ts'

interface HealthParts {
  readonly replica: Replica
  readonly transport: PeerTransport
  readonly peerOptions: { readonly identity: PeerIdentity }
}

export class HealthMonitors {
  readonly diskSpace: DiskSpaceMonitor
  readonly memory: MemoryMonitor
  readonly clusterTime: ClusterTime
  readonly consistency: ConsistencyCheck
  readonly vitals: PeerVitals
  readonly freshness: Freshness
  readonly massExpiry: MassExpiryMonitor
  readonly truncationWarning: TruncatedCatalogWarning
  readonly #context: MemberContext

  constructor(context: MemberContext, disk: Database, { replica, transport, peerOptions }: HealthParts) {
    const { config, log, runtime, memoryBytes } = context
    const {
      consistencyCheckSchedule: schedule = DEFAULT_CHECK_SCHEDULE,
      measureDiskSpace = () => readDiskSpace(config.dataDir),
    } = runtime
    const peerParts = { replica, identity: peerOptions.identity, tls: context.tls.peer, clock: systemClock }
    const onChange = (): void => void this.vitals.exchangeWithPeers()
    this.#context = context
    const { quotaBackendBytes: quotaBytes, eventHistoryBytes } = config
    this.diskSpace = new DiskSpaceMonitor({
      disk,
      measureDiskSpace,
      replica,
      log,
      quotaBytes,
      eventHistoryBytes,
      onChange,
    })
    this.memory = new MemoryMonitor({ memoryBytes, replica, onChange })
    this.clusterTime = new ClusterTime(systemClock, replica.alarms, setClockOffset)
    this.freshness = new Freshness(replica, systemClock, config.electionTimeoutMs)
    const holdMs = config.holdMassExpiry ? config.holdMassExpiryMs : 0
    this.truncationWarning = new TruncatedCatalogWarning(replica.alarms)
    this.massExpiry = new MassExpiryMonitor({
      replica,
      log,
      holdMs,
      freshness: this.freshness,
      clock: context.clock,
      leasesMax: trackedInstancesMaxOf(memoryBytes),
      onTruncated: () => this.truncationWarning.reportIncomplete('massExpiry'),
    })
    this.consistency = new ConsistencyCheck({ ...peerParts, transport, log, schedule })
    this.vitals = new PeerVitals({ ...peerParts, space: this.diskSpace, memory: this.memory, time: this.clusterTime })
  }

  start(freshnessListener: FreshnessListener): void {
    const { overload, stopping } = this.#context
    this.freshness.start(freshnessListener, stopping)
    overload.start(stopping)
    this.massExpiry.start(stopping)
    this.consistency.start()
    this.diskSpace.start(stopping)
    this.memory.start(stopping)
    this.vitals.start()
  }

  stop(): void {
    this.consistency.stop()
    this.vitals.stop()
    this.truncationWarning.stop()
  }
}
