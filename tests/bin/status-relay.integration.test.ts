/** `muster status` with members that it cannot reach, and with members that run but do not serve yet. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { NODE } from '../support/child.ts'
import { MUSTER } from '../support/commands.ts'
import { eventually } from '../support/eventually.ts'
import { MemberProcess, planMembers } from '../support/member-process.ts'
import { startOdd } from '../support/odd-server.ts'
import { scratchDir, startChild } from '../support/scratch.ts'
import { deadPort } from '../support/tcp-proxy.ts'

/** `text` is the output with wrapped lines joined. */
async function status(endpoint: string, ...flags: readonly string[]) {
  const child = startChild(NODE, [MUSTER, '--endpoints', endpoint, 'status', ...flags])
  const { code } = await child.exited
  expect(child.stderr).toBe('')
  return { code, stdout: child.stdout, text: child.stdout.replaceAll(/\s+/g, ' ') }
}

test('reports on a real cluster through one reachable member, before bootstrap, when healthy and after a crash', async () => {
  const hidden = ['--advertise-client-urls', `http://127.0.0.1:${await deadPort()}`]
  const specs = await planMembers(['m1', 'm2', 'm3'], await scratchDir(), hidden)
  const [m1, m2, m3] = specs.map((spec) => new MemberProcess(spec)) as [MemberProcess, MemberProcess, MemberProcess]
  onTestFinished(async () => void (await Promise.all([m1, m2, m3].filter((m) => m.running).map((m) => m.kill()))))

  m1.spawn()
  await eventually('the client port', () => fetch(`${m1.url}/version`))
  const alone = await status(m1.url)
  expect(alone.code).toBe(5)
  expect(alone.text).toContain(
    '! member m1 runs, but does not serve yet: waiting to found or join a cluster. It reaches 0 of 2',
  )
  expect(alone.text).not.toContain('Start m1')

  await Promise.all([m1.untilReady(), m2.start(), m3.start()])
  const { stdout } = await eventually('a healthy cluster', async () => {
    const result = await status(m1.url, '--json')
    return result.code === 0 && result
  })
  const members = JSON.parse(stdout).members.toSorted((a, b) => a.name.localeCompare(b.name))
  const relayed = { state: 'serving', healthy: true, problem: '', reportedBy: members[0].id, lag: expect.any(Number) }
  expect(members).toMatchObject([
    { state: 'serving', status: { member: { name: 'm1' } } },
    { ...relayed, status: { member: { name: 'm2' } }, connectError: expect.stringContaining('cannot reach') },
    { ...relayed, status: { member: { name: 'm3' } } },
  ])

  await m3.kill()
  await eventually('a leader', async () => (await fetch(`${m1.url}/health`)).ok)
  const degraded = await status(m1.url)
  expect(degraded.code).toBe(5)
  expect(degraded.text).toMatch(/! member m3 is down.* but not reachable from here: - m2: .* Start m3, or/)
})

