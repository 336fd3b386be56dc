/** Tests two registrations with the same id, keys that were edited by hand, and keys that the store refuses. */
import { describe, expect, test } from 'vitest'
import { OutageLog } from '../../../src/agents/register/outage-log.ts'
import { renderRecord } from '../../../src/catalog/record.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { eventually } from '../../support/eventually.ts'
import type { FakeKeyStore } from '../../support/fake-key-store.ts'
import { API, API_ADDRESS, API_META, registrationRig } from '../../support/registration-rig.ts'

const NEWER = { ...API, tags: ['newer'] }
const SKYDNS = '/skydns/d/api/h-api-80'
const TRAEFIK = '/traefik/backends/api/servers/h:api:80'

function refuses(store: FakeKeyStore, ...names: readonly string[]): void {
  store.refusal = (call) =>
    names.some((name) => call.startsWith(name)) ? new ApiError(401, 110, 'no permission', '', 1) : undefined
}

async function registered(times: Parameters<typeof registrationRig>[0] = {}) {
  const rig = registrationRig(times)
  rig.registration.setDesired(API)
  await rig.registration.untilStored()
  return rig
}

describe('a newer registration with the same id', () => {
  test('makes the older one log once, stop writing, and remove nothing on close', async () => {
    const { store, registration, lines } = await registered()
    const newer = registrationRig({ store })
    newer.registration.setDesired(NEWER)
    await eventually('it yields', () => registration.state === 'yielded')
    expect(lines.filter((line) => line.startsWith('a later registration has this id'))).toHaveLength(1)
    store.calls.length = 0
    const looks = () => store.calls.filter((call) => call === `read ${API_META}`).length
    await eventually('it looks again and again', () => looks() >= 3)
    registration.setDesired({ ...API, status: 'critical' })
    await registration.untilStored()
    expect(await registration.close(true, 1_000)).toBe(true)
    expect(store.writes).toEqual([])
    expect([...store.keys]).toEqual([
      [API_META, renderRecord(NEWER)],
      [API_ADDRESS, '10.0.0.5:80'],
    ])
    expect(newer.registration.state).toBe('registered')
  })

  test.each(['closing', 'draining'])(
    'keeps its identical address when the older one starts %s before noticing it',
    async (what) => {
      const { store, registration } = await registered({ refreshMs: 100_000 })
      store.keys.set(API_META, renderRecord(NEWER))
      store.calls.length = 0
      if (what === 'closing') expect(await registration.close(true, 1_000)).toBe(true)
      else registration.setDesired({ ...API, status: 'draining' })
      await registration.untilStored()
      expect(store.writes).toEqual([])
      expect(store.keys.get(API_META)).toBe(renderRecord(NEWER))
    },
  )

  test('is also detected by a resync, and the older one resumes once it is gone', async () => {
    const { store, registration } = await registered({ refreshMs: 100_000 })
    store.keys.set(API_META, renderRecord(NEWER))
    registration.resync()
    await eventually('it yields', () => registration.state === 'yielded')
    const other = await registered()
    other.store.keys.set(API_META, renderRecord(NEWER))
    await eventually('the other yields', () => other.registration.state === 'yielded')
    other.store.keys.delete(API_META)
    await eventually('it is back', () => other.store.keys.get(API_META) === renderRecord(API))
    await other.registration.untilStored()
    await eventually('it is well', () => other.registration.state === 'registered')
  })

  test.each(['json', 'skydns2', 'backends', 'vulcand'] as const)(
    'also wins in the %s layout, which has no separate record key',
    async (layout) => {
      const { store, registration } = await registered({ layouts: [layout] })
      const path = [...store.keys.keys()].at(-1) ?? ''
      store.keys.set(path, 'newer')
      await eventually('it yields', () => registration.state === 'yielded')
      await registration.close(true, 1_000)
      expect(store.keys.get(path)).toBe('newer')
    },
  )

  test('wins if it appeared while the older one had no address', async () => {
    const { store, registration } = await registered({ layouts: ['json'] })
    registration.setDesired({ ...API, status: 'critical' })
    await registration.untilStored()
    store.keys.set(API_ADDRESS, renderRecord(NEWER))
    registration.setDesired(API)
    await eventually('it yields', () => registration.state === 'yielded')
    expect(store.keys.get(API_ADDRESS)).toBe(renderRecord(NEWER))
  })

  test('is not assumed when the record is a delayed write by this agent or has been emptied', async () => {
    const { store, registration } = await registered()
    registration.setDesired({ ...API, tags: ['b'] })
    await registration.untilStored()
    for (const value of [renderRecord(API), '']) {
      store.keys.set(API_META, value)
      await eventually('it is written again', () => store.keys.get(API_META)?.includes('"b"'))
    }
    expect(registration.state).toBe('registered')
    // Heartbeats are heartbeats as before: no server emptied anything.
    store.calls.length = 0
    await eventually('beats', () => store.calls.filter((call) => call === `refresh ${API_META}`).length >= 2)
  })
})

