/** Tests the initial state of a new cluster: ids are computed as in etcd, and every member starts with the same state. */
import { createHash } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { memberId } from '../../../src/raft/types.ts'
import { bootstrapState, clusterId, initialMemberId } from '../../../src/replica/start/bootstrap.ts'

const MEMBERS = [
  { name: 'n1', peerUrls: ['http://127.0.0.1:2380'] },
  { name: 'n2', peerUrls: ['http://127.0.0.1:2381', 'http://10.0.0.2:2381'] },
  { name: 'n3', peerUrls: ['http://127.0.0.1:2382'] },
]

/** etcd's ids, by hand: the first eight bytes of a SHA-1. */
function sha1Head(bytes: Buffer): string {
  return createHash('sha1').update(bytes).digest().subarray(0, 8).toString('hex').replace(/^0+/, '')
}

describe('member and cluster ids', () => {
  test('match those of an etcd with default options', () => {
    const id = initialMemberId(['http://localhost:2380'], 'etcd-cluster')
    expect(id).toBe('8e9e05c52164694d')
    expect(clusterId([id])).toBe('cdf818194e3a8c32')
  })

  test('a member id is the hash of the sorted peer URLs and the cluster token', () => {
    const [, second] = MEMBERS
    const wanted = sha1Head(Buffer.from('http://10.0.0.2:2381http://127.0.0.1:2381tok'))
    expect(initialMemberId(second?.peerUrls ?? [], 'tok')).toBe(wanted)
  })

  test('a cluster id is the hash of the sorted member ids, eight bytes each', () => {
    const bytes = Buffer.from('00000000000000ab1000000000000000ffffffffffffffff', 'hex')
    const ids = ['ffffffffffffffff', 'ab', '1000000000000000'].map(memberId)
    expect(clusterId(ids)).toBe(sha1Head(bytes))
  })
})

describe('a new cluster', () => {
  test('has the same initial state on every member, regardless of the order of the member list', () => {
    const [a, b] = [bootstrapState(MEMBERS, 'n1', 'tok', {}), bootstrapState([...MEMBERS].reverse(), 'n3', 'tok', {})]
    expect(a.raft.identity.clusterId).toBe(b.raft.identity.clusterId)
    expect(a.raft.identity.memberId).not.toBe(b.raft.identity.memberId)
    expect(a.raft.membership).toEqual(b.raft.membership)
    expect(a.raft.membership.voters).toContain(a.raft.identity.memberId)
    expect(a.store.digest()).toBe(b.store.digest())
    expect(a.store.members.list().map((member) => member.peerURLs)).toContainEqual(MEMBERS[1]?.peerUrls)
  })

  test('includes its member list in the initial checkpoint', () => {
    expect([...bootstrapState(MEMBERS, 'n1', 'tok', {}).store.captureCheckpoint(true).changes].length).toBeGreaterThan(
      MEMBERS.length,
    )
  })

  test('cannot be bootstrapped under a name that is not in the member list', () => {
    expect(() => bootstrapState(MEMBERS, 'n4', 'tok', {})).toThrow(/cannot bootstrap as "n4"/)
  })
})
