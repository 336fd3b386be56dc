/** Tests that replaying etcd's log expires keys with nanosecond precision, as etcd does. */
import { expect, test } from 'vitest'
import { EtcdStore } from '../../../src/disk/etcd/etcd-store.ts'
import type { EtcdRequest } from '../../../src/disk/etcd/requests.ts'

/** A whole millisecond. */
const START_NS = 1_797_817_243_737_000_000n

function put(path: string, expirationNs?: bigint): EtcdRequest {
  const conditions = { prevValue: '', prevIndex: 0n, prevExist: undefined }
  const rest = { dir: false, recursive: false, refresh: false, timeNs: 0n }
  return { method: 'PUT', path: `/1${path}`, value: 'x', expirationNs, ...conditions, ...rest }
}

test('expires keys with deadlines in the same millisecond in nanosecond order', () => {
  const store = new EtcdStore(START_NS)
  const second = START_NS + 1_000_000_000n
  for (const [path, after] of [
    ['/c', 51n],
    ['/b', 50n],
    ['/a', 52n],
  ] as const) {
    store.execute(put(path, second + after), START_NS)
  }
  expect(store.keys.find('/a')?.expirationMs).toBe(1_797_817_244_738)
  store.execute({ ...put(''), method: 'SYNC', timeNs: second + 51n }, undefined)
  expect(store.events.slice(3).map(({ action, node }) => `${action} ${node.key}`)).toEqual(['expire /b', 'expire /c'])
  expect(store.keys.find('/a')).toBeDefined()
})

test('events report the TTL in whole seconds as etcd does, for TTLs up to a year', () => {
  const store = new EtcdStore(START_NS)
  for (const seconds of [1, 30, 31_536_000]) {
    const madeNs = START_NS + 123_456_789n
    // The next SYNC came a little later.
    store.execute(put('/k', madeNs + BigInt(seconds) * 1_000_000_000n), madeNs + 400_000_000n)
    expect(store.events.at(-1)?.node.ttlSeconds).toBe(seconds)
  }
})

test("treats the time as unknown when a key's expiry is days after the last SYNC entry", () => {
  const store = new EtcdStore(START_NS)
  store.execute({ ...put(''), method: 'SYNC', timeNs: START_NS }, undefined)
  expect(store.isTimeKnown).toBe(true)
  store.execute(put('/k', START_NS + 500_000_000_000_000n), undefined)
  expect(store.isTimeKnown).toBe(false)
})