describe('a member whose status is relayed by another member', () => {
  const WELL = { version: '1.3.0', leader: 'a1', term: 3, raftIndex: 100_000, storeIndex: 7, alarms: [] }
  const SILENT = { answers: 'silent', problem: 'nobody listens at http://m2:2380' }

  interface Scenario {
    /** What m1 reports of m2, and of itself. */
    readonly m2?: object
    readonly m1?: object
    /** The status of `/muster/v1/cluster`. */
    readonly route?: number
    /** The URL that m2 advertises. */
    readonly url?: string
  }

  /** Fakes m1, of a cluster of two. */
  async function reporter({ m1: own, m2, route = 200, url }: Scenario): Promise<string> {
    const clientURLs = [url ?? `http://127.0.0.1:${await deadPort()}`]
    const m1 = { ...WELL, id: 'a1', name: 'm1', peerURLs: [], clientURLs: [], role: 'leader', answers: 'now', ...own }
    const members = [m1, { ...m1, ...WELL, id: 'b1', name: 'm2', clientURLs, role: 'follower', ...m2 }]
    const bodies: Readonly<Record<string, object>> = {
      '/v2/members': { members },
      '/health': { health: String(m1.leader !== null) },
      '/muster/v1/status': { ...m1, member: m1, clusterId: 'c1' },
      '/muster/v1/cluster': { asked: 'a1', leader: m1.leader, members },
    }
    const server = await startOdd(({ url: target = '' }, response) => {
      const code = target === '/muster/v1/cluster' ? route : target in bodies ? 200 : 404
      response.writeHead(code).end(JSON.stringify(bodies[target]))
    })
    return server.url
  }

  test.each<readonly [string, object, string]>([
    [
      'is stale',
      { alarms: [{ text: 'stale\x1b[2J', isWarning: true }] },
      '! member m2 raises an alarm: stale\\u001b[2J',
    ],
    ['has no leader', { leader: null }, '! member m2 says that it is not healthy'],
    ['is behind', { raftIndex: 94_000 }, '! member m2 is 6000 entries behind'],
    ['is ahead of the relaying member', { raftIndex: 106_000 }, '! member m1 is 6000 entries behind'],
    ['is starting', { starting: 'waiting' }, '! member m2 runs, but does not serve yet: waiting'],
  ])('makes the cluster unhealthy if it %s', async (_, m2, alarm) => {
    const { code, text } = await status(await reporter({ m2 }))
    expect([code, text]).toEqual([5, expect.stringContaining(alarm)])
    expect(text).not.toContain('Start m2')
  })

  test('is reported as down if the relaying member cannot reach it, even with --no-sync', async () => {
    const { code, text } = await status(await reporter({ m2: SILENT }), '--no-sync')
    expect([code, text]).toEqual([
      5,
      expect.stringContaining(`cut off from the cluster. From m1: ${SILENT.problem} Start m2`),
    ])
  })

  test.each<readonly [string, Scenario]>([
    ['has no leader itself', { m1: { leader: null }, m2: SILENT }],
    ['is an etcd server', { route: 404 }],
    ['rejects the credentials of the report request', { route: 401 }],
  ])('is not reported as down if the relaying member %s', async (_, scenario) => {
    const { code, text } = await status(await reporter(scenario))
    expect([code, text]).toEqual([5, expect.stringMatching(/ m2 b1 unreachable .* add it to --endpoints/)])
    expect(text).not.toContain('replace')
    expect(text.includes('there may be no majority')).toBe(scenario.m1 !== undefined)
  })

  describe('when its URL points to a process that is still starting', () => {
    const refusal = { errorCode: 301, cause: 'this member does not serve yet: loading the data, 40 % of it read' }
    const loading = () => startOdd((_request, response) => response.writeHead(500).end(JSON.stringify(refusal)))

    test('is reported as starting if the relaying member cannot reach it', async () => {
      const { code, text } = await status(await reporter({ m2: SILENT, url: (await loading()).url }))
      expect([code, text]).toEqual([
        5,
        expect.stringContaining('m2 runs, but does not serve yet: loading the data, 40 %'),
      ])
    })

    test('is reported as healthy if the relaying member reports that it is serving', async () => {
      const { code } = await status(await reporter({ m2: { starting: null }, url: (await loading()).url }))
      expect(code).toBe(0)
    })
  })
})

test('reports a starting member as loading its data when its response gives no reason', async () => {
  const body = JSON.stringify({ version: '1.3.0', member: { name: 'm1' }, role: 'loading' })
  const { url } = await startOdd((_request, response) => response.writeHead(503).end(body))
  const { code, text } = await status(url)
  expect([code, text]).toEqual([5, expect.stringContaining('m1 runs, but does not serve yet: loading its data')])
  expect(text).not.toMatch(/status 503: [;.]/)
})

test("does not show a proxy's memory as the member's", async () => {
  const member = { id: 'a1', name: 'm1', peerURLs: [], clientURLs: [] }
  const metrics = 'etcd_proxy_requests_total{method="GET"} 2\nprocess_resident_memory_bytes 1000\n'
  const json = JSON.stringify({ members: [member], member, leader: 'a1', health: 'true' })
  const { url } = await startOdd((request, response) => response.end(request.url === '/metrics' ? metrics : json))
  const [reported] = JSON.parse((await status(url, '--json')).stdout).members
  expect([reported.state, reported.memoryBytes]).toEqual(['serving', undefined])
})
