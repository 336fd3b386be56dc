/**
 * Tests that no message crashes a healthy member, even if the sender has lost data or is faulty.
 *
 * The generated messages satisfy only the checks of `peer/codec.ts`: their fields are consistent with each other, but otherwise arbitrary.
 * The environment variables `TEST_SEED` and `RAFT_RUNS` select different runs.
 */

import * as fc from 'fast-check'
import { test } from 'vitest'
import type { Message } from '../../src/raft/message.ts'
import type { Raft } from '../../src/raft/raft.ts'
import type { Index, Term } from '../../src/raft/types.ts'
import { memberId } from '../../src/raft/types.ts'
import { cases, SEED } from '../support/search.ts'
import { append, appendReply, CONFIG, heartbeat, make, makeEntry, makeProposal, makeRaft } from './builders.ts'

const seed = SEED
const numRuns = Number(process.env['RAFT_RUNS'] ?? cases(3000))

const from = fc.constantFrom('2', '3', '4')
/** Near the terms and indexes of the members below, so that most messages meet something. */
const term: fc.Arbitrary<Term> = fc.nat(5)
const index: fc.Arbitrary<Index> = fc.nat(12)
const ids = fc.array(fc.constantFrom('1', '2', '3').map(memberId), { maxLength: 3 })

const appends = fc
  .record({ from, term, index, prev: term, steps: fc.array(fc.nat(2), { maxLength: 6 }), commitIndex: index })
  .map((drawn) => {
    const prevTerm = drawn.index === 0 ? 0 : Math.min(drawn.prev, drawn.term)
    let last = Math.max(prevTerm, 1)
    const entries = drawn.steps.map((step, i) => {
      last = Math.min(last + step, Math.max(drawn.term, 1))
      return makeEntry(drawn.index + 1 + i, last, { stampMs: i })
    })
    return append(drawn.index, prevTerm, drawn.term === 0 ? [] : entries, drawn.commitIndex, drawn)
  })

const snapshots = fc.record({ from, term, index, snapshotTerm: term, voters: ids }).map(({ voters, ...drawn }) => {
  const snapshot = { index: drawn.index, term: Math.min(drawn.snapshotTerm, drawn.term), stampMs: 5 }
  return make('installSnapshot', { ...drawn, snapshot: { ...snapshot, membership: { voters, learners: [] } } })
})

const messages: fc.Arbitrary<Message> = fc.oneof(
  { weight: 6, arbitrary: appends },
  { weight: 2, arbitrary: snapshots },
  fc.record({ from, term, commitIndex: index }).map((drawn) => heartbeat(drawn.commitIndex, drawn)),
  fc
    .record({ from, term, rejected: fc.boolean(), matchIndex: index, hintIndex: index, hintTerm: term })
    .map(({ hintIndex, hintTerm, ...drawn }) =>
      appendReply(drawn.from, drawn.matchIndex, drawn.rejected ? { ...drawn, hintIndex, hintTerm } : drawn),
    ),
  fc.record({ from, term, readRound: index }).map((drawn) => make('heartbeatReply', drawn)),
  fc.record({ from, term, lastIndex: index, lastTerm: term }).map((drawn) => make('preVote', drawn)),
  fc
    .record({ from, term, lastIndex: index, lastTerm: term, transfer: fc.boolean() })
    .map((drawn) => make('vote', drawn)),
  fc.record({ from, term, granted: fc.boolean() }).map((drawn) => make('preVoteReply', drawn)),
  fc.record({ from, term, granted: fc.boolean() }).map((drawn) => make('voteReply', drawn)),
  fc.record({ from, term }).map((drawn) => make('timeoutNow', drawn)),
  fc.record({ from, term, round: index }).map((drawn) => make('readIndex', drawn)),
  fc.record({ from, term, round: index, index }).map((drawn) => make('readIndexReply', drawn)),
  fc.record({ from, term }).map((drawn) => make('propose', { ...drawn, proposals: [makeProposal()] })),
)

type Act = Message | 'turn' | 'tick' | 'wait long'

const acts: fc.Arbitrary<Act> = fc.oneof(
  { weight: 3, arbitrary: messages },
  { weight: 2, arbitrary: fc.constantFrom<Act>('turn', 'tick', 'wait long') },
)

function run(raft: Raft, act: Act): void {
  if (act === 'turn') {
    if (raft.ready() !== undefined) raft.markWritten()
  } else if (act === 'tick') raft.tick()
  else if (act === 'wait long') {
    raft.advanceTimers(2 * CONFIG.electionTicks)
    raft.tick()
  } else raft.step(act)
}

test('no message that can be decoded trips an assertion', async () => {
  await fc.assert(
    fc.property(fc.boolean(), fc.array(acts, { maxLength: 40, size: 'max' }), (compacted, steps) => {
      const raft = compacted
        ? makeRaft({ snapshot: { index: 3, term: 1 }, log: [1, 2, 2, 3], commitIndex: 6, voters: '123' })
        : makeRaft({ log: [1, 1, 2, 2, 3], commitIndex: 4, voters: '123' })
      for (const act of steps) run(raft, act)
      raft.applyMembership({ kind: 'addLearner', id: memberId('9') })
    }),
    { seed, numRuns },
  )
})
