/**
 * Tests that a member's service catalog matches the keys, and that its indexes advance on every change, so that no blocked client keeps a
 * stale result.
 */

import { isDeepStrictEqual } from 'node:util'
import * as fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { putRole } from '../../../src/auth/records.ts'
import { readInstance } from '../../../src/catalog/layouts/services.ts'
import { isRoutable, type ServiceInstance } from '../../../src/catalog/record.ts'
import { GuestServices } from '../../../src/server/catalog/guest-services.ts'
import { MemberCatalog } from '../../../src/server/catalog/member-catalog.ts'
import type { Command } from '../../../src/store/commands/command.ts'
import { ttlOf } from '../../support/consul-rig.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { cases } from '../../support/search.ts'

const NAMES = ['a', 'b', 'a/x']
const IDS = ['1', '2', 'x']

const set = (path: string, value: string): Command => {
  return { kind: 'set', path, value, dir: false, ttl: undefined, refresh: false }
}
const remove = (path: string): Command => ({ kind: 'delete', path, dir: true, recursive: true })
const record = (status: string, tag = 't'): string => JSON.stringify({ host: 'h', port: 1, status, tags: [tag] })

const commands = fc
  .tuple(fc.constantFrom(...NAMES), fc.constantFrom(...IDS))
  .chain(([name, id]) =>
    fc.constantFrom(
      ...['h:1', 'h:2', 'nonsense', record('warning')].map((value) => set(`/services/${name}/${id}`, value)),
      ...[record('passing'), record('critical', 'u')].map((value) => set(`/services/${name}/_meta/${id}`, value)),
      set(`/services/${name}/_drain/${id}`, 'why'),
      ...[`/${name}/${id}`, `/${name}/_meta/${id}`, `/${name}/_meta`, `/${name}`, ''].map((at) =>
        remove(`/services${at}`),
      ),
    ),
  )

/** Straight from the tree, for each id. `between`: it has a healthy record and no address. */
function truthOf({ store }: FakeMember, name: string) {
  const at = (path: string): string | undefined => store.tree.find(`/services/${name}/${path}`)?.value
  return IDS.map((id) => {
    const [value, meta] = [at(id), at(`_meta/${id}`)]
    return readInstance(name, id, value, meta) ?? (value === undefined && meta !== undefined ? 'between' : undefined)
  })
}

/** An instance between two states is missing, or stays as unhealthy as it was. */
function isShownAs(truth: ReturnType<typeof truthOf>[number], shown: ServiceInstance | undefined): boolean {
  return truth === 'between' ? shown === undefined || !isRoutable(shown) : isDeepStrictEqual(truth, shown)
}

function catalogOf(member: FakeMember): MemberCatalog {
  const catalog = new MemberCatalog(member.store, { spareBytes: 2 ** 20, onTruncated: () => {} })
  onTestFinished(() => catalog.drop())
  return catalog
}

test('after any sequence of writes, the catalog matches the keys and its indexes cover the last change', async () => {
  const steps = fc.array(fc.record({ command: commands, next: fc.constantFrom('on', 'on', 'ask', 'drop') }), {
    minLength: 10,
    maxLength: 60,
  })
  await fc.assert(
    fc.property(steps, async (all) => {
      const member = new FakeMember()
      const catalog = catalogOf(member)
      const changedAt = new Map<string, number>()
      for (const { command, next } of all) {
        const before = NAMES.map((name) => truthOf(member, name))
        member.apply(command)
        for (const [at, name] of NAMES.entries()) {
          const old = before[at]?.map((each) => (each === 'between' ? undefined : each))
          if (!truthOf(member, name).every((now, id) => isShownAs(now, old?.[id])))
            changedAt.set(name, member.storeIndex)
        }
        if (next === 'drop') catalog.drop()
        if (next !== 'ask') continue
        await catalog.sync()
        for (const name of NAMES) {
          const instances = catalog.service(name)?.instances.map((each) => each.read()) ?? []
          const shown = IDS.map((id) => instances.find((each) => each.id === id))
          expect(
            truthOf(member, name).filter((truth, id) => !isShownAs(truth, shown[id])),
            name,
          ).toEqual([])
          expect([...(catalog.service(name)?.tags ?? [])].sort()).toEqual(
            [...new Set(instances.flatMap(({ tags }) => tags))].sort(),
          )
          for (const index of [catalog.indexOf(name), catalog.index]) {
            expect(index, name).toBeGreaterThanOrEqual(changedAt.get(name) ?? 1)
            expect(index, name).toBeLessThanOrEqual(member.storeIndex)
          }
        }
      }
    }),
    { numRuns: cases(300) },
  )
})

