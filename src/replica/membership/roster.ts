/**
 * Which founding a member's data belong to, and which disk stands behind each member id.
 *
 * Ids of clusters and members are computed from flags, so an emptied disk comes back with the ids of the one that voted. Owns: the
 * random identities that tell them apart, and whose messages count. Leaves to others: how a disk gets its id (`admission/`), saving
 * them (`turn.ts`).
 */
import type { MemberId } from '../../raft/types.ts'

/** What a member knows of these identities. It keeps this on its disk, and shows it in every handshake. */
export interface RosterData {
  /** Random, chosen when the cluster was founded; or `UNNAMED`. */
  readonly founding: string
  /** Random ids of data directories, by member id. An entry never changes. */
  readonly disks: Readonly<Record<string, string>>
  /** Only in stored rosters: members without rosters have taken part. Their data do not name the founding, and learn it in a handshake. */
  readonly hadOlder: boolean
  /** The cluster was made of one member's data, by `--force-new-cluster` or a salvage. */
  readonly isForced?: true
  /** Members whose disks have lost what they had acknowledged. Nothing that they say counts any more. */
  readonly rolledBack?: readonly string[]
}

/** The founding of a cluster that etcd, or a release without rosters, has founded. */
export const UNNAMED = ''

/** Entries of a roster. It has to fit into the head of a request; further members are not remembered. */
export const DISKS_MAX = 128

/** Why the messages of a member do not count: it is of another founding, or its disk or ours is not the one known for that id. */
export type Objection = 'founding' | 'theirDisk' | 'ourDisk'

/** The roster of a member that knows no disk but its own. */
export function loneRoster(founding: string, self: MemberId, disk: string): RosterData {
  return { founding, disks: { [self]: disk }, hadOlder: false }
}

/** Whether two members hold data of one founding. */
export function isSameFounding(a: Omit<RosterData, 'disks'>, b: Omit<RosterData, 'disks'>): boolean {
  return a.founding === b.founding || (a.founding === UNNAMED && b.hadOlder) || (b.founding === UNNAMED && a.hadOlder)
}

export class Roster {
  readonly #self: MemberId
  readonly #isRemoved: (id: string) => boolean
  #data: RosterData
  #saved: RosterData

  /** @param data as it is on the disk. */
  constructor(self: MemberId, data: RosterData, isRemoved: (id: string) => boolean) {
    this.#self = self
    this.#isRemoved = isRemoved
    this.#data = data
    this.#saved = data
  }

  get data(): RosterData {
    return this.#data
  }

  /** Whether the disk lacks something. */
  get isUnsaved(): boolean {
    return this.#data !== this.#saved
  }

  /** What is to be written, if anything; it counts as saved from now on. */
  takeUnsaved(): RosterData | undefined {
    if (!this.isUnsaved) return undefined
    this.#saved = this.#data
    return this.#data
  }

  objectionTo(from: MemberId, theirs: RosterData): Objection | undefined {
    const ours = this.#data
    if (!isSameFounding(ours, theirs)) return 'founding'
    const differs = (id: MemberId): boolean =>
      id in ours.disks && id in theirs.disks && ours.disks[id] !== theirs.disks[id]
    if (differs(from)) return 'theirDisk'
    return differs(this.#self) ? 'ourDisk' : undefined
  }

  /** Takes over what a member knows against which there is no objection. So a snapshot never comes without the disks of its members. */
  learn(theirs: RosterData): void {
    const ours = this.#data
    const founding = ours.founding === UNNAMED ? theirs.founding : ours.founding
    const hadOlder = founding !== UNNAMED && (ours.hadOlder || theirs.hadOlder)
    if (founding !== ours.founding || hadOlder !== ours.hadOlder) this.#data = { ...ours, founding, hadOlder }
    for (const [id, disk] of Object.entries(theirs.disks)) this.bind(id, disk)
    for (const id of theirs.rolledBack ?? []) this.noteRolledBack(id)
  }

  isRolledBack(id: string): boolean {
    return this.#data.rolledBack?.includes(id) === true
  }

  /** It lasts until the member is removed. */
  noteRolledBack(id: string): void {
    if (this.isRolledBack(id) || this.#isRemoved(id)) return
    const kept = this.#data.rolledBack?.filter((other) => !this.#isRemoved(other)) ?? []
    if (kept.length < DISKS_MAX) this.#data = { ...this.#data, rolledBack: [...kept, id] }
  }

  /** Notes the disk of a member, unless one is known: the first counts for good. */
  bind(id: string, disk: string): void {
    const { disks } = this.#data
    if (id in disks || this.#isRemoved(id)) return
    const kept = Object.entries(disks).filter(([other]) => other === this.#self || !this.#isRemoved(other))
    if (kept.length < DISKS_MAX) this.#data = { ...this.#data, disks: Object.fromEntries([...kept, [id, disk]]) }
  }
}
