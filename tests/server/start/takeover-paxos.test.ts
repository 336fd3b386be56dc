/** Tests that the members of an etcd cluster agree on one member to bootstrap from, despite lost messages, delays and crashes. */

import { expect, test } from 'vitest'
import type {
  TakeoverAcceptorState,
  TakeoverChoice,
  TakeoverRequest,
  TakeoverStatus,
} from '../../../src/peer/etcd-takeover.ts'
import { type MemberId, memberId } from '../../../src/raft/types.ts'
import { promiseOrAccept } from '../../../src/replica/admission/paxos.ts'
import { mostUpToDate, runPaxosRound } from '../../../src/server/start/takeover-paxos.ts'

const ATTEMPTS = 40

/** Members that hold what they promised, and a network that drops and delays. */
class Cluster {
  readonly standings: Map<MemberId, TakeoverStatus>
  readonly #random: () => number

  constructor(ends: readonly (readonly [term: number, index: number])[], random: () => number) {
    this.#random = random
    const voters = ends.map((_, at) => memberId((at + 1).toString(16)))
    const standing = ([term, index]: readonly [number, number], at: number): [MemberId, TakeoverStatus] => {
      const id = voters[at] as MemberId
      return [id, { clusterId: 'c', memberId: id, voters, term, index, commitIndex: 0, pledge: {} }]
    }
    this.standings = new Map(ends.map(standing))
  }

  /** An attempt of `id`, as far as it gets: when it is killed in between, only promises are left of it. */
  async attempt(id: MemberId, lossRate: number): Promise<TakeoverChoice | undefined> {
    const own = this.standings.get(id) as TakeoverStatus
    const seen = [...this.standings.values()].filter(() => this.#random() > lossRate)
    const asksLeft = this.#random() < 0.3 ? this.#random() * 10 : Number.POSITIVE_INFINITY
    let asked = 0
    return runPaxosRound(own, seen, async (to, request) => {
      asked += 1
      await this.#delay()
      if (asked > asksLeft || (to !== id && this.#random() < lossRate)) return undefined
      const answer = this.#tell(to, request)
      await this.#delay()
      return to !== id && this.#random() < lossRate ? undefined : answer
    })
  }

  #tell(to: MemberId, request: TakeoverRequest): TakeoverStatus {
    const standing = this.standings.get(to) as TakeoverStatus
    const pledge: TakeoverAcceptorState = promiseOrAccept(standing.pledge, request.ballot, request.choice)
    this.standings.set(to, { ...standing, pledge })
    return { ...standing, pledge }
  }

  async #delay(): Promise<void> {
    for (let left = Math.floor(this.#random() * 12); left > 0; left -= 1) await undefined
  }
}

/** Mulberry32. */
function randomFrom(seed: number): () => number {
  let state = seed
  return () => {
    state = (state + 0x6d2b79f5) | 0
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
}

test("members choose at most one bootstrap member, whose log is at least as current as a majority's", async () => {
  let agreed = 0
  for (let seed = 1; seed <= 500; seed += 1) {
    const random = randomFrom(seed)
    const size = 2 + Math.floor(random() * 4)
    const ends = Array.from({ length: size }, () => [1 + Math.floor(random() * 3), Math.floor(random() * 4)] as const)
    const cluster = new Cluster(ends, random)
    const ids = [...cluster.standings.keys()]
    const choices: (TakeoverChoice | undefined)[] = []
    // Some at once, then some more.
    for (let at = 0; at < ATTEMPTS; at += size) {
      choices.push(...(await Promise.all(ids.map((id) => (random() < 0.6 ? cluster.attempt(id, 0.2) : undefined)))))
    }
    const founders = new Set(choices.flatMap((choice) => choice?.founder ?? []))
    expect(founders.size, `seed ${seed}`).toBeLessThanOrEqual(1)
    const [founder] = founders
    if (founder === undefined) continue
    agreed += 1
    const chosen = cluster.standings.get(founder) as TakeoverStatus
    const notAhead = [...cluster.standings.values()].filter(
      ({ term, index }) => term < chosen.term || (term === chosen.term && index <= chosen.index),
    )
    expect(notAhead.length, `seed ${seed}`).toBeGreaterThan(size / 2)
  }
  expect(agreed).toBeGreaterThan(400)
})

test('rejects an earlier choice whose log lacks writes that etcd has acknowledged since', async () => {
  const cluster = new Cluster(
    [
      [1, 5],
      [1, 5],
      [1, 4],
    ],
    () => 0.5,
  )
  const [one, two] = [...cluster.standings.keys()] as [MemberId, MemberId]
  expect(await cluster.attempt(one, 0)).toEqual({
    founder: mostUpToDate([...cluster.standings.values()]).memberId,
    index: 5,
  })
  // As if the etcds had gone on, and what this member had promised had been deleted.
  const later = cluster.standings.get(two) as TakeoverStatus
  cluster.standings.set(two, { ...later, index: 9, commitIndex: 8, pledge: {} })
  await expect(cluster.attempt(two, 0)).rejects.toThrow(/lacks what was acknowledged since/)
})
