/** Tests that a lock has one holder at a time, is granted in request order and notifies its holder when it is lost. */
import { hostname } from 'node:os'
import { describe, expect, test } from 'vitest'
import type { MusterClient } from '../../../src/client/client.ts'
import { acquireLock, type Lock } from '../../../src/client/coordination/lock.ts'
import { type QueueClient, queueDirectory, readQueue } from '../../../src/client/coordination/queue.ts'
import { openSession } from '../../../src/client/coordination/session.ts'
import { ClientError } from '../../../src/client/errors.ts'
import { eventually } from '../../support/eventually.ts'
import { describeOnStores } from '../../support/store-servers.ts'

/** How many stand in the queue of a lock. */
async function queued(client: MusterClient, path: string): Promise<number> {
  return (await readQueue(client, queueDirectory('lock', path), undefined)).entries.length
}

describeOnStores('a lock', (server) => {
  test('passes to the next waiter on release, with a larger fencing token', async () => {
    const [one, two] = [server.client(), server.client()]
    const first = await acquireLock(one, '/turns/a')
    const holders: string[] = []
    const asking = acquireLock(two, '/turns/a', { onWait: (holder) => holders.push(holder) })
    await eventually('the second to wait', () => holders.length > 0)
    expect(holders).toEqual([`${hostname()}:${process.pid}`])
    expect(first.signal.aborted).toBe(false)
    await first.unlock()
    expect(first.signal.reason).toMatchObject({ code: 'MUSTER_LOCK_RELEASED' })
    const second = await asking
    expect(second.fence).toBeGreaterThan(first.fence)
    await second.unlock()
    expect(await queued(one, '/turns/a')).toBe(0)
  })

  test('has one holder at a time among 30 contenders, in fencing token order', async () => {
    const clients = [server.client(), server.client(), server.client()]
    const fences: number[] = []
    let holders = 0
    await Promise.all(
      Array.from({ length: 30 }, async (_, at) => {
        const lock = await acquireLock(clients[at % 3] as MusterClient, '/crowd')
        holders += 1
        expect(holders).toBe(1)
        fences.push(lock.fence)
        await new Promise((done) => setImmediate(done))
        holders -= 1
        await lock.unlock()
      }),
    )
    expect(fences).toHaveLength(30)
    expect(fences).toEqual([...fences].sort((a, b) => a - b))
    expect(new Set(fences).size).toBe(30)
  })

  test('an aborted waiter leaves the queue and rejects with the abort reason', async () => {
    const client = server.client()
    const held = await acquireLock(client, '/given-up')
    const over = new AbortController()
    const asking = acquireLock(client, '/given-up', { signal: over.signal })
    await eventually('two in the queue', async () => (await queued(client, '/given-up')) === 2)
    const reason = new Error('enough')
    over.abort(reason)
    await expect(asking).rejects.toBe(reason)
    expect(await queued(client, '/given-up')).toBe(1)
    await expect(acquireLock(client, '/given-up', { signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
    await held.unlock()
  })

  test('stays held when the acquire signal aborts after acquisition', async () => {
    const over = new AbortController()
    const lock = await acquireLock(server.client(), '/had', { signal: over.signal, ttl: 1 })
    over.abort()
    expect(lock.signal.aborted).toBe(false)
    await lock.unlock()
  })

  test("passes to the next waiter when the holder stops refreshing, but only after the holder's signal aborts", async () => {
    const next = server.client()
    let isGone = false
    const gone = new Proxy(server.client(), {
      get: (target, name) => {
        if (isGone && name === 'refresh') return () => Promise.reject(new Error('nobody is there'))
        const value: unknown = Reflect.get(target, name)
        return typeof value === 'function' ? value.bind(target) : value
      },
    })
    const lost = await acquireLock(gone, '/orphan', { ttl: 1 })
    isGone = true
    let abortedAtMs = Number.POSITIVE_INFINITY
    lost.signal.addEventListener('abort', () => {
      abortedAtMs = performance.now()
    })
    const second = await acquireLock(next, '/orphan')
    expect(abortedAtMs).toBeLessThan(performance.now())
    expect(lost.signal.reason).toMatchObject({ code: 'MUSTER_SESSION_LOST' })
    expect(second.fence).toBeGreaterThan(lost.fence)
    await second.unlock()
  })

  test('is lost at the next heartbeat after its key is deleted', async () => {
    const client = server.client()
    const lock = await acquireLock(client, '/removed', { ttl: 1 })
    await client.delete(lock.key)
    await eventually('the signal', () => lock.signal.aborted)
    expect(lock.signal.reason).toMatchObject({ code: 'MUSTER_LOCK_LOST' })
    await lock.unlock()
  })

  test('wakes only one of many waiters on release', async () => {
    const client = server.client()
    const path = '/herd'
    const held = await acquireLock(client, path)
    let reads = 0
    const counting: QueueClient = new Proxy(client, {
      get: (target, name) => {
        if (name === 'get') reads += 1
        const value: unknown = Reflect.get(target, name)
        return typeof value === 'function' ? value.bind(target) : value
      },
    })
    const over = new AbortController()
    let waits = 0
    const waiting = Array.from({ length: 10 }, () => {
      return acquireLock(counting, path, { signal: over.signal, onWait: () => (waits += 1) })
    })
    await eventually('all to wait', () => waits === 10)
    reads = 0
    await held.unlock()
    const next = await Promise.race(waiting)
    expect(reads).toBe(1)
    over.abort()
    await next.unlock()
    const settled = await Promise.allSettled(waiting)
    expect(settled.filter(({ status }) => status === 'fulfilled')).toHaveLength(1)
    expect(await queued(client, path)).toBe(0)
  })

  test('closing a session releases all of its locks', async () => {
    const client = server.client()
    const session = await openSession(client)
    const locks = await Promise.all(['/x', '/y'].map((path) => acquireLock(client, path, { session })))
    await session.close()
    expect(locks.map((lock) => lock.signal.aborted)).toEqual([true, true])
    expect([await queued(client, '/x'), await queued(client, '/y')]).toEqual([0, 0])
    await expect(acquireLock(client, '/x', { session })).rejects.toMatchObject({ code: 'MUSTER_SESSION_CLOSED' })
  })

  test('is released at the end of an "await using" block', async () => {
    const client = server.client()
    let lock: Lock
    {
      await using held = await acquireLock(client, '/block')
      lock = held
      expect(lock.remainingMs).toBeGreaterThan(0)
    }
    expect(lock.signal.aborted).toBe(true)
    expect(lock.remainingMs).toBe(0)
    expect(await queued(client, '/block')).toBe(0)
  })

  test('removes its queue directory after the last holder releases it', async () => {
    const clients = [server.client(), server.client(), server.client()]
    const fences: number[] = []
    await Promise.all(
      clients.map(async (client) => {
        for (let round = 0; round < 20; round += 1) {
          const lock = await acquireLock(client, '/passing/job')
          fences.push(lock.fence)
          await lock.unlock()
        }
      }),
    )
    expect(fences).toEqual([...new Set(fences)].sort((a, b) => a - b))
    expect(fences).toHaveLength(60)
    const [client] = clients as [MusterClient]
    expect(await client.peek('/passing/_lock-job')).toBeUndefined()
    const session = await openSession(client)
    await acquireLock(client, '/passing/other', { session })
    await session.close()
    expect(await client.peek('/passing/_lock-other')).toBeUndefined()
  })

  test('refreshes only its own key when it has no session, and is lost when that key is deleted', async () => {
    const client = server.client()
    const refreshed: string[] = []
    const counting: QueueClient = new Proxy(client, {
      get: (target, name) => {
        const value: unknown = Reflect.get(target, name)
        if (typeof value !== 'function') return value
        return (...words: unknown[]) => {
          if (name === 'refresh') refreshed.push(String(words[0]))
          return Reflect.apply(value, target, words)
        }
      },
    })
    const lock = await acquireLock(counting, '/alone', { ttl: 1 })
    await client.delete(lock.key)
    await eventually('the signal', () => lock.signal.aborted)
    expect(lock.signal.reason).toMatchObject({ definite: true, retriable: true })
    expect([...new Set(refreshed)]).toEqual([lock.key])
  })

  test('works inside a namespace', async () => {
    const client = server.client()
    const lock = await acquireLock(client.namespace('/team'), '/job')
    expect(await queued(client, '/team/job')).toBe(1)
    await lock.unlock()
    expect(await queued(client, '/team/job')).toBe(0)
  })

  describe('when the request that creates the queue entry times out', () => {
    const silent = new ClientError('MUSTER_CLIENT_TIMEOUT', 'no answer', { definite: false, retriable: true })

    /** The same client, whose first creation is handed to `first`. */
    function stumbling(client: MusterClient, first: (create: () => Promise<unknown>) => Promise<never>): QueueClient {
      let creations = 0
      return new Proxy(client, {
        get: (target, name) => {
          const value: unknown = Reflect.get(target, name)
          if (typeof value !== 'function') return value
          if (name !== 'create' || creations++ > 0) return value.bind(target)
          return (...words: unknown[]) => first(() => Reflect.apply(value, target, words))
        },
      })
    }

    test('finds the entry by its random value if it was created anyway', async () => {
      const client = server.client()
      const lock = await acquireLock(
        stumbling(client, async (create) => {
          await create()
          throw silent
        }),
        '/found',
      )
      expect(await queued(client, '/found')).toBe(1)
      await lock.unlock()
      expect(await queued(client, '/found')).toBe(0)
    })

    test('creates another entry if none exists, and removes a late duplicate on unlock', async () => {
      const client = server.client()
      let late: (() => Promise<unknown>) | undefined
      const lock = await acquireLock(
        stumbling(client, (create) => {
          late = create
          return Promise.reject(silent)
        }),
        '/late',
      )
      expect(await queued(client, '/late')).toBe(1)
      await late?.()
      expect(await queued(client, '/late')).toBe(2)
      await lock.unlock()
      expect(await queued(client, '/late')).toBe(0)
    })

    test('does not wait behind its own duplicate entry', async () => {
      const client = server.client()
      let late: (() => Promise<unknown>) | undefined
      const stumbled = stumbling(client, (create) => {
        late = create
        return Promise.reject(silent)
      })
      const slow = new Proxy(stumbled, {
        get: (target, name) => {
          const value: unknown = Reflect.get(target, name)
          if (name !== 'create' || late === undefined) return value
          return async (...words: unknown[]) => {
            await late?.()
            return Reflect.apply(value as (...words: unknown[]) => unknown, target, words)
          }
        },
      })
      const lock = await acquireLock(slow, '/before', { ttl: 60 })
      expect(await queued(client, '/before')).toBe(1)
      await lock.unlock()
    })

    test('removes the entry if the caller has aborted', async () => {
      const client = server.client()
      const over = new AbortController()
      const asking = acquireLock(
        stumbling(client, async (create) => {
          await create()
          over.abort(new Error('enough'))
          throw silent
        }),
        '/unwanted',
        { signal: over.signal },
      )
      await expect(asking).rejects.toThrow('enough')
      expect(await queued(client, '/unwanted')).toBe(0)
    })
  })
})

test('maps a lock path to its queue directory and rejects malformed paths', () => {
  expect(queueDirectory('lock', '/a')).toBe('/_lock-a')
  expect(queueDirectory('election', '/team/job')).toBe('/team/_election-job')
  for (const path of ['', '/', 'a', '/a/', '//a', '/a//b', '/.', '/..', '/a/..', '/../a', '/./a']) {
    expect(() => queueDirectory('lock', path), path).toThrow(RangeError)
  }
})
