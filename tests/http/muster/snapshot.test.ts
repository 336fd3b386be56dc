/**
 * Tests `/muster/v1/snapshot`, which returns the whole state to callers that may read everything. The snapshot includes every acknowledged
 * write.
 */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { exchange, parseAnswer } from '../../support/raw-http.ts'

const PATH = '/muster/v1/snapshot'
let http: HttpMember

beforeEach(async () => {
  http = await startHttp({ limits: { exportsMax: 1 } })
})

afterEach(() => http.close())

test("returns the member's snapshot file with the store index in a header", async () => {
  await http.ask('PUT', '/v2/keys/a', 'value=v')
  const { status, headers, body } = await http.ask('GET', PATH)
  expect([status, body]).toEqual([200, 'a saved state'])
  expect(headers).toMatchObject({
    'content-type': 'application/octet-stream',
    'x-etcd-index': String(http.member.store.storeIndex),
  })
})

test('fails without a leader unless quorum=false is set', async () => {
  http.member.refusal = 'MUSTER_NO_LEADER'
  expect(await http.ask('GET', PATH)).toMatchObject({ status: 500 })
  expect(await http.ask('GET', `${PATH}?quorum=false`)).toMatchObject({ status: 200, body: 'a saved state' })
})

test('requires root when auth is enabled, even if it was enabled while the request waited', async () => {
  await http.ask('PUT', '/v2/auth/users/root', '{"user":"root","password":"pw"}')
  http.member.holds = true
  const asked = http.ask('GET', PATH)
  await eventually('the request to wait', async () => http.member.inFlightCount === 1)
  const [held] = http.member.held.splice(0)
  http.member.holds = false
  await http.ask('PUT', '/v2/auth/enable', '')
  held?.()
  expect(await asked).toMatchObject({ status: 401 })
  expect(await http.ask('GET', PATH)).toMatchObject({ status: 401 })
  const credentials = `Authorization: Basic ${Buffer.from('root:pw').toString('base64')}`
  const raw = await exchange(http.port, requestText('GET', PATH, undefined, [credentials]))
  expect(parseAnswer(raw).status).toBe(200)
})

test('returns 503 beyond exportsMax, and a finished or failed snapshot frees its slot', async () => {
  const { openBackup } = http.member
  http.member.openBackup = () => Promise.reject(new Error('the disk is gone'))
  expect(await http.ask('GET', PATH)).toMatchObject({ status: 500 })
  let go = (): void => {}
  http.member.openBackup = async () => {
    await new Promise<void>((done) => {
      go = done
    })
    return openBackup.call(http.member)
  }
  const first = http.ask('GET', PATH)
  const second = await eventually('the second to be refused', async () => {
    const answer = await Promise.race([http.ask('GET', PATH), first])
    return answer.status === 503 && answer
  })
  expect(second.body).toContain('exportsMax')
  go()
  expect((await first).status).toBe(200)
  http.member.openBackup = openBackup
  expect((await http.ask('GET', PATH)).status).toBe(200)
})
