/** Builds the replica, with the driver that takes it to the disk and the transport that takes it to the other members. */

import { randomInt } from 'node:crypto'
import type { PeerOptions } from '../../peer/options.ts'
import { PEER_LIMITS } from '../../peer/options.ts'
import { PeerTransport } from '../../peer/transport.ts'
import { ROLLED_BACK } from '../../replica/admission/rejections.ts'
import { Driver } from '../../replica/driver.ts'
import type { AgreedLevel } from '../../replica/leader/level-raiser.ts'
import type { ReplicaSettings } from '../../replica/parts.ts'
import { Replica } from '../../replica/replica.ts'
import { LEVEL_BASE } from '../../store/commands/feature-level.ts'
import { StoreError } from '../../store/errors.ts'
import { systemClock } from '../clock.ts'
import type { MemberContext } from '../context.ts'
import type { Health } from '../health/health.ts'
import type { Scrub } from '../health/scrub.ts'
import type { Telemetry } from '../metrics/telemetry.ts'
import { timedDisk } from '../metrics/timed-disk.ts'
import type { MemberData } from '../start/open-data.ts'
import { replicaSettings, tickMsOf } from '../start/settings.ts'
import { hasRemovedHolder } from './downgrade-holds.ts'
import { agreedLevelOf, Handshakes } from './handshakes.ts'
import type { Removal } from './removal.ts'

export interface Replication {
  readonly replica: Replica
  readonly settings: ReplicaSettings
  readonly driver: Driver
  readonly transport: PeerTransport
  readonly handshakes: Handshakes
  /** The peer listener has to use the same. */
  readonly peerOptions: PeerOptions
}

/** Parts that are built after this one. They are asked for only while the member runs. */
interface Later {
  health(): Pick<Health, 'space' | 'memory' | 'vitals'>
  removal(): Removal
  scrub(): Pick<Scrub, 'hurry'>
}

/** @param onFatal hears of a turn that failed. The member has to end then. */
export function buildReplication(
  { config, log, tls, share, id, clusterId, clock, memoryBytes }: MemberContext,
  { disk, diskBytes, storeOptions, state: restored }: MemberData,
  telemetry: Pick<Telemetry, 'synced'>,
  later: Later,
  onFatal: (error: Error) => void,
): Replication {
  const driver = new Driver({
    disk: timedDisk(disk, (ms) => {
      telemetry.synced(ms)
      later.health().space.written()
    }),
    storeOptions: { ...storeOptions, admitSnapshot: (bytes) => later.health().memory.admitSnapshot(bytes) },
    tickMs: tickMsOf(config),
    opened: () => later.scrub().hurry(),
    onFatal: (error) => {
      log.fatal({ err: error }, 'a turn failed: this member stops at once, nothing unsynced was acknowledged')
      onFatal(error)
    },
  })
  const handshakes = new Handshakes(restored.raft.identity, config, () => replica)
  const peerOptions: PeerOptions = {
    identity: handshakes.identity,
    events: {
      receive: (messages) => replica.receive(later.health().vitals.admit(messages)),
      unreachable: (remote, unsent) => replica.unreachable(remote, unsent),
      connected: () => replica.connected(),
      gone: (remote) => replica.gone(remote),
      snapshotSent: (remote, ok) => replica.snapshotSent(remote, ok),
    },
    log,
    clock: systemClock,
    random: Math.random,
    limits: { ...PEER_LIMITS, connectionsMax: share.peerConnections },
    ...(tls.peer === undefined ? {} : { tls: tls.peer }),
  }
  const transport = new PeerTransport({
    ...peerOptions,
    snapshotSource: { open: (offer) => driver.openSnapshot(offer) },
    removed: (by) => later.removal().turnedAway(by),
    reached: (other, url) => replica.members.reachedAt(other, url),
  })
  const settings = replicaSettings(config, id, diskBytes, memoryBytes)
  const agreedLevel: AgreedLevel = (member) => {
    if (member !== id) return transport.agreedLevelOf(member)
    return hasRemovedHolder(replica.store, clusterId) ? LEVEL_BASE : agreedLevelOf(config)
  }
  const replica: Replica = new Replica({
    settings,
    restored: restored.raft,
    roster: restored.roster,
    store: restored.store,
    transport,
    clock,
    log,
    firstSeq: randomInt(2 ** 47),
    wake: driver.wake,
    scheduleCommitBroadcast: driver.scheduleCommitBroadcast,
    agreedLevel,
    hasSpace: () => later.health().vitals.hasSpace(),
    isDiskShort: () => later.health().space.isShort,
    checkpointCapacity: () => later.health().space.roomForCheckpoint(),
    removed: () => later.removal().removed(),
    rolledBack: (member) =>
      replica.requestFlush(() => {
        // Each question carries the roster, so the others learn it now.
        if (member !== id) void later.health().vitals.ask()
        else onFatal(new StoreError('MUSTER_DATA_DAMAGED', `${ROLLED_BACK}. Start it with --damaged-data=rejoin`))
      }),
  })
  return { replica, settings, driver, transport, handshakes, peerOptions }
}
