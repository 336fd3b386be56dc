/** Tests how the ambassador's pool picks the backend for the next connection. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type Backend, BackendPool } from '../../../src/agents/ambassador/pool.ts'
import type { BalanceAlgorithm } from '../../../src/agents/ambassador/settings.ts'
import { makeInstance, type ServiceInstance } from '../../../src/catalog/record.ts'

const PROBE_MS = 100
const NOBODY: ReadonlySet<Backend> = new Set()

function instance(id: string, more: Partial<ServiceInstance> = {}): ServiceInstance {
  return makeInstance({ name: 'api', id, host: `${id}.local`, port: 80, ttl: 30, weight: 1, ...more })
}

function poolOf(balance: BalanceAlgorithm, ...instances: readonly ServiceInstance[]): BackendPool {
  const pool = new BackendPool(balance, 10_000)
  pool.replace(instances)
  return pool
}

/** Ids of the next choices; the connections stay. */
function choices(pool: BackendPool, count: number, nowMs = 0): string {
  return Array.from({ length: count }, () => pool.choose(nowMs, NOBODY, PROBE_MS)?.id ?? '-').join('')
}

test('connections that fail together lengthen the backoff only once', () => {
  const pool = poolOf('round-robin', instance('a'))
  const chosen = Array.from({ length: 20 }, () => pool.choose(0, NOBODY, PROBE_MS))
  for (const backend of chosen) pool.recordFailure(backend, 0, 0)
  expect(pool.nextRetryAtMs).toBeLessThanOrEqual(100)
})

describe('round-robin balancing', () => {
  test('picks each backend in turn', () => {
    expect(choices(poolOf('round-robin', instance('a'), instance('b'), instance('c')), 7)).toBe('abcabca')
  })

  test('picks backends in proportion to their weights, evenly interleaved', () => {
    expect(choices(poolOf('round-robin', instance('a', { weight: 3 }), instance('b')), 8)).toBe('aabaaaba')
  })

  test('picks each backend exactly as many times as its weight in one round', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 8 }), (weights) => {
        const pool = poolOf(
          'round-robin',
          ...weights.map((weight, at) => instance(String.fromCharCode(97 + at), { weight })),
        )
        const all = choices(
          pool,
          weights.reduce((sum, weight) => sum + weight, 0),
        )
        expect(weights.map((_, at) => all.split(String.fromCharCode(97 + at)).length - 1)).toEqual(weights)
      }),
    )
  })
})

describe('least-connections balancing', () => {
  test('picks the backend with the fewest connections relative to its weight', () => {
    const pool = poolOf('least', instance('a', { weight: 2 }), instance('b'))
    expect(choices(pool, 6).split('').toSorted().join('')).toBe('aaaabb')
    const backends = [...pool.backends]
    for (const backend of backends) while (backend.activeConnections > 1) pool.release(backend)
    expect(choices(pool, 1)).toBe('a')
  })
})

describe('backend selection', () => {
  test('uses a higher priority number only when all backends with a lower one are in backoff', () => {
    const pool = poolOf('round-robin', instance('a', { priority: 2 }), instance('b', { priority: 1 }))
    expect(choices(pool, 2)).toBe('bb')
    for (const backend of pool.backends) if (backend.id === 'b') pool.recordFailure(backend, 0, 0)
    expect(choices(pool, 1)).toBe('a')
  })

  test('skips backends that have weight 0, use UDP or were already tried', () => {
    const pool = poolOf('round-robin', instance('a', { weight: 0 }), instance('b', { proto: 'udp' }), instance('c'))
    expect(choices(pool, 2)).toBe('cc')
    expect(pool.choose(0, new Set(pool.backends), PROBE_MS)).toBeUndefined()
  })

  test('backs off longer after each failure, then probes the backend with one connection at a time', () => {
    const pool = poolOf('round-robin', instance('a'), instance('b'))
    const [a] = [...pool.backends]
    if (a === undefined) throw new Error('no backend')
    let restMs = 0
    for (let failures = 0; failures < 5; failures += 1) {
      pool.recordFailure(a, 0, failures)
      expect(a.backoffUntilMs).toBeGreaterThan(restMs)
      restMs = a.backoffUntilMs
    }
    expect(choices(pool, 2, restMs - 1)).toBe('bb')
    const asking = choices(pool, 4, restMs)
    expect(asking.split('a')).toHaveLength(2)
    pool.recordSuccess(a)
    expect(choices(pool, 4, restMs).split('a')).toHaveLength(3)
  })

  test('picks the backend whose backoff ends first when all are in backoff', () => {
    const pool = poolOf('round-robin', instance('a'), instance('b'))
    for (const backend of pool.backends) pool.recordFailure(backend, backend.id === 'a' ? 5_000 : 0, 0)
    expect(choices(pool, 1)).toBe('b')
    expect(pool.nextRetryAtMs).toBeGreaterThan(0)
  })
})

describe('replacing the instance list', () => {
  test('a removed backend gets no new connections and is tracked until its last one closes', () => {
    const pool = poolOf('round-robin', instance('a'), instance('b'))
    expect(choices(pool, 2)).toBe('ab')
    pool.replace([instance('b')])
    expect(choices(pool, 2)).toBe('bb')
    const gone = [...pool.backends].find(({ id }) => id === 'a')
    expect(gone).toMatchObject({ isListed: false, activeConnections: 1 })
    if (gone !== undefined) pool.release(gone)
    expect([...pool.backends].map(({ id }) => id)).toEqual(['b'])
  })

  test('a relisted instance reuses its backend object unless its address changed', () => {
    const pool = poolOf('round-robin', instance('a'))
    const before = pool.choose(0, NOBODY, PROBE_MS)
    pool.replace([])
    pool.replace([instance('a', { tags: ['new'] })])
    expect(pool.choose(0, NOBODY, PROBE_MS)).toBe(before)
    pool.replace([instance('a', { port: 81 })])
    expect(pool.choose(0, NOBODY, PROBE_MS)).not.toBe(before)
  })
})