test.each(['a heartbeat', 'a comparison'])(
  'a record that was written by hand without a TTL is repaired by %s',
  async (what) => {
    const { store, registration } = await registered(what === 'a comparison' ? { refreshMs: 100_000 } : {})
    store.keys.set(API_META, 'a note')
    store.permanent.add(API_META)
    if (what === 'a comparison') registration.resync()
    await eventually('it is ours again', () => store.keys.get(API_META) === renderRecord(API))
    await registration.untilStored()
    expect(registration.state).toBe('registered')
  },
)

test('with several layouts and no record key, only one layout decides whether to yield', async () => {
  const { store, registration } = await registered({ layouts: ['skydns2', 'json'] })
  store.keys.set('/services/api/h:api:80', renderRecord(NEWER))
  await eventually(
    'the other layout is put right',
    () => store.keys.get('/services/api/h:api:80') === renderRecord(API),
  )
  expect(registration.state).toBe('registered')
  store.keys.set(SKYDNS, renderRecord(NEWER))
  await eventually('it yields', () => registration.state === 'yielded')
})

test('remembers only the last 16 written values as its own', async () => {
  const { store, registration } = registrationRig({ refreshMs: 100_000 })
  const tagged = (at: number) => ({ ...API, tags: [`${at}`] })
  for (let at = 0; at <= 16; at++) {
    registration.setDesired(tagged(at))
    await registration.untilStored()
  }
  store.keys.set(API_META, renderRecord(tagged(1)))
  registration.resync()
  await eventually('it is written again', () => store.keys.get(API_META) === renderRecord(tagged(16)))
  store.keys.set(API_META, renderRecord(tagged(0)))
  registration.resync()
  await eventually('it yields', () => registration.state === 'yielded')
})

describe('a server directory in the Traefik layout', () => {
  test.each(['closing', 'draining'])(
    'is kept if it belongs to a newer registration while the older one is %s',
    async (what) => {
      const { store, registration } = await registered({ layouts: ['traefik1'], refreshMs: 100_000 })
      store.keys.set(`${TRAEFIK}/url`, 'http://10.0.0.5:81')
      store.calls.length = 0
      if (what === 'closing') await registration.close(true, 1_000)
      else registration.setDesired({ ...API, status: 'draining' })
      await registration.untilStored()
      expect(store.writes).toEqual([])
      expect(store.keys.get(`${TRAEFIK}/url`)).toBe('http://10.0.0.5:81')
    },
  )

  test("is removed as a delayed write only if it contains this instance's address", async () => {
    const { store, registration } = registrationRig({ layouts: ['traefik1'], refreshMs: 100_000 })
    registration.setDesired({ ...API, status: 'draining' })
    await registration.untilStored()
    for (const [url, stays] of [
      ['http://10.0.0.5:81', true],
      ['http://10.0.0.5:80', false],
    ] as const) {
      store.keys.set(TRAEFIK, undefined)
      store.keys.set(`${TRAEFIK}/url`, url)
      store.calls.length = 0
      registration.resync()
      await eventually('a comparison', () => store.calls.includes(`read ${TRAEFIK}/url`))
      await eventually('what follows', () => store.keys.has(TRAEFIK) === stays)
    }
  })
})

