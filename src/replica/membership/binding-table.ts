/**
 * The binding table: the cluster incarnation (one bootstrap of the cluster) that a member's data belong to, and the data directory that is
 * bound to each member id.
 *
 * Cluster and member ids are computed from flags, so a wiped data directory comes back with the ids of the one that voted. The random ids
 * in this table distinguish the two, and decide whose messages are accepted. `admission/` creates bindings, and `disk-write.ts` saves them.
 */
import type { MemberId } from '../../raft/types.ts'

/** The table as it is stored on disk, under the name `roster`, and sent in every handshake. */
export interface BindingTableData {
  /** The cluster incarnation: a random id chosen at bootstrap, or `NO_INCARNATION`. */
  readonly founding: string
  /** Random ids of data directories, by member id. An entry never changes. */
  readonly disks: Readonly<Record<string, string>>
  /**
   * Whether members of an older release, without a binding table, have taken part. Their data name no incarnation, and they learn it in a
   * handshake. Only tables that were read from disk have it set.
   */
  readonly hadOlder: boolean
  /** The cluster was rebuilt from one member's data, by `--force-new-cluster` or by salvaging a damaged data directory. */
  readonly isForced?: true
  /** Members whose disks lost acknowledged entries. Their messages are ignored. */
  readonly rolledBack?: readonly string[]
}

/** The incarnation of a cluster that was bootstrapped by etcd, or by a release without binding tables. */
export const NO_INCARNATION = ''

/** The table has to fit into a request header. Further members are not recorded. */
export const BINDINGS_MAX = 128

/** Why a peer is rejected: its incarnation differs (`founding`), or its data directory or ours is not the one bound to that member id. */
export type BindingMismatch = 'founding' | 'theirDisk' | 'ourDisk'

/** Creates a table that binds only this member's own data directory. */
export function singleMemberBindings(incarnation: string, self: MemberId, directoryId: string): BindingTableData {
  return { founding: incarnation, disks: { [self]: directoryId }, hadOlder: false }
}

/** Whether two members hold data of the same cluster incarnation. */
export function isSameIncarnation(a: Omit<BindingTableData, 'disks'>, b: Omit<BindingTableData, 'disks'>): boolean {
  return (
    a.founding === b.founding ||
    (a.founding === NO_INCARNATION && b.hadOlder) ||
    (b.founding === NO_INCARNATION && a.hadOlder)
  )
}

export class BindingTable {
  readonly #self: MemberId
  readonly #isRemoved: (id: string) => boolean
  #data: BindingTableData
  #saved: BindingTableData

  /** @param data The table as it is on disk. */
  constructor(self: MemberId, data: BindingTableData, isRemoved: (id: string) => boolean) {
    this.#self = self
    this.#isRemoved = isRemoved
    this.#data = data
    this.#saved = data
  }

  get data(): BindingTableData {
    return this.#data
  }

  /** Whether the table has changed since it was last saved. */
  get isUnsaved(): boolean {
    return this.#data !== this.#saved
  }

  /** Returns the table if it needs saving, and marks it as saved. */
  takeUnsaved(): BindingTableData | undefined {
    if (!this.isUnsaved) return undefined
    this.#saved = this.#data
    return this.#data
  }

  findMismatch(from: MemberId, theirs: BindingTableData): BindingMismatch | undefined {
    const ours = this.#data
    if (!isSameIncarnation(ours, theirs)) return 'founding'
    const differs = (id: MemberId): boolean =>
      id in ours.disks && id in theirs.disks && ours.disks[id] !== theirs.disks[id]
    if (differs(from)) return 'theirDisk'
    return differs(this.#self) ? 'ourDisk' : undefined
  }

  /** Merges the table of a peer that passed `findMismatch`. So the bindings of a snapshot's members always arrive before the snapshot. */
  merge(theirs: BindingTableData): void {
    const ours = this.#data
    const incarnation = ours.founding === NO_INCARNATION ? theirs.founding : ours.founding
    const hadOlder = incarnation !== NO_INCARNATION && (ours.hadOlder || theirs.hadOlder)
    if (incarnation !== ours.founding || hadOlder !== ours.hadOlder)
      this.#data = { ...ours, founding: incarnation, hadOlder }
    for (const [id, directoryId] of Object.entries(theirs.disks)) this.bind(id, directoryId)
    for (const id of theirs.rolledBack ?? []) this.markRolledBack(id)
  }

  isRolledBack(id: string): boolean {
    return this.#data.rolledBack?.includes(id) === true
  }

  /** Marks a member as having lost acknowledged entries, until it is removed. */
  markRolledBack(id: string): void {
    if (this.isRolledBack(id) || this.#isRemoved(id)) return
    const kept = this.#data.rolledBack?.filter((other) => !this.#isRemoved(other)) ?? []
    if (kept.length < BINDINGS_MAX) this.#data = { ...this.#data, rolledBack: [...kept, id] }
  }

  /** Binds a member id to a data directory, unless it is already bound. The first binding is permanent. */
  bind(id: string, directoryId: string): void {
    const { disks } = this.#data
    if (id in disks || this.#isRemoved(id)) return
    const kept = Object.entries(disks).filter(([other]) => other === this.#self || !this.#isRemoved(other))
    if (kept.length < BINDINGS_MAX)
      this.#data = { ...this.#data, disks: Object.fromEntries([...kept, [id, directoryId]]) }
  }
}
