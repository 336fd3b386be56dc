/** Tests the registration of one instance against a store with injected failures. */
import { describe, expect, test } from 'vitest'
import { renderRecord } from '../../../src/catalog/record.ts'
import { eventually } from '../../support/eventually.ts'
import { FakeKeyStore } from '../../support/fake-key-store.ts'
import {
  API_ADDRESS as ADDRESS,
  API as api,
  API_META as META,
  registrationRig as rig,
} from '../../support/registration-rig.ts'

describe('a registration', () => {
  test('writes the record before the address, and removes the address before the record', async () => {
    const { store, registration } = rig({ refreshMs: 100_000 })
    registration.setDesired(api)
    await registration.untilStored()
    expect(store.calls).toEqual([`write ${META}`, `write ${ADDRESS}`])
    expect(await registration.close(true, 1_000)).toBe(true)
    expect(store.calls.slice(2)).toEqual([`read ${META}`, `remove ${ADDRESS}`, `remove ${META}`])
    expect(store.keys.size).toBe(0)
  })

  test('marks the record as draining before removing the address, and restores both on undrain', async () => {
    const { store, registration } = rig({ refreshMs: 100_000 })
    registration.setDesired(api)
    await registration.untilStored()
    registration.setDesired({ ...api, status: 'draining' })
    await registration.untilStored()
    expect(store.calls.slice(2)).toEqual([`read ${META}`, `write ${META}`, `remove ${ADDRESS}`])
    registration.setDesired(api)
    await registration.untilStored()
    expect(store.keys.get(ADDRESS)).toBe('10.0.0.5:80')
    expect(store.keys.get(META)).toBe(renderRecord(api))
  })

  test('retries indefinitely while the store is unreachable, and registers when it is back', async () => {
    const { store, registration } = rig()
    store.goAway()
    registration.setDesired(api)
    await eventually('several tries', () => store.calls.length >= 4)
    expect(registration.state).toBe('away')
    expect(registration.error?.message).toBe('away')
    store.comeBack()
    await registration.untilStored()
    expect(store.keys.size).toBe(2)
    expect(registration.state).toBe('registered')
  })

  test('repeats a write whose response was lost', async () => {
    const { store, registration } = rig()
    store.losesAnswersOf = 'write'
    registration.setDesired(api)
    await eventually('a second try', () => store.calls.filter((call) => call === `write ${META}`).length >= 2)
    store.losesAnswersOf = undefined
    await registration.untilStored()
    expect([...store.keys.keys()]).toEqual([META, ADDRESS])
  })

  test('removes on close a key whose write response was lost', async () => {
    const { store, registration } = rig()
    store.losesAnswersOf = 'write'
    registration.setDesired(api)
    await eventually('a try', () => store.calls.length >= 1)
    store.losesAnswersOf = undefined
    await registration.close(true, 1_000)
    expect(store.keys.size).toBe(0)
  })

  test('does not remove a key that a successor has written under the same id', async () => {
    const { store, registration } = rig({ refreshMs: 100_000 })
    registration.setDesired(api)
    await registration.untilStored()
    store.keys.set(ADDRESS, '10.0.0.5:81')
    await registration.close(true, 1_000)
    expect([...store.keys]).toEqual([[ADDRESS, '10.0.0.5:81']])
  })

  test('closes within its timeout when the store is unreachable', async () => {
    const { store, registration } = rig()
    registration.setDesired(api)
    await registration.untilStored()
    store.goAway()
    expect(await registration.close(true, 300)).toBe(false)
    await expect(registration.untilStored()).resolves.toBeUndefined()
  })
})

