/**
 * Tests the status reports that members fetch from each other over real sockets: only members may fetch them, and any response is handled.
 */
import { expect, onTestFinished, test } from 'vitest'
import { PeerClient } from '../../src/peer/client.ts'
import { handshakeRequestHeaders } from '../../src/peer/handshake.ts'
import { parseReport } from '../../src/peer/report.ts'
import { memberId } from '../../src/raft/types.ts'
import { TestMember } from '../support/peer-members.ts'
import { REPORT, reportingMember, serverThat } from '../support/reporting-member.ts'
import { TcpProxy } from '../support/tcp-proxy.ts'

/** A member that tells of itself, and since when it was asked to. */
async function reporting(isMember = true) {
  const asked: number[] = []
  const port = {
    report: async (sinceMs: number) => {
      asked.push(sinceMs)
      return REPORT
    },
    transferLeadership: async () => memberId('c'),
  }
  return { asked, ...(await reportingMember('b', port, () => isMember)) }
}

function askerOf(...urls: readonly string[]): PeerClient {
  const { identity } = new TestMember({ id: 'a' })
  const member = new PeerClient(memberId('b'), urls, { identity, tls: undefined })
  onTestFinished(() => member.close())
  return member
}

test("a member can repeatedly fetch a peer's report and request a leadership transfer", async () => {
  const { asked, url } = await reporting()
  const member = askerOf(url)
  expect(await member.fetchReport(17, 2_000)).toEqual(REPORT)
  expect(await member.fetchReport(Number.POSITIVE_INFINITY, 2_000)).toEqual(REPORT)
  expect(asked).toEqual([17, Number.POSITIVE_INFINITY])
  expect(await member.transferLeadership(2_000)).toBe('c')
})

test.each([null, 'waiting'])(
  'parsing a report preserves the startup status %s and the warning flag of alarms',
  (starting) => {
    const report = { ...REPORT, starting, alarms: [{ code: 'MUSTER_STALE', text: 'stale', isWarning: true }] }
    expect(parseReport(JSON.stringify(report))).toEqual(report)
  },
)

test('a non-member can neither fetch a report nor trigger a leadership transfer', async () => {
  const { asked, url } = await reporting(false)
  const member = askerOf(url)
  expect(await member.fetchReport(0, 2_000)).toBeUndefined()
  expect(await member.transferLeadership(2_000)).toBeUndefined()
  const plain = await fetch(`${url}/muster/v1/peer/report`)
  expect(plain.status).toBe(400)
  expect(asked).toEqual([])
})

test('a caller that is not yet a known member gets no report, even if it advertises peer URLs', async () => {
  const { asked, url } = await reporting(false)
  const identity = { ...new TestMember({ id: 'a' }).identity, peerUrls: ['http://127.0.0.1:1'] }
  const headers = handshakeRequestHeaders(identity, memberId('b'))
  const response = await fetch(`${url}/muster/v1/peer/report`, { headers })
  expect([response.status, await response.text()]).toEqual([403, expect.stringContaining('for members only')])
  expect(asked).toEqual([])
})

test('the client tries the next URL when a different server responds at the first', async () => {
  const other = await serverThat((_request, response) => response.writeHead(404).end())
  const { url } = await reporting()
  expect(await askerOf(other).fetchReport(0, 2_000)).toBeUndefined()
  expect(await askerOf(other, url).fetchReport(0, 2_000)).toEqual(REPORT)
})

test.each([
  ['an empty body', ''],
  ['not JSON', '<html>'],
  ['null', 'null'],
  ['an array', '[]'],
  ['an unknown role', JSON.stringify({ ...REPORT, role: 'king' })],
  ['a non-numeric term', JSON.stringify({ ...REPORT, term: 'three' })],
  ['malformed alarms', JSON.stringify({ ...REPORT, alarms: [null] })],
  [
    'too many samples',
    JSON.stringify({ ...REPORT, figures: { ...REPORT.figures, values: { reads: new Array(2_000).fill(1) } } }),
  ],
  ['an oversized body', `{"role":"${'x'.repeat(5_000_000)}"}`],
])('the client returns no report when the response is invalid: %s', async (_, body) => {
  const url = await serverThat((_request, response) => response.end(body))
  expect(await askerOf(url).fetchReport(0, 2_000)).toBeUndefined()
})

test('a report request times out when the peer hangs, and the next request succeeds', async () => {
  let isStuck = true
  const url = await serverThat((_request, response) => {
    if (!isStuck) response.end(JSON.stringify(REPORT))
  })
  const member = askerOf(url)
  expect(await member.fetchReport(0, 100)).toBeUndefined()
  isStuck = false
  expect(await member.fetchReport(0, 2_000)).toEqual(REPORT)
})

test('a report request times out when the connection is never established', async () => {
  // The TLS handshake hangs, as the TCP handshake does with a machine that is gone.
  const blackHole = await new TcpProxy(() => 0).listen()
  onTestFinished(() => blackHole.close())
  expect(await askerOf(`https://127.0.0.1:${blackHole.port}`).fetchReport(0, 100)).toBeUndefined()
})