test("renewals and other services do not advance a service's index, and a rebuilt catalog has the same index", async () => {
  const member = new FakeMember()
  const early = catalogOf(member)
  await early.sync()
  member.apply(set('/services/a/1', 'h:1'))
  const index = member.storeIndex
  member.apply({ kind: 'set', path: '/services/a/1', value: '', dir: false, ttl: ttlOf(60), refresh: true })
  expect(member.store.tree.find('/services/a/1')?.deadlineMs).toBe(member.elapsedMs + 60_000)
  member.apply(set('/services/a/1', 'h:1'))
  member.apply(set('/services/a/_drain/1', ''))
  member.apply(set('/services/b/1', 'h:1'))
  await early.sync()
  expect(early.indexOf('a')).toBe(index)
  early.drop()
  const late = catalogOf(member)
  await late.sync()
  expect([late.indexOf('a'), late.index]).toEqual([index, member.storeIndex])
})

test('a recovering instance stays listed and triggers a single change notification', async () => {
  const member = new FakeMember()
  const catalog = catalogOf(member)
  const seen: unknown[] = []
  await catalog.sync()
  catalog.listen(() => seen.push(catalog.service('a')?.instances.map(({ status }) => status)))
  for (const command of [
    ...['critical', 'passing'].map((status) => set('/services/a/_meta/1', record(status))),
    set('/services/a/1', 'h:1'),
  ]) {
    member.apply(command)
    await catalog.sync()
  }
  expect(seen).toEqual([['critical'], ['passing']])
})

test('installing a snapshot rebuilds the catalog and notifies its listeners', async () => {
  const [member, other] = [new FakeMember(), new FakeMember()]
  member.apply(set('/services/old/1', 'h:1'))
  for (const id of IDS) other.apply(set(`/services/new/${id}`, 'h:1'))
  const catalog = catalogOf(member)
  await catalog.sync()
  const heard = vi.fn()
  catalog.listen(heard)
  member.store.install(other.store)
  await catalog.sync()
  expect(Array.from(catalog.services(), ({ name, size }) => [name, size])).toEqual([['new', 3]])
  expect(heard.mock.calls).toEqual([[undefined]])
  expect(catalog.indexOf('new')).toBe(other.storeIndex)
})

test('listing or deleting many services does not do a tree lookup per service', async () => {
  const member = new FakeMember()
  for (let n = 0; n < 20; n += 1) member.apply(set(`/services/top/s${n}/a/a/1`, 'h:1'))
  const catalog = catalogOf(member)
  await catalog.sync()
  const find = vi.spyOn(member.store.tree, 'find')
  expect([...catalog.services()]).toHaveLength(20)
  expect(find).not.toHaveBeenCalled()
  const get = vi.spyOn(member.store.tree.find('/services/top').children, 'get')
  member.apply(remove('/services/top'))
  expect(get).not.toHaveBeenCalled()
  await catalog.sync()
  expect([...catalog.services()]).toEqual([])
})

test('the catalog observes the store only after first use, and stops after it has been idle', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const member = new FakeMember()
  const catalog = catalogOf(member)
  expect(member.store.observers.size).toBe(0)
  await catalog.sync()
  const stop = catalog.listen(() => {})
  vi.advanceTimersByTime(3_600_000)
  expect(member.store.observers.size).toBe(1)
  stop()
  vi.advanceTimersByTime(1_200_000)
  expect(member.store.observers.size).toBe(0)
})

test('DNS sees only the services that guests may read, and follows permission changes immediately', async () => {
  const member = new FakeMember()
  for (const name of ['a', 'b']) member.apply(set(`/services/${name}/1`, 'h:1'))
  member.apply(set('/services/a/_meta/1', record('passing')))
  const catalog = catalogOf(member)
  const onChange = vi.fn()
  const source = new GuestServices(catalog, member.store, new AbortController().signal, onChange)
  const seenWith = async (read: string[]): Promise<unknown> => {
    onChange.mockClear()
    const puts = [
      putRole({ role: 'guest', permissions: { kv: { read, write: [] } } }),
      { key: 'enabled', value: 'true' },
    ]
    member.apply({ kind: 'auth', prevAuthIndex: member.store.auth.index, puts })
    await catalog.sync()
    expect(onChange).toHaveBeenCalledWith(true, undefined)
    return [[...source.names()], source.instances('a').map(({ tags }) => tags)]
  }
  expect(await seenWith(['/*'])).toEqual([['a', 'b'], [['t']]])
  expect(await seenWith(['/services/a/*'])).toEqual([['a'], [['t']]])
  expect(await seenWith(['/services'])).toEqual([['a', 'b'], [[]]])
  expect(await seenWith([])).toEqual([[], []])
})
