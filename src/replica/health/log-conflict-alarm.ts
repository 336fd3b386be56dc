/**
 * Raises and clears `MUSTER_LOGS_DIFFER`, which explains to the operator that members disagree about committed entries.
 * `raft/log-conflict.ts` detects and handles the conflict.
 */
import type { LogConflict } from '../../raft/raft.ts'
import type { StoredMemberList } from '../../store/tree/members.ts'
import type { Alarms } from './alarms.ts'

export class LogConflictAlarm {
  readonly #alarms: Pick<Alarms, 'raise' | 'clear'>
  readonly #members: Pick<StoredMemberList, 'get'>
  #current: LogConflict | undefined

  constructor(alarms: Pick<Alarms, 'raise' | 'clear'>, members: Pick<StoredMemberList, 'get'>) {
    this.#alarms = alarms
    this.#members = members
  }

  /** Called every tick with the conflict that the Raft core reports, if any. */
  update(conflict: LogConflict | undefined): void {
    if (conflict === this.#current) return
    this.#current = conflict
    if (conflict === undefined) this.#alarms.clear('MUSTER_LOGS_DIFFER')
    else this.#alarms.raise('MUSTER_LOGS_DIFFER', this.#explain(conflict))
  }

  #explain({ kind, member, term, index }: LogConflict): string {
    const name = this.#members.get(member)?.name ?? ''
    const other = name === '' ? member : `"${name}" (${member})`
    switch (kind) {
      case 'rejectedLeader':
        return (
          `member ${other} leads, but lacks entries that are committed here, up to index ${index}: its disk lost them. This member keeps ` +
          'them and follows no leader. Copy the missing keys from this member to the cluster, then remove this member and add it again'
        )
      case 'missingEntries':
        return (
          `member ${other} holds committed entries, up to index ${index}, that this leader lacks: a disk lost them. The cluster goes on ` +
          'without them. Copy what is missing from the keys of that member, then remove it from the cluster and add it again'
        )
      case 'twoLeaders':
        return (
          `member ${other} led term ${term} beside another leader: the disk of a voter forgot whom it had voted for. Compare the keys of ` +
          'the members, then remove the one whose disk lost data from the cluster and add it again'
        )
    }
  }
}