describe('heartbeats', () => {
  test('refresh both keys and write nothing', async () => {
    const { store, registration } = rig()
    registration.setDesired(api)
    await registration.untilStored()
    await eventually('three beats', () => store.calls.filter((call) => call === `refresh ${ADDRESS}`).length >= 3)
    expect(store.calls.filter((call) => call === `refresh ${META}`).length).toBeGreaterThanOrEqual(3)
    expect(store.writes).toEqual([`write ${META}`, `write ${ADDRESS}`])
  })

  test.each([META, ADDRESS])('rewrite the record and then the address when %s is gone', async (path) => {
    const { store, registration } = rig()
    registration.setDesired(api)
    await registration.untilStored()
    store.keys.delete(path)
    await eventually('it is back', () => store.writes.length >= 4)
    expect(store.writes.slice(2, 4)).toEqual([`write ${META}`, `write ${ADDRESS}`])
    expect(store.keys.size).toBe(2)
  })

  test('restore an address that another client overwrote', async () => {
    const { store, registration } = rig()
    registration.setDesired(api)
    await registration.untilStored()
    store.keys.set(ADDRESS, 'nonsense')
    await eventually('the address', () => store.keys.get(ADDRESS) === '10.0.0.5:80')
  })

  test('continue while an update of the record keeps failing', async () => {
    const { store, registration } = rig()
    registration.setDesired(api)
    await registration.untilStored()
    const write = store.write.bind(store)
    store.write = (path, value, ttl) => (path === META ? Promise.reject(failure()) : write(path, value, ttl))
    registration.setDesired({ ...api, tags: ['new'] })
    const before = store.calls.length
    await eventually(
      'beats',
      () => store.calls.slice(before).filter((call) => call === `refresh ${ADDRESS}`).length >= 3,
    )
  })

  test('fall back to writes if the server clears the value on a refresh', async () => {
    const { store, registration } = rig()
    const refresh = store.refresh.bind(store)
    store.refresh = async (path) => {
      store.keys.set(path, '')
      const found = await refresh(path)
      return found && { ...found, clearedValue: true }
    }
    registration.setDesired(api)
    await registration.untilStored()
    await eventually('writes instead', () => store.writes.filter((call) => call === `write ${ADDRESS}`).length >= 4)
    expect(store.calls.filter((call) => call.startsWith('refresh ')).length).toBe(2)
    await eventually(
      'the values',
      () => store.keys.get(ADDRESS) === '10.0.0.5:80' && store.keys.get(META) === renderRecord(api),
    )
  })

  test('refresh a directory but not the keys in it', async () => {
    const { store, registration } = rig({ layouts: ['traefik1'] })
    const directory = '/traefik/backends/api/servers/h:api:80'
    registration.setDesired(api)
    await registration.untilStored()
    expect(store.calls).toEqual([
      `mkdir ${directory}`,
      `write-permanent ${directory}/weight`,
      `write-permanent ${directory}/url`,
    ])
    await eventually('beats', () => store.calls.filter((call) => call === `refresh ${directory}`).length >= 2)
    expect(store.writes.length).toBe(3)
    await registration.close(true, 1_000)
    expect(store.keys.size).toBe(0)
  })

  test('leave keys that all instances share in place on close', async () => {
    const { store, registration } = rig({ layouts: ['backends', 'vulcand'] })
    registration.setDesired(api)
    await registration.untilStored()
    expect(await registration.close(true, 1_000)).toBe(true)
    expect([...store.keys.keys()]).toEqual(['/backends/api/port', '/vulcand/backends/api/backend'])
  })
})

describe('resync with the store', () => {
  test('writes nothing when nothing differs', async () => {
    const { store, registration } = rig({ refreshMs: 100_000, resyncMs: 10 })
    registration.setDesired(api)
    await registration.untilStored()
    await eventually('three comparisons', () => store.calls.filter((call) => call === `read ${ADDRESS}`).length >= 3)
    expect(store.writes.length).toBe(2)
  })

  test('writes only the missing keys', async () => {
    const { store, registration } = rig({ refreshMs: 100_000 })
    registration.setDesired(api)
    await registration.untilStored()
    store.keys.delete(ADDRESS)
    registration.resync()
    await eventually('the address', () => store.keys.has(ADDRESS))
    expect(store.writes.slice(2)).toEqual([`write ${ADDRESS}`])
  })

  test("removes a draining instance's address that was written late, but not another instance's address", async () => {
    const { store, registration } = rig({ refreshMs: 100_000 })
    registration.setDesired({ ...api, status: 'draining' })
    await registration.untilStored()
    store.keys.set(ADDRESS, '10.0.0.5:80')
    registration.resync()
    await eventually('it is gone', () => !store.keys.has(ADDRESS))
    store.keys.set(ADDRESS, '10.9.9.9:80')
    store.calls.length = 0
    registration.resync()
    await eventually('a comparison', () => store.calls.includes(`read ${ADDRESS}`))
    await registration.close(true, 1_000)
    expect(store.keys.get(ADDRESS)).toBe('10.9.9.9:80')
  })
})

function failure() {
  const store = new FakeKeyStore()
  store.goAway()
  return store.failing
}
