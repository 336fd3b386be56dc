/** Tests that incompatible members reject each other's handshake with an error that names the mismatch. */

import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  checkHandshakeRequest,
  checkHandshakeResponse,
  handshakeRequestHeaders,
  handshakeResponseHeaders,
  parseRejection,
  rejectionBody,
} from '../../src/peer/handshake.ts'
import type { PeerIdentity } from '../../src/peer/options.ts'
import { memberId } from '../../src/raft/types.ts'
import { identityOf } from '../support/peer-members.ts'
import { cases } from '../support/search.ts'

const a = memberId('a')
const b = memberId('b')
const alice = identityOf('a')
const bob: PeerIdentity = { ...alice, memberId: b }
const everybody = { isMember: () => true, isRemoved: () => false }
const fromAlice = handshakeRequestHeaders(alice, b)

describe('handshake request', () => {
  test('is accepted between members of the same cluster with the same settings', () => {
    expect(checkHandshakeRequest(fromAlice, bob, everybody)).toEqual({ from: a, protocol: 4 })
  })

  test.each([
    ['another cluster', { 'muster-cluster-id': 'c2' }, 409, 'MUSTER_PEER_CLUSTER', ['cluster id', 'c1', 'c2']],
    ['addressed to another member', { 'muster-to': 'd' }, 409, 'MUSTER_PEER_WRONG_MEMBER', ['member id', 'b', 'd']],
    [
      "sent with the receiver's own member id",
      { 'muster-from': 'b' },
      409,
      'MUSTER_PEER_WRONG_MEMBER',
      ['own member id', 'b'],
    ],
    ['an invalid sender id', { 'muster-from': 'B!' }, 400, 'MUSTER_PEER_BAD_HANDSHAKE', ['muster-from', 'B!']],
    [
      'a different heartbeat interval',
      { 'muster-heartbeat-ms': '200' },
      409,
      'MUSTER_PEER_SETTINGS',
      ['heartbeat-interval', '100 ms', '200 ms'],
    ],
    [
      'a different election timeout',
      { 'muster-election-ms': '5000' },
      409,
      'MUSTER_PEER_SETTINGS',
      ['election-timeout', '1000 ms', '5000 ms'],
    ],
    [
      'a newer protocol version',
      { 'muster-protocol': '5-6' },
      409,
      'MUSTER_PEER_PROTOCOL',
      ['protocol version', '3-4', '5-6'],
    ],
    [
      'a malformed protocol range',
      { 'muster-protocol': 'x' },
      400,
      'MUSTER_PEER_BAD_HANDSHAKE',
      ['muster-protocol', 'x'],
    ],
    ['a reversed protocol range', { 'muster-protocol': '3-1' }, 400, 'MUSTER_PEER_BAD_HANDSHAKE', ['muster-protocol']],
    ['protocol version 0', { 'muster-protocol': '0-1' }, 400, 'MUSTER_PEER_BAD_HANDSHAKE', ['muster-protocol']],
  ])('is rejected with an error that names the problem: %s', (_what, change, status, code, named) => {
    const refusal = checkHandshakeRequest({ ...fromAlice, ...change }, bob, everybody)
    expect(refusal).toMatchObject({ status, code })
    for (const part of named) expect(refusal).toHaveProperty('message', expect.stringContaining(part))
  })

  test.each(Object.keys(fromAlice))('is rejected without the %s header, and the error names that header', (header) => {
    const { [header]: _left, ...rest } = fromAlice
    expect(checkHandshakeRequest(rest, bob, everybody)).toEqual({
      status: 400,
      code: 'MUSTER_PEER_BAD_HANDSHAKE',
      message: `header "${header}" is missing`,
    })
  })

  test('returns 403 for an unknown member and 410 for a removed member', () => {
    const unknown = { isMember: () => false, isRemoved: () => false }
    const removed = { isMember: () => false, isRemoved: () => true }
    expect(checkHandshakeRequest(fromAlice, bob, unknown)).toMatchObject({ status: 403, code: 'MUSTER_PEER_UNKNOWN' })
    expect(checkHandshakeRequest(fromAlice, bob, removed)).toMatchObject({ status: 410, code: 'MUSTER_PEER_REMOVED' })
  })

  test('reports a cluster mismatch, not a removal, to a member of another cluster', () => {
    const removed = { isMember: () => false, isRemoved: () => true }
    expect(checkHandshakeRequest({ ...fromAlice, 'muster-cluster-id': 'c2' }, bob, removed)).toMatchObject({
      code: 'MUSTER_PEER_CLUSTER',
    })
  })

  test('negotiates the highest protocol version that both members support', () => {
    expect(checkHandshakeRequest({ ...fromAlice, 'muster-protocol': '1-9' }, bob, everybody)).toMatchObject({
      protocol: 4,
    })
  })

  test('is accepted from a 1.3.0 member until the cluster uses feature level 4 (fences)', () => {
    const released = { ...fromAlice, 'muster-protocol': '1-3' }
    const at = (inUse: number) =>
      checkHandshakeRequest(released, { ...bob, featureLevels: { inUse, agreed: 4, supported: 4 } }, everybody)
    expect([at(1), at(3)]).toMatchObject([{ protocol: 3 }, { protocol: 3 }])
    expect(at(4)).toMatchObject({ status: 409, code: 'MUSTER_PEER_PROTOCOL' })
  })

  test.each(['1-1', '2-2'])(
    'is rejected with upgrade instructions if the peer only supports protocol versions %s',
    (range) => {
      expect(checkHandshakeRequest({ ...fromAlice, 'muster-protocol': range }, bob, everybody)).toMatchObject({
        code: 'MUSTER_PEER_PROTOCOL',
        message: expect.stringMatching(/Upgrade it to 1.3.0 first, or stop all members/),
      })
    },
  )

  test('returns a 4xx status and a short message when it rejects random headers', async () => {
    const header = fc.oneof(fc.constantFrom('', '3-4', 'c1', 'a', 'b', '100', '1000'), fc.string())
    await fc.assert(
      fc.property(fc.dictionary(fc.constantFrom(...Object.keys(fromAlice)), header), (headers) => {
        const answer = checkHandshakeRequest(headers, bob, everybody)
        if ('from' in answer) return
        expect(answer.status).toBeGreaterThanOrEqual(400)
        expect(answer.status).toBeLessThan(500)
        expect(answer.message.length).toBeLessThan(400)
      }),
      { numRuns: cases(500) },
    )
  })
})

