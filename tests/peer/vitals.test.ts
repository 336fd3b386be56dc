/** Tests the exchange of capacity and clock readings between members. One request informs both sides, and only members may send it. */
import { expect, onTestFinished, test } from 'vitest'
import { PeerClient } from '../../src/peer/client.ts'
import type { MemberVitals } from '../../src/peer/vitals.ts'
import { memberId } from '../../src/raft/types.ts'
import { TestMember } from '../support/peer-members.ts'
import { REPORT, reportingMember, serverThat } from '../support/reporting-member.ts'

const REPORTS = { report: async () => REPORT, transferLeadership: async () => undefined }
const OWN: MemberVitals = { room: 'low', wallMs: 1_700_000_000_000.5 }

function askerOf(url: string): PeerClient {
  const { identity } = new TestMember({ id: 'a' })
  const member = new PeerClient(memberId('b'), [url], { identity, tls: undefined })
  onTestFinished(() => member.close())
  return member
}

async function telling(isMember: boolean) {
  const heard: unknown[] = []
  const exchange = (from: string, vitals: MemberVitals): MemberVitals => {
    heard.push([from, vitals])
    return { room: 'full', wallMs: 7 }
  }
  return { heard, ...(await reportingMember('b', REPORTS, () => isMember, { exchange })) }
}

test('one request exchanges the capacity and clock readings of both members', async () => {
  const { heard, url } = await telling(true)
  expect(await askerOf(url).exchangeVitals(OWN, 2_000)).toEqual({ room: 'full', wallMs: 7 })
  expect(heard).toEqual([['a', OWN]])
})

test('a valid store size limit is passed on, and an invalid one is omitted', async () => {
  const { heard, url } = await telling(true)
  for (const storeLimit of [4096, 0, -1, 0.5]) await askerOf(url).exchangeVitals({ ...OWN, storeLimit }, 2_000)
  expect(heard).toEqual([{ ...OWN, storeLimit: 4096 }, OWN, OWN, OWN].map((vitals) => ['a', vitals]))
})

test("a peer's low-disk write restriction is passed on if its value is known, and omitted otherwise", async () => {
  const { heard, url } = await telling(true)
  for (const allowance of ['deletes', 'newer']) await askerOf(url).exchangeVitals({ ...OWN, allowance }, 2_000)
  expect(heard).toEqual([{ ...OWN, allowance: 'deletes' }, OWN].map((vitals) => ['a', vitals]))
})

test('requests from non-members and requests with invalid values are rejected', async () => {
  const { heard, url } = await telling(false)
  expect(await askerOf(url).exchangeVitals(OWN, 2_000)).toBeUndefined()
  const member = await telling(true)
  expect(await askerOf(member.url).exchangeVitals({ room: 'huge' as 'low', wallMs: 1 }, 2_000)).toBeUndefined()
  expect(await askerOf(member.url).exchangeVitals({ room: 'low', wallMs: 'noon' }, 2_000)).toBeUndefined()
  expect([heard, member.heard]).toEqual([[], []])
})

test('an invalid response is treated as no response', async () => {
  const odd = await serverThat((_request, response) => response.end('{"room":"odd"}'))
  expect(await askerOf(odd).exchangeVitals(OWN, 2_000)).toBeUndefined()
})
