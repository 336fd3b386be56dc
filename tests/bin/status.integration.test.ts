/** Tests `muster status` against three members: a real healthy cluster, and fake members for each condition that raises an alarm. */

import { describe, expect, test } from 'vitest'
import { NODE } from '../support/child.ts'
import { startCluster } from '../support/cluster.ts'
import { MUSTER } from '../support/commands.ts'
import { startOdd } from '../support/odd-server.ts'
import { startChild } from '../support/scratch.ts'
import { deadPort } from '../support/tcp-proxy.ts'

interface Told {
  readonly version: string
  readonly clusterId: string
  readonly leader: string | null
  readonly learners: readonly string[]
  readonly raftIndex: number
  readonly alarms?: readonly object[]
}

async function status(
  endpoints: readonly string[],
  ...more: readonly string[]
): Promise<{ readonly code: number | null; readonly stdout: string }> {
  const words = [MUSTER, '--endpoints', endpoints.join(), ...more, 'status']
  const child = startChild(NODE, words)
  const { code } = await child.exited
  expect(child.stderr).toBe('')
  return { code, stdout: child.stdout }
}

test('prints roles, lag and sizes and exits with 0 for a healthy three-member cluster', async () => {
  const cluster = await startCluster({ members: 3 })
  const leader = await cluster.leader()
  const { code, stdout } = await status(cluster.urls)
  expect(code).toBe(0)
  expect(stdout).toMatch(
    new RegExp(`^cluster [0-9a-f]+, leader ${leader.name}, term \\d+, index [\\d,]+, healthy$`, 'm'),
  )
  for (const { name } of cluster.members) {
    const role = name === leader.name ? 'leader' : 'follower'
    expect(stdout).toMatch(new RegExp(`^${name} +[0-9a-f]+ +${role} +\\d+ +\\d+ +\\d+ +\\d+M +\\d+M$`, 'm'))
  }
  expect(stdout).not.toContain('!')
})

describe('a three-member cluster in which one member differs', () => {
  const WELL: Told = { version: '1.3.0', clusterId: 'c1', leader: 'a1', learners: [], raftIndex: 100_000 }

  /** Three servers that tell what a member would; the third one tells something else. */
  async function crowd(other: Partial<Told>, published?: string): Promise<readonly string[]> {
    const urls: string[] = []
    for (const [at, id] of ['a1', 'b1', 'c1'].entries()) {
      const told = at === 2 ? { ...WELL, ...other } : { ...WELL, learners: other.learners ?? [] }
      const own = { member: { id, name: `m${at}` }, role: id === 'a1' ? 'leader' : 'follower', term: 3, storeIndex: 7 }
      const odd = await startOdd((request, response) => {
        if (request.url === '/v2/members') {
          const members = ['a1', 'b1', 'c1'].map((each, n) => {
            return { id: each, name: `m${n}`, peerURLs: [], clientURLs: [published ?? urls[n]] }
          })
          response.end(JSON.stringify({ members }))
        } else if (request.url === '/muster/v1/status') response.end(JSON.stringify({ ...told, ...own }))
        else if (request.url === '/health') response.end('{"health":"true"}')
        else response.writeHead(404).end()
      })
      urls.push(odd.url)
    }
    return urls
  }

  test.each<readonly [string, Partial<Told>, RegExp]>([
    ['is behind', { raftIndex: 94_000 }, /^! member m2 is 6000 entries behind$/m],
    ['follows another leader', { leader: 'b1' }, /^! members follow different leaders, or none$/m],
    ['has no leader', { leader: null }, /^! members follow different leaders, or none$/m],
    [
      'raises an alarm',
      { alarms: [{ code: 'MUSTER_DATA_DIFFERS', text: 'm0 holds other data' }] },
      /^! member m2 raises an alarm: m0 holds other data$/m,
    ],
    ['runs another version', { version: '2.0.0' }, /^! members run different versions$/m],
    ['belongs to another cluster', { clusterId: 'c2' }, /^! http.* and http.* are different\s+clusters/m],
  ])('prints an alarm and exits with 5 when the member %s', async (_, other, alarm) => {
    const { code, stdout } = await status(await crowd(other))
    expect(code).toBe(5)
    expect(stdout).toContain('UNHEALTHY')
    expect(stdout.match(/^!/gm)).toHaveLength(1)
    expect(stdout).toMatch(alarm)
  })

  test('shows a non-voting member as a learner and raises no alarm', async () => {
    const { code, stdout } = await status(await crowd({ learners: ['c1'] }))
    expect(code).toBe(0)
    expect(stdout).toMatch(/^m2 +c1 +learner /m)
    expect(stdout).toMatch(/^m1 +b1 +follower /m)
  })

  test('falls back to the given endpoints when the advertised client URLs are unreachable', async () => {
    const dead = `http://127.0.0.1:${await deadPort()}`
    const urls = await crowd({}, dead)
    const all = await status(urls)
    expect([all.code, all.stdout.match(/^m\d .* (leader|follower) /gm)?.length]).toEqual([0, 3])
    const two = await status(urls.slice(0, 2))
    expect(two.code).toBe(5)
    expect(two.stdout).toMatch(/^! member m2 cannot be asked, /m)
    expect(two.stdout).toMatch(/^Check the network, .* m2\..*^Not checked: services/ms)
    expect(two.stdout).not.toContain('leader:')
    const alone = await status(urls.slice(1, 2), '--no-sync')
    expect([alone.code, alone.stdout.match(/ not asked /g)?.length]).toEqual([0, 2])
  })
})

test('reports the leader as unknown when no member is reachable', async () => {
  const members = [{ id: 'a1', name: 'm0', peerURLs: [], clientURLs: [`http://127.0.0.1:${await deadPort()}`] }]
  const odd = await startOdd((request, response) => {
    if (request.url === '/v2/members') response.end(JSON.stringify({ members }))
    else response.writeHead(404).end()
  })
  const { code, stdout } = await status([odd.url])
  expect(code).toBe(5)
  expect(stdout).toContain('! no member could be asked, so it is not known whether there is a leader')
  expect(stdout).not.toContain('writes fail')
})