describe('handshake response', () => {
  const consent = handshakeResponseHeaders(bob, { from: a, protocol: 4, unknownPeerUrls: undefined })

  test('is accepted from the member that was dialled', () => {
    expect(checkHandshakeResponse(consent, alice, b)).toBeUndefined()
  })

  test.each([
    ['another member', { 'muster-from': 'd' }, 'MUSTER_PEER_WRONG_MEMBER'],
    ['another cluster', { 'muster-cluster-id': 'c2' }, 'MUSTER_PEER_CLUSTER'],
    ['an unsupported protocol version', { 'muster-protocol': '7-7' }, 'MUSTER_PEER_BAD_HANDSHAKE'],
  ])('is rejected if it names %s', (_what, change, code) => {
    expect(checkHandshakeResponse({ ...consent, ...change }, alice, b)).toMatchObject({ code })
  })

  test('is rejected if the server upgrades the connection without the muster headers', () => {
    expect(checkHandshakeResponse({ upgrade: 'muster-raft' }, alice, b)).toMatchObject({
      code: 'MUSTER_PEER_BAD_HANDSHAKE',
    })
  })
})

describe('handshake rejection', () => {
  test('keeps its code and message through serialization', () => {
    const refusal = checkHandshakeRequest({ ...fromAlice, 'muster-cluster-id': 'c2' }, bob, everybody)
    expect('status' in refusal && parseRejection(409, rejectionBody(refusal))).toEqual(refusal)
  })

  test.each(['', '<html>', '{}', '{"code":"NO_SUCH_CODE","message":"x"}', '{"code":1}', 'null', '[]'])(
    'treats the body %j from a non-muster server as MUSTER_PEER_UNREACHABLE',
    (body) => {
      expect(parseRejection(502, body)).toEqual({
        status: 502,
        code: 'MUSTER_PEER_UNREACHABLE',
        message: 'answered with status 502, which is not a muster handshake',
      })
    },
  )
})
