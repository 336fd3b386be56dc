/** Tests the information that a member takes from the handshake of another member. */
import { expect, test } from 'vitest'
import { checkHandshakeRequest, handshakeRequestHeaders } from '../../../src/peer/handshake.ts'
import { Handshakes } from '../../../src/server/cluster/handshakes.ts'
import { buildConfig } from '../../../src/server/config/build.ts'
import { makeReplica } from '../../replica/builders.ts'

test("a member that missed a peer URL change learns the new URL from the peer's handshake", () => {
  const { replica } = makeReplica(['a', 'b'])
  const [[other, listed]] = replica.members.remotes()
  const { identity, onHandshake } = new Handshakes(
    { clusterId: 'c1', memberId: replica.id },
    buildConfig(new Map()),
    () => replica,
  )
  // The other's list has the update already, so it does not say that it has moved.
  const headers = handshakeRequestHeaders(
    { ...identity, memberId: other, peerUrls: ['http://new:2380'], newPeerUrls: [] },
    replica.id,
  )
  const verdict = checkHandshakeRequest(headers, identity, {
    isMember: () => true,
    isRemoved: () => false,
    onHandshake,
  })
  expect(verdict).toMatchObject({ from: other })
  expect(replica.members.remotes().get(other)).toEqual([...listed, 'http://new:2380'])
})
