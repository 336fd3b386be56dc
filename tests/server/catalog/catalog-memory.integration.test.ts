/** Tests that the catalog uses less memory than the keys it is built from, regardless of their contents and how they were written. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { SILENT_LOG } from '../../../src/agents/log.ts'
import { Alarms } from '../../../src/replica/health/alarms.ts'
import { MemberCatalog } from '../../../src/server/catalog/member-catalog.ts'
import { TruncatedCatalogWarning } from '../../../src/server/health/view-warning.ts'
import { NODE, ROOT } from '../../support/child.ts'
import { askConsul } from '../../support/consul-rig.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { startHttp } from '../../support/http-member.ts'
import { startChild } from '../../support/scratch.ts'
import { command } from '../../support/store-rig.ts'

test('the catalog uses less heap than the store', { timeout: 120_000 }, async () => {
  const child = startChild(NODE, ['--expose-gc', `${ROOT}/tests/server/catalog/measure-catalog.ts`])
  expect((await child.exited).code).toBe(0)
  const shares = JSON.parse(child.stdout)
  expect(Object.keys(shares)).toHaveLength(8)
  for (const [shape, share] of Object.entries(shares)) expect.soft(share, shape).toBeLessThan(1)
})

test('reads tags from the records when they exceed the memory budget, up to a limit per service', async () => {
  const member = new FakeMember()
  const onTruncated = vi.fn()
  const catalog = new MemberCatalog(member.store, { spareBytes: 1000, onTruncated })
  const http = await startHttp({ consul: { catalog, datacenter: 'dc1' } }, member)
  onTestFinished(() => http.close().then(() => catalog.drop()))
  const tagsOf = (n, count) => Array.from({ length: count }, (_, at) => `${10_000 + n * count + at}`)
  const register = (name, n, count) =>
    member.apply(command.set(`/services/${name}/${n}`, JSON.stringify({ host: 'h', port: 1, tags: tagsOf(n, count) })))
  const listed = async () => (await askConsul(`http://127.0.0.1:${http.port}`, 'catalog/services')).body
  const isKept = (name) => catalog.service(name).tags !== undefined

  register('many', 0, 20)
  register('few', 0, 10)
  expect(await listed()).toEqual({ many: tagsOf(0, 20), few: tagsOf(0, 10) })
  expect([isKept('many'), isKept('few'), onTruncated.mock.calls]).toEqual([false, true, []])

  member.apply(command.remove('/services/few/0'))
  await listed()
  for (let n = 0; n < 60; n += 1) register('many', n, 250)
  register('next', 0, 10)
  const { many, next } = await listed()
  expect([many.length, next, isKept('next')]).toEqual([11_650, tagsOf(0, 10), true])
  expect(onTruncated.mock.calls).toEqual([['tags']])
})

test('a service lists 100,000 instances at most', async () => {
  const member = new FakeMember()
  const onTruncated = vi.fn()
  const catalog = new MemberCatalog(member.store, { spareBytes: 0, onTruncated })
  onTestFinished(() => catalog.drop())
  for (let n = 0; n <= 100_000; n += 1) member.apply(command.set(`/services/web/${n}`, 'h:1'))
  await catalog.sync()
  expect([catalog.service('web').size, onTruncated.mock.calls]).toEqual([100_000, [['catalog']]])
})

test('the warning lists each incomplete view for ten minutes after it was last reported', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const alarms = new Alarms(SILENT_LOG)
  const { reportIncomplete } = new TruncatedCatalogWarning(alarms)
  const after = (minutes) => {
    vi.advanceTimersByTime(minutes * 60_000)
    return alarms.list()[0]?.text.match(/DNS|tags/g)
  }
  reportIncomplete('dns')
  reportIncomplete('tags')
  expect(after(6)).toEqual(['DNS', 'tags'])
  reportIncomplete('dns')
  expect([after(6), after(6)]).toEqual([['DNS'], undefined])
})
