/**
 * Tests a three-member cluster in which one member's clock is an hour ahead. That member returns the same dates as the others, and reports
 * the clock skew.
 */
import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { NODE } from '../../support/child.ts'
import { MUSTERD } from '../../support/commands.ts'
import { eventually } from '../../support/eventually.ts'
import { memberArgs, planMembers } from '../../support/member-process.ts'
import { scratchDir, startChild } from '../../support/scratch.ts'

const LIBFAKETIME = ['x86_64', 'aarch64']
  .map((machine) => `/usr/lib/${machine}-linux-gnu/faketime/libfaketime.so.1`)
  .find(existsSync)
const AN_HOUR_AHEAD = { FAKETIME: '+3600', FAKETIME_DONT_FAKE_MONOTONIC: '1', NO_FAKE_STAT: '1' }
const TTL_S = 600

test.skipIf(LIBFAKETIME === undefined)(
  'a member whose clock is an hour ahead returns correct dates and reports the clock skew',
  async () => {
    const specs = await planMembers(['a', 'b', 'wrong'], await scratchDir())
    const members = specs.map((spec) => {
      const env = spec.name === 'wrong' ? { ...AN_HOUR_AHEAD, LD_PRELOAD: LIBFAKETIME } : {}
      return startChild(NODE, [MUSTERD, ...memberArgs(spec)], { env })
    })
    await Promise.all(members.map((member) => member.untilOutput(/^musterd is ready: .*$/m)))
    const [a, , wrong] = specs.map(({ clientPort }) => `http://127.0.0.1:${clientPort}`) as [string, string, string]
    await eventually('the member to notice', async () => {
      return (await (await fetch(`${wrong}/muster/v1/status`)).text()).includes('"code":"MUSTER_CLOCK_DIFFERS"')
    })
    for (const url of [a, wrong]) {
      const body = new URLSearchParams({ value: 'x', ttl: `${TTL_S}` })
      const answer = await fetch(`${url}/v2/keys/k`, { method: 'PUT', body })
      const { node } = (await answer.json()) as { readonly node: { readonly expiration: string; readonly ttl: number } }
      // A busy machine may take a while for an answer, but no hour.
      const offMs = Date.parse(node.expiration) - Date.now() - TTL_S * 1000
      expect(Math.abs(offMs)).toBeLessThan(60_000)
      expect(Math.abs(Date.parse(answer.headers.get('date') ?? '') - Date.now())).toBeLessThan(60_000)
      expect(node.ttl).toBe(TTL_S)
    }
    expect(await (await fetch(`${a}/muster/v1/status`)).text()).not.toContain('MUSTER_CLOCK_DIFFERS')
  },
)
