/**
 * What this member tells of itself in a handshake, and what it makes of the handshakes of others.
 *
 * Owns: the words for a member whose founding or disk is the wrong one, the warning about it, and noticing that this member is not where
 * the list says. Leaves to others: whose messages count (`replica/membership/binding-table.ts`), the headers (`peer/handshake.ts`).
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

/** A member that is refused dials again within two seconds. After so long without it, it is gone. Milliseconds. */
const WARNING_MS = 10_000

export class Handshakes {
  readonly identity: PeerIdentity
  readonly #config: Config
  readonly #replica: () => Replica
  #warning: NodeJS.Timeout | undefined

  /** @param replica is not called before `begin`. */
  constructor(ids: MemberIdentity, config: Config, replica: () => Replica) {
    this.#config = config
    this.#replica = replica
    const advertised = config.initialAdvertisePeerUrls.map(({ href }) => href)
    // The list rules once there is one: a data directory may be started without the flags that it was made with.
    const listed = (): readonly string[] => replica().store.members.get(ids.memberId)?.peerURLs ?? advertised
    const isGiven = !sameUrls(advertised, [OPTIONS.initialAdvertisePeerUrls.fallback])
    this.identity = {
      ...ids,
      heartbeatMs: config.heartbeatIntervalMs,
      electionMs: config.electionTimeoutMs,
      get peerUrls() {
        return listed()
      },
      get movedTo() {
        return isGiven && !sameUrls(advertised, listed()) ? advertised : []
      },
      get roster() {
        return replica().members.bindings.data
      },
      get levels() {
        return { inUse: replica().store.level, agreed: agreedLevelOf(config) }
      },
    }
  }

  /** Where all members have moved, nobody can tell the others. So `--initial-cluster` says where else to look for each. */
  begin(log: Log): void {
    const { store, members } = this.#replica()
    for (const { id, name, peerURLs } of store.members.list()) {
      const flagged = this.#config.initialCluster.find((other) => other.name === name)?.peerUrls.map(({ href }) => href)
      if (flagged !== undefined && name !== this.#config.name && !sameUrls(flagged, peerURLs)) {
        members.suggestUrls(memberId(id), flagged)
      }
    }
    const { memberId: self, peerUrls = [], movedTo = [] } = this.identity
    if (movedTo.length === 0 || this.#config.updatePeerUrls) return
    log.warn(
      {},
      `the cluster lists this member at ${peerUrls.join(',')}, and --initial-advertise-peer-urls says ${movedTo.join(',')}. ` +
        `The others try both. If it has moved, run: muster member update ${self} ${movedTo.join(',')}`,
    )
  }

  end(): void {
    clearTimeout(this.#warning)
  }

  readonly objectionTo = (from: MemberId, roster: BindingTableData): PeerRejection | undefined => {
    const { members, store, alarms } = this.#replica()
    const objection = members.bindings.findMismatch(from, roster)
    if (objection === undefined) return undefined
    // One text at a time, or two such members would fill the log by turns.
    if (this.#warning === undefined) {
      const name = store.members.get(from)?.name ?? ''
      alarms.warn('MUSTER_FOREIGN_DATA', explain(objection, name === '' ? from : `"${name}" (${from})`))
    }
    clearTimeout(this.#warning)
    this.#warning = setTimeout(() => {
      this.#warning = undefined
      alarms.clear('MUSTER_FOREIGN_DATA')
    }, WARNING_MS).unref()
    if (objection === 'founding') {
      const message = 'the two hold the data of different clusters, which were founded with the same flags'
      return { status: 409, code: 'MUSTER_PEER_FOUNDING', message }
    }
    const id = objection === 'theirDisk' ? from : this.identity.memberId
    return { status: 409, code: 'MUSTER_PEER_DISK', message: `member ${id} is known with another data directory` }
  }

  readonly greeted = (from: MemberId, roster: BindingTableData, peerUrls: readonly string[]): void => {
    const replica = this.#replica()
    const { members } = replica
    members.bindings.merge(roster)
    if (members.bindings.isUnsaved) replica.requestFlush(() => {})
    // Also when it has told the cluster: we may have been away then, and it may be the leader that could tell us.
    members.suggestUrls(from, peerUrls)
  }
}

/** The highest level of the cluster that this member agrees to. */
export function agreedLevelOf({ allowDowngrade }: Config): number {
  return allowDowngrade ? LEVEL_BASE : LEVEL_MAX
}

function explain(objection: BindingMismatch, other: string): string {
  switch (objection) {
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