describe('a key that the store refuses', () => {
  test('is logged once and does not stop other layouts from being written, refreshed and removed', async () => {
    const { store, registration, lines } = registrationRig({ layouts: ['skydns2', 'registrator'] })
    refuses(store, 'write /skydns')
    registration.setDesired(API)
    await eventually('three tries', () => store.calls.filter((call) => call === `write ${SKYDNS}`).length >= 3)
    expect(store.keys.get(API_ADDRESS)).toBe('10.0.0.5:80')
    expect(registration.state).toBe('refused')
    expect(lines.filter((line) => line.includes('refuses'))).toEqual([
      expect.stringMatching(/skydns.*110 no permission/),
    ])
    expect(lines.some((line) => line.includes('is unreachable'))).toBe(false)
    refuses(store)
    await registration.untilStored()
    // Rights that are taken away later.
    refuses(store, 'write /skydns', 'refresh /skydns', 'remove /skydns')
    store.calls.length = 0
    await eventually('beats', () => store.calls.filter((call) => call === `refresh ${API_ADDRESS}`).length >= 3)
    expect(await registration.close(true, 30_000)).toBe(false)
    expect([...store.keys.keys()]).toEqual([SKYDNS])
  })

  test('preserves the removal order: the record stays if its address cannot be removed', async () => {
    const { store, registration } = await registered({ refreshMs: 100_000 })
    refuses(store, `remove ${API_ADDRESS}`)
    expect(await registration.close(true, 30_000)).toBe(false)
    expect([...store.keys.keys()]).toEqual([API_META, API_ADDRESS])
  })

  test('is logged once for all instances that share it', () => {
    const lines: string[] = []
    const take = (_: object, line: string): void => void lines.push(line)
    const outages = new OutageLog({ debug: take, info: take, warn: take })
    for (let at = 0; at < 3; at++) outages.recordKeyRefused('/backends/api/port', new ApiError(401, 110, 'no', '', 1))
    expect(lines).toHaveLength(1)
    for (let at = 0; at < 10_000; at++) outages.recordKeyRefused(`/other/${at}`, new ApiError(401, 110, 'no', '', 1))
    outages.recordKeyRefused('/backends/api/port', new ApiError(401, 110, 'no', '', 1))
    expect(lines).toHaveLength(10_002)
  })

  test('is left in place without a crash if it is a directory where the address belongs', async () => {
    const { store, registration } = registrationRig({ refreshMs: 100_000 })
    registration.setDesired({ ...API, status: 'draining' })
    await registration.untilStored()
    store.keys.set(API_ADDRESS, undefined)
    store.calls.length = 0
    registration.resync()
    await eventually('a comparison', () => store.calls.includes(`read ${API_ADDRESS}`))
    await registration.close(true, 1_000)
    expect([...store.keys]).toEqual([[API_ADDRESS, undefined]])
  })
})

test('a changed container port is written to the key that all instances share', async () => {
  const { store, registration } = registrationRig({ layouts: ['backends'] })
  registration.setDesired(API, 8080)
  await registration.untilStored()
  registration.setDesired(API, 9090)
  await registration.untilStored()
  expect(store.keys.get('/backends/api/port')).toBe('9090')
})

describe.each([
  ['a refresh', {}],
  ['a resync', { refreshMs: 100_000 }],
])('a changed registration that is found by %s', (_, times) => {
  const EARLIER = { ...API, since: '2026-01-01T00:00:00Z' }
  const CURRENT = { ...API, since: '2026-01-02T00:00:00Z' }
  const RESTORED = 'the store has an earlier version of this registration, as after a restore: updating it'

  test.each([
    [
      'is its own earlier record is not blamed on another client',
      [EARLIER, CURRENT],
      API_META,
      renderRecord(EARLIER),
      RESTORED,
    ],
    ["is a predecessor's record is not blamed on another client", [CURRENT], API_META, renderRecord(EARLIER), RESTORED],
    [
      'has a foreign address is blamed on another client',
      [CURRENT],
      API_ADDRESS,
      '10.0.0.9:1',
      'another client has overwritten this registration: registering again',
    ],
  ])('and %s', async (_, instances, path, value, message) => {
    const { store, registration, lines } = registrationRig(times)
    for (const instance of instances) {
      registration.setDesired(instance)
      await registration.untilStored()
    }
    store.keys.set(path, value)
    if ('refreshMs' in times) registration.resync()
    await eventually('the repair', () => store.keys.get(path) !== value)
    expect(lines).toEqual([expect.stringContaining(message)])
  })
})
