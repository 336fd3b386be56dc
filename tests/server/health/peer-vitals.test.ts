/** Which of the leader's messages a follower takes. */
import { expect, test } from 'vitest'
import { PeerVitals } from '../../../src/server/health/peer-vitals.ts'

const ENTRIES = { kind: 'append', entries: [{ index: 11 }] }
const HEARTBEAT = { kind: 'append', entries: [] }
const VOTE = { kind: 'vote' }

test.for([
  { isShort: true, appliedIndex: 9, taken: [HEARTBEAT, VOTE] },
  { isShort: true, appliedIndex: 10, taken: [ENTRIES, HEARTBEAT, VOTE] },
  { isShort: false, appliedIndex: 9, taken: [ENTRIES, HEARTBEAT, VOTE] },
])('entries are dropped only if the disk is short and committed ones wait to be applied (%#)', (row) => {
  const vitals = new PeerVitals({
    replica: { commitIndex: 10, store: { appliedIndex: row.appliedIndex } },
    space: { stage: 'full', isShort: row.isShort },
    memory: { stage: 'ample' },
  })
  expect(vitals.admit([ENTRIES, HEARTBEAT, VOTE])).toEqual(row.taken)
})
