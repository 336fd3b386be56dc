/**
 * Builds this member's side of the peer handshake, and checks the handshakes of other members.
 *
 * A handshake carries the binding table (`roster`), which names the cluster incarnation (`founding`) and binds each member id to one data
 * directory. This file warns about a peer with the wrong incarnation or data directory, and when this member's peer URLs differ from the
 * member list. `replica/membership/binding-table.ts` decides which peers are accepted, and `peer/handshake.ts` encodes the headers.
 */

import type { PeerRejection } from '../../peer/handshake.ts'
import type { PeerIdentity } from '../../peer/options.ts'
import type { Log } from '../../platform/logger.ts'
import { type MemberId, memberId } from '../../raft/types.ts'
import { sameUrls } from '../../replica/admission/types.ts'
import type { MemberIdentity } from '../../replica/disk.ts'
import type { BindingMismatch, BindingTableData } from '../../replica/membership/binding-table.ts'
import type { Replica } from '../../replica/replica.ts'
import { LEVEL_BASE, LEVEL_MAX } from '../../store/commands/feature-level.ts'
import type { Config } from '../config/config.ts'
import { OPTIONS } from '../config/options.ts'

/** How long the warning lasts after the last rejection. A rejected member redials within two seconds, so after this time it is gone. */
const WARNING_DURATION_MS = 10_000

export class Handshakes {
  readonly identity: PeerIdentity
  readonly #config: Config
  readonly #replica: () => Replica
  #warningTimer: NodeJS.Timeout | undefined

  /** @param replica is not called before `start`. */
  constructor(ids: MemberIdentity, config: Config, replica: () => Replica) {
    this.#config = config
    this.#replica = replica
    const advertised = config.initialAdvertisePeerUrls.map(({ href }) => href)
    // The member list takes precedence once it exists, since a data directory may be started without the flags that it was created with.
    const listedUrls = (): readonly string[] => replica().store.members.get(ids.memberId)?.peerURLs ?? advertised
    const isAdvertiseFlagSet = !sameUrls(advertised, [OPTIONS.initialAdvertisePeerUrls.defaultValue])
    this.identity = {
      ...ids,
      heartbeatMs: config.heartbeatIntervalMs,
      electionMs: config.electionTimeoutMs,
      get peerUrls() {
        return listedUrls()
      },
      get newPeerUrls() {
        return isAdvertiseFlagSet && !sameUrls(advertised, listedUrls()) ? advertised : []
      },
      get bindings() {
        return replica().members.bindings.data
      },
      get featureLevels() {
        return { inUse: replica().store.level, agreed: agreedLevelOf(config), supported: LEVEL_MAX }
      },
    }
  }

  /**
   * Adds the URLs from `--initial-cluster` as alternative addresses of the other members. If all members have moved, none could otherwise
   * reach another to announce its new address.
   */
  start(log: Log): void {
    const { store, members } = this.#replica()
    for (const { id, name, peerURLs } of store.members.list()) {
      const flagUrls = this.#config.initialCluster
        .find((other) => other.name === name)
        ?.peerUrls.map(({ href }) => href)
      if (flagUrls !== undefined && name !== this.#config.name && !sameUrls(flagUrls, peerURLs)) {
        members.setExtraUrls(memberId(id), flagUrls)
      }
    }
    const { memberId: self, peerUrls = [], newPeerUrls = [] } = this.identity
    if (newPeerUrls.length === 0 || this.#config.updatePeerUrls) return
    log.warn(
      {},
      `the cluster lists this member at ${peerUrls.join(',')}, and --initial-advertise-peer-urls says ${newPeerUrls.join(',')}. ` +
        `The others try both. If it has moved, run: muster member update ${self} ${newPeerUrls.join(',')}`,
    )
  }

  stop(): void {
    clearTimeout(this.#warningTimer)
  }

  readonly checkBindings = (from: MemberId, bindings: BindingTableData): PeerRejection | undefined => {
    const { members, store, alarms } = this.#replica()
    const mismatch = members.bindings.findMismatch(from, bindings)
    if (mismatch === undefined) return undefined
    // Keep the first message, or two such members would fill the log with alternating warnings.
    if (this.#warningTimer === undefined) {
      const name = store.members.get(from)?.name ?? ''
      alarms.warn('MUSTER_FOREIGN_DATA', describeRejection(mismatch, name === '' ? from : `"${name}" (${from})`))
    }
    clearTimeout(this.#warningTimer)
    this.#warningTimer = setTimeout(() => {
      this.#warningTimer = undefined
      alarms.clear('MUSTER_FOREIGN_DATA')
    }, WARNING_DURATION_MS).unref()
    if (mismatch === 'founding') {
      const message = 'the two hold the data of different clusters, which were founded with the same flags'
      return { status: 409, code: 'MUSTER_PEER_FOUNDING', message }
    }
    const id = mismatch === 'theirDisk' ? from : this.identity.memberId
    return { status: 409, code: 'MUSTER_PEER_DISK', message: `member ${id} is known with another data directory` }
  }

  readonly onHandshake = (from: MemberId, bindings: BindingTableData, peerUrls: readonly string[]): void => {
    const replica = this.#replica()
    const { members } = replica
    members.bindings.merge(bindings)
    if (members.bindings.isUnsaved) replica.requestFlush(() => {})
    // Record the URLs even if the peer has announced them to the cluster. This member may have missed that entry, and the peer may be the
    // leader that has to send it.
    members.setExtraUrls(from, peerUrls)
  }
}

/** The highest feature level that this member agrees to. */
export function agreedLevelOf({ allowDowngrade }: Config): number {
  return allowDowngrade ? LEVEL_BASE : LEVEL_MAX
}

function describeRejection(mismatch: BindingMismatch, other: string): string {
  switch (mismatch) {
    case 'founding':
      return (
        `member ${other} holds the data of another cluster, which was founded with the same flags. That happens when most members start ` +
        'on empty disks. Each side keeps its data and refuses the other. Save both with muster snapshot save --local, then see ' +
        '"When a cluster was bootstrapped twice" in docs/members.md'
      )
    case 'theirDisk':
      return (
        `member ${other} runs on another data directory than the one that has voted under its id, and is refused. Start it on the right ` +
        'one. If that is lost, remove the member and add it again'
      )
    case 'ourDisk':
      return (
        `member ${other} knows another data directory under the id of this member, and refuses it. Start this member on the right one. ` +
        'If that is lost, remove the member and add it again'
      )
  }
}
