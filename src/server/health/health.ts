/** Builds the checks that a member makes with the others, and starts and stops them together. */

import type { Database } from '../../disk/database.ts'
import { readDiskSpace } from '../../disk/usage.ts'
import { setClockOffset } from '../../http/response/date.ts'
import type { PeerIdentity } from '../../peer/options.ts'
import type { PeerTransport } from '../../peer/transport.ts'
import type { Replica } from '../../replica/replica.ts'
import { MassExpiry } from '../catalog/mass-expiry.ts'
import { systemClock } from '../clock.ts'
import type { MemberContext } from '../context.ts'
import { ClusterTime } from './cluster-time.ts'
import { COMPARISON_PACE, ConsistencyCheck } from './consistency-check.ts'
import { SpaceWatch } from './disk-space.ts'
import type { FreshnessListener } from './freshness.ts'
import { Freshness } from './freshness.ts'
import { MemoryWatch } from './memory.ts'
import { leasesMaxOf } from './memory-rules.ts'
import { PeerVitals } from './peer-vitals.ts'
import { ViewWarning } from './view-warning.ts'

interface Checked {
  readonly replica: Replica
  readonly transport: PeerTransport
  readonly peerOptions: { readonly identity: PeerIdentity }
}

export class Health {
  readonly space: SpaceWatch
  readonly memory: MemoryWatch
  readonly time: ClusterTime
  readonly consistency: ConsistencyCheck
  readonly vitals: PeerVitals
  readonly freshness: Freshness
  readonly massExpiry: MassExpiry
  readonly views: ViewWarning
  readonly #context: MemberContext

  constructor(context: MemberContext, disk: Database, { replica, transport, peerOptions }: Checked) {
    const { config, log, home, memoryBytes } = context
    const { comparisonPace: pace = COMPARISON_PACE, room = () => readDiskSpace(config.dataDir) } = home
    const withOthers = { replica, identity: peerOptions.identity, tls: context.tls.peer, clock: systemClock }
    const changed = (): void => void this.vitals.ask()
    this.#context = context
    const { quotaBackendBytes: quotaBytes, eventHistoryBytes } = config
    this.space = new SpaceWatch({ disk, room, replica, log, quotaBytes, eventHistoryBytes, changed })
    this.memory = new MemoryWatch({ memoryBytes, replica, changed })
    this.time = new ClusterTime(systemClock, replica.alarms, setClockOffset)
    this.freshness = new Freshness(replica, systemClock, config.electionTimeoutMs)
    const holdMs = config.holdMassExpiry ? config.holdMassExpiryMs : 0
    this.views = new ViewWarning(replica.alarms)
    this.massExpiry = new MassExpiry({
      ...{ replica, log, holdMs, freshness: this.freshness, clock: context.clock },
      leasesMax: leasesMaxOf(memoryBytes),
      onIncomplete: () => this.views.incomplete('massExpiry'),
    })
    this.consistency = new ConsistencyCheck({ ...withOthers, transport, log, pace })
    this.vitals = new PeerVitals({ ...withOthers, space: this.space, memory: this.memory, time: this.time })
  }

  begin(clients: FreshnessListener): void {
    const { overload, stopping } = this.#context
    this.freshness.begin(clients, stopping)
    overload.begin(stopping)
    this.massExpiry.begin(stopping)
    this.consistency.begin()
    this.space.begin(stopping)
    this.memory.begin(stopping)
    this.vitals.begin()
  }

  end(): void {
    this.consistency.end()
    this.vitals.end()
    this.views.end()
  }
}
