/** Tests that alarms about a member's data appear in the health, status and metrics endpoints. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { registerMemberMetrics } from '../../src/http/etcd/metrics.ts'
import { Metrics } from '../../src/platform/metrics.ts'
import { type HttpMember, startHttp } from '../support/http-member.ts'

let http: HttpMember

beforeEach(async () => {
  http = await startHttp()
})

afterEach(() => http.close())

test('a member without an alarm is healthy', async () => {
  expect(await http.ask('GET', '/health')).toMatchObject({ status: 200, body: '{"health":"true"}' })
  expect(JSON.parse((await http.ask('GET', '/muster/v1/status')).body)).toMatchObject({ alarms: [] })
})

test('/health reports a warning but stays healthy, so that low disk space does not take all members out of service', async () => {
  http.member.wrong = [{ code: 'MUSTER_LOW_SPACE', text: 'the disk is filling up', isWarning: true }]
  const body = '{"health":"true","reason":"WARNING MUSTER_LOW_SPACE"}'
  expect(await http.ask('GET', '/health')).toMatchObject({ status: 200, body })
  http.member.wrong = [...http.member.wrong, { code: 'MUSTER_DATA_DIFFERS', text: 'b holds other data' }]
  expect((await http.ask('GET', '/health')).body).toContain('ALARM MUSTER_DATA_DIFFERS')
})

test('an alarm makes the member unhealthy and appears in /health, the status and the metrics', async () => {
  const alarm = { code: 'MUSTER_DATA_DIFFERS', text: 'b holds other data' }
  http.member.wrong = [alarm]
  const health = await http.ask('GET', '/health')
  expect(health.status).toBe(503)
  expect(JSON.parse(health.body)).toEqual({ health: 'false', reason: 'ALARM MUSTER_DATA_DIFFERS' })
  expect(JSON.parse((await http.ask('GET', '/muster/v1/status')).body)).toMatchObject({ alarms: [alarm] })
  const metrics = new Metrics({ collectProcessMetrics: false })
  registerMemberMetrics(metrics, http.member, () => 0)
  expect(await metrics.text()).toContain('muster_alarm{code="MUSTER_DATA_DIFFERS"} 1')
})
