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
import { COMPARISON_SCHEDULE, ConsistencyCheck } from './consistency-check.ts'
import { SpaceWatch } from './disk-space.ts'
import type { FreshnessListener } from './freshness.ts'
import { Freshness } from './freshness.ts'
import { MemoryWatch } from './memory.ts'
import { leasesMaxOf } from './memory-rules.ts'
import { PeerVitals } from './peer-vitals.ts'
import { ViewWarning } from './view-warning.ts'

interface HealthParts {
  readonly replica: Replica
  readonly transport: PeerTransport
  readonly peerOptions: { readonly identity: PeerIdentity }
}

export class HealthMonitors {
  readonly space: SpaceWatch
  readonly memory: MemoryWatch
  readonly time: ClusterTime
  readonly consistency: ConsistencyCheck
  readonly vitals: PeerVitals
  readonly freshness: Freshness
  readonly massExpiry: MassExpiryMonitor
  readonly views: ViewWarning
  readonly #context: MemberContext

  constructor(context: MemberContext, disk: Database, { replica, transport, peerOptions }: HealthParts) {
    const { config, log, runtime, memoryBytes } = context
    const { comparisonPace: pace = COMPARISON_SCHEDULE, measureDiskSpace = () => readDiskSpace(config.dataDir) } =
      runtime
    const peerParts = { replica, identity: peerOptions.identity, tls: context.tls.peer, clock: systemClock }
    const onChange = (): void => void this.vitals.exchangeWithPeers()
    this.#context = context
    const { quotaBackendBytes: quotaBytes, eventHistoryBytes } = config
    this.space = new SpaceWatch({
      disk,
      room: measureDiskSpace,
      replica,
      log,
      quotaBytes,
      eventHistoryBytes,
      changed: onChange,
    })
    this.memory = new MemoryWatch({ memoryBytes, replica, changed: onChange })
    this.time = new ClusterTime(systemClock, replica.alarms, setClockOffset)
    this.freshness = new Freshness(replica, systemClock, config.electionTimeoutMs)
    const holdMs = config.holdMassExpiry ? config.holdMassExpiryMs : 0
    this.views = new ViewWarning(replica.alarms)
    this.massExpiry = new MassExpiryMonitor({
      ...{ replica, log, holdMs, freshness: this.freshness, clock: context.clock },
      leasesMax: leasesMaxOf(memoryBytes),
      onIncomplete: () => this.views.reportIncomplete('massExpiry'),
    })
    this.consistency = new ConsistencyCheck({ ...peerParts, transport, log, schedule: pace })
    this.vitals = new PeerVitals({ ...peerParts, space: this.space, memory: this.memory, time: this.time })
  }

  start(clients: FreshnessListener): void {
    const { overload, stopping } = this.#context
    this.freshness.start(clients, stopping)
    overload.start(stopping)
    this.massExpiry.start(stopping)
    this.consistency.start()
    this.space.start(stopping)
    this.memory.start(stopping)
    this.vitals.start()
  }

  stop(): void {
    this.consistency.stop()
    this.vitals.stop()
    this.views.stop()
  }
}
