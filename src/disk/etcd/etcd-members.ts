/**
 * Replays the membership changes of an etcd cluster.
 *
 * etcd logs a change first and validates it when it is applied, so its log also contains rejected changes. This class repeats etcd's
 * checks, writes accepted changes to the store, and tracks the voters.
 *
 * Like etcd, it keeps two member lists. Changes are validated against the store, while Raft's list determines who votes. The two can
 * disagree: updating a learner's URLs drops `isLearner` from the store, but gives it no vote.
 */
import type { EtcdStore } from './etcd-store.ts'
import { type EtcdMemberChange, plainPut, type RaftAttributes } from './requests.ts'

/** Hard-coded in etcd 3.4 and 3.5, the versions that have both learners and the v2 API. */
const LEARNERS_MAX = 1

export class EtcdMembers {
  readonly voters: Set<string>
  readonly learners: Set<string>
  readonly #store: EtcdStore

  /** @param voters Together with `learners`, Raft's membership in the snapshot that `store` was loaded from. */
  constructor(store: EtcdStore, voters: readonly string[] = [], learners: readonly string[] = []) {
    this.#store = store
    this.voters = new Set(voters)
    this.learners = new Set(learners)
  }

  change(change: EtcdMemberChange): void {
    if (!this.#isAccepted(change)) return
    const { kind, id, attributes } = change
    const path = `/0/members/${id}`
    const putAttributes = (value: RaftAttributes, prevExist: boolean): void =>
      this.#store.execute({ ...plainPut(`${path}/raftAttributes`, JSON.stringify(value)), prevExist })
    switch (kind) {
      case 'add':
        putAttributes(attributes, false)
        ;(attributes.isLearner ? this.learners : this.voters).add(id)
        return
      case 'update':
        putAttributes(attributes, true)
        return
      case 'promote':
        putAttributes({ peerURLs: this.#storedMembers().get(id)?.peerURLs ?? [], isLearner: false }, true)
        this.learners.delete(id)
        this.voters.add(id)
        return
      case 'remove':
        this.#store.execute({ ...plainPut(path, ''), method: 'DELETE', dir: true, recursive: true })
        this.#store.execute({ ...plainPut(`/0/removed_members/${id}`, ''), prevExist: false })
        this.learners.delete(id)
        this.voters.delete(id)
    }
  }

  #isAccepted({ kind, id, attributes }: EtcdMemberChange): boolean {
    if (this.#store.internal.find(`/0/removed_members/${id}`) !== undefined) return false
    const stored = this.#storedMembers()
    const member = stored.get(id)
    stored.delete(id)
    const otherMembers = [...stored.values()]
    const isUrlTaken = otherMembers.some(({ peerURLs }) => peerURLs?.some((url) => attributes.peerURLs?.includes(url)))
    switch (kind) {
      case 'add': {
        const isWithinLearnerLimit =
          !attributes.isLearner || otherMembers.filter(({ isLearner }) => isLearner).length < LEARNERS_MAX
        return member === undefined && !isUrlTaken && isWithinLearnerLimit
      }
      case 'update':
        return member !== undefined && !isUrlTaken
      case 'promote':
        return member?.isLearner === true
      case 'remove':
        return member !== undefined
    }
  }

  #storedMembers(): Map<string, RaftAttributes> {
    const { internal } = this.#store
    const stored = new Map<string, RaftAttributes>()
    for (const { key } of internal.find('/0/members')?.children?.values() ?? []) {
      const value = internal.find(`${key}/raftAttributes`)?.value ?? '{}'
      stored.set(key.slice(key.lastIndexOf('/') + 1), JSON.parse(value) as RaftAttributes)
    }
    return stored
  }
}
