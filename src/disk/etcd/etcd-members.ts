/**
 * The members of an etcd cluster, change by change.
 *
 * Owns: which changes etcd refuses, what the others write into its store, and who votes. etcd logs a change first and checks it when it
 * is applied, so its log also holds those that it answered with an error.
 *
 * etcd keeps two lists, and so does this. Changes are checked against the store, and raft's list says who votes. They can disagree: a
 * change of a learner's URLs drops `isLearner` from the store, and gives it no vote.
 */
import type { EtcdStore } from './etcd-store.ts'
import { type EtcdMemberChange, plainPut, type RaftAttributes } from './requests.ts'

/** Fixed in etcd 3.4 and 3.5, the versions that have both learners and API 2. */
const LEARNERS_MAX = 1

export class EtcdMembers {
  readonly voters: Set<string>
  readonly learners: Set<string>
  readonly #store: EtcdStore

  /** @param voters With `learners`: raft's list in the snapshot that `store` was loaded from. */
  constructor(store: EtcdStore, voters: readonly string[] = [], learners: readonly string[] = []) {
    this.#store = store
    this.voters = new Set(voters)
    this.learners = new Set(learners)
  }

  change(change: EtcdMemberChange): void {
    if (!this.#isAccepted(change)) return
    const { kind, id, attributes } = change
    const path = `/0/members/${id}`
    const note = (value: RaftAttributes, prevExist: boolean): void =>
      this.#store.carryOut({ ...plainPut(`${path}/raftAttributes`, JSON.stringify(value)), prevExist })
    switch (kind) {
      case 'add':
        note(attributes, false)
        ;(attributes.isLearner ? this.learners : this.voters).add(id)
        return
      case 'update':
        note(attributes, true)
        return
      case 'promote':
        note({ peerURLs: this.#stored().get(id)?.peerURLs ?? [], isLearner: false }, true)
        this.learners.delete(id)
        this.voters.add(id)
        return
      case 'remove':
        this.#store.carryOut({ ...plainPut(path, ''), method: 'DELETE', dir: true, recursive: true })
        this.#store.carryOut({ ...plainPut(`/0/removed_members/${id}`, ''), prevExist: false })
        this.learners.delete(id)
        this.voters.delete(id)
    }
  }

  #isAccepted({ kind, id, attributes }: EtcdMemberChange): boolean {
    if (this.#store.books.find(`/0/removed_members/${id}`) !== undefined) return false
    const stored = this.#stored()
    const member = stored.get(id)
    stored.delete(id)
    const others = [...stored.values()]
    const isUrlTaken = others.some(({ peerURLs }) => peerURLs?.some((url) => attributes.peerURLs?.includes(url)))
    switch (kind) {
      case 'add': {
        const hasRoom = !attributes.isLearner || others.filter(({ isLearner }) => isLearner).length < LEARNERS_MAX
        return member === undefined && !isUrlTaken && hasRoom
      }
      case 'update':
        return member !== undefined && !isUrlTaken
      case 'promote':
        return member?.isLearner === true
      case 'remove':
        return member !== undefined
    }
  }

  #stored(): Map<string, RaftAttributes> {
    const { books } = this.#store
    const stored = new Map<string, RaftAttributes>()
    for (const { key } of books.find('/0/members')?.children?.values() ?? []) {
      const value = books.find(`${key}/raftAttributes`)?.value ?? '{}'
      stored.set(key.slice(key.lastIndexOf('/') + 1), JSON.parse(value) as RaftAttributes)
    }
    return stored
  }
}
