/** Tests what a member logs while it waits to be admitted. */
import { expect, test } from 'vitest'
import { joiningMemberOf } from '../../../src/replica/admission/enroll.ts'
import { runJoinLoop } from '../../../src/replica/admission/join-loop.ts'

test('a waiting member says why after three seconds, also if each probe is slow', async () => {
  const initialCluster = ['a', 'b', 'c'].map((name) => ({ name, peerUrls: [`http://${name}`] }))
  const flags = { ...initialCluster[0], initialCluster, initialClusterState: 'new', token: 't', mayRejoin: true }
  let nowMs = 0
  const ports = {
    probe: async () => {
      nowMs += 1000
      return [{ url: 'http://c', silence: 'c is silent' }]
    },
    publishStatus: async () => {},
    sleep: async (ms) => {
      nowMs += ms
    },
    monotonicMs: () => nowMs,
    randomId: () => 'id',
    // The loop has no other end.
    log: { warn: (_, message) => expect.unreachable(`at ${nowMs} ms: ${message}`) },
  }
  const loop = runJoinLoop(joiningMemberOf(flags, { contents: 'nothing' }), { disk: 'd' }, async () => {}, ports)
  await expect(loop).rejects.toThrow(/at 3500 ms: this member has no data.*c is silent/)
})
