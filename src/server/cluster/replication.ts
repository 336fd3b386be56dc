/** Builds the replica, with the driver that connects it to the disk and the transport that connects it to the other members. */

import { randomInt } from 'node:crypto'
import type { PeerOptions } from '../../peer/options.ts'
import { PEER_LIMITS } from '../../peer/options.ts'
import { PeerTransport } from '../../peer/transport.ts'
import { ROLLED_BACK_MESSAGE } from '../../replica/admission/rejections.ts'
import { Driver } from '../../replica/driver.ts'
import type { AgreedLevel } from '../../replica/leader/level-raiser.ts'
import type { ReplicaSettings } from '../../replica/parts.ts'
import { Replica } from '../../replica/replica.ts'
import { LEVEL_BASE } from '../../store/commands/feature-level.ts'
import { StoreError } from '../../store/errors.ts'
import { systemClock } from '../clock.ts'
import type { MemberContext } from '../context.ts'
import type { HealthMonitors } from '../health/health.ts'
import type { Scrub } from '../health/scrub.ts'
import type { Telemetry } from '../metrics/telemetry.ts'
import { timedDisk } from '../metrics/timed-disk.ts'
import type { MemberData } from '../start/open-data.ts'
import { replicaSettings, tickMsOf } from '../start/settings.ts'
import { hasHoldOfRemovedMember } from './downgrade-holds.ts'
import { agreedLevelOf, Handshakes } from './handshakes.ts'
import type { Removal } from './removal.ts'

export interface Replication {
  readonly replica: Replica
  readonly settings: ReplicaSettings
  readonly driver: Driver
  readonly transport: PeerTransport
  readonly handshakes: Handshakes
  /** The peer listener must use the same options as the transport. */
  readonly peerOptions: PeerOptions
}

/** Getters for components that are built later. They are called only while the member runs. */
interface LazyParts {
  health(): Pick<HealthMonitors, 'diskSpace' | 'memory' | 'vitals'>
  removal(): Removal
  scrub(): Pick<Scrub, 'runNow'>
}

/** @param onFatal is called when an iteration of the replica loop fails. The member must then stop. */
export function buildReplication(
  { config, log, tls, fileBudget, id, clusterId, clock, memoryBytes }: MemberContext,
  { disk, diskBytes, storeOptions, state: restored }: MemberData,
  telemetry: Pick<Telemetry, 'recordSync'>,
  lazyParts: LazyParts,
  onFatal: (error: Error) => void,
): Replication {
  const driver = new Driver({
    disk: timedDisk(disk, (ms) => {
      telemetry.recordSync(ms)
      lazyParts.health().diskSpace.onWritten()
    }),
    storeOptions: { ...storeOptions, admitSnapshot: (bytes) => lazyParts.health().memory.admitSnapshot(bytes) },
    tickMs: tickMsOf(config),
    onStateOpened: () => lazyParts.scrub().runNow(),
    onFatal: (error) => {
      log.fatal({ err: error }, 'a turn failed: this member stops at once, nothing unsynced was acknowledged')
      onFatal(error)
    },
  })
  const handshakes = new Handshakes(restored.raft.identity, config, () => replica)
  const peerOptions: PeerOptions = {
    identity: handshakes.identity,
    events: {
      receive: (messages) => replica.receive(lazyParts.health().vitals.filterIncoming(messages)),
      onUnreachable: (remote, unsent) => replica.onUnreachable(remote, unsent),
      onConnected: () => replica.onConnected(),
      onPeerGone: (remote) => replica.onPeerGone(remote),
      onSnapshotSent: (remote, ok) => replica.onSnapshotSent(remote, ok),
    },
    log,
    clock: systemClock,
    random: Math.random,
    limits: { ...PEER_LIMITS, connectionsMax: fileBudget.peerConnections },
    ...(tls.peer === undefined ? {} : { tls: tls.peer }),
  }
  const transport = new PeerTransport({
    ...peerOptions,
    snapshotSource: { open: (offer) => driver.openSnapshot(offer) },
    onRemoved: (by) => lazyParts.removal().onRejectedByPeer(by),
    onPeerReached: (other, url) => replica.members.markReached(other, url),
  })
  const settings = replicaSettings(config, id, diskBytes, memoryBytes)
  const agreedLevel: AgreedLevel = (member) => {
    if (member !== id) return transport.agreedLevelOf(member)
    return hasHoldOfRemovedMember(replica.store, clusterId) ? LEVEL_BASE : agreedLevelOf(config)
  }
  const replica: Replica = new Replica({
    settings,
    restored: restored.raft,
    bindings: restored.roster,
    store: restored.store,
    transport,
    clock,
    log,
    firstSeq: randomInt(2 ** 47),
    wake: driver.wake,
    scheduleCommitBroadcast: driver.scheduleCommitBroadcast,
    agreedLevel,
    hasSpace: () => lazyParts.health().vitals.hasSpace(),
    isDiskSpaceLow: () => lazyParts.health().diskSpace.isBelowReserve,
    checkpointCapacity: (repair) => lazyParts.health().diskSpace.checkpointCapacity(repair),
    onRemoved: () => lazyParts.removal().onRemoved(),
    onRolledBack: (member) =>
      replica.requestFlush(() => {
        // Every peer request carries the binding table, which records the member whose disk lost acknowledged entries. So this exchange
        // notifies the others at once.
        if (member !== id) void lazyParts.health().vitals.exchangeWithPeers()
        else
          onFatal(new StoreError('MUSTER_DATA_DAMAGED', `${ROLLED_BACK_MESSAGE}. Start it with --damaged-data=rejoin`))
      }),
  })
  return { replica, settings, driver, transport, handshakes, peerOptions }
}
