/** Tests that what a waiter or an observer reads does not grow with the queue, and that such short reads keep the queue's order. */
import { expect, onTestFinished, test } from 'vitest'
import { MusterClient } from '../../../src/client/client.ts'
import { Election } from '../../../src/client/coordination/election.ts'
import { acquireLock, type Lock } from '../../../src/client/coordination/lock.ts'
import type { QueueClient } from '../../../src/client/coordination/queue.ts'
import type { GetOptions } from '../../../src/client/keys/key-options.ts'
import { startServer } from '../../../src/entry/server.ts'
import { eventually } from '../../support/eventually.ts'
import { describeOnStores } from '../../support/store-servers.ts'

/** The same client, which records the size of each read in `bytes`. `overrides` replace the options of reads. */
function recording(client: MusterClient, bytes: number[], overrides: GetOptions = {}): QueueClient {
  const get = async (path: string, options: GetOptions) => {
    const found = await client.get(path, { ...options, ...overrides })
    bytes.push(JSON.stringify(found.node).length)
    return found
  }
  return new Proxy(client, {
    get: (target, name) => {
      const value: unknown = name === 'get' ? get : Reflect.get(target, name)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}

/** Resolves once the waiter is in the queue. */
function join(client: QueueClient, signal?: AbortSignal): Promise<{ readonly turn: Promise<Lock> }> {
  return new Promise((resolve) => {
    const turn = acquireLock(client, '/long', { ttl: 600, signal, onWait: () => resolve({ turn }) })
  })
}

async function clientOfNewMember(): Promise<MusterClient> {
  const server = await startServer()
  const client = new MusterClient({ endpoints: [server.url] })
  onTestFinished(async () => {
    await client.close()
    await server.stop()
  })
  return client
}

test('each of 100 waiters reads twice, and less than 1 kB each time', async () => {
  const client = await clientOfNewMember()
  const held = await acquireLock(client, '/long', { ttl: 600 })
  const bytes: number[] = []
  const waiters = await Promise.all(Array.from({ length: 100 }, () => join(recording(client, bytes))))
  await Promise.all([held.unlock(), ...waiters.map(async ({ turn }) => (await turn).unlock())])
  expect(bytes).toHaveLength(200)
  expect(Math.max(...bytes)).toBeLessThan(1000)
})

test('an observer reads only the leader of 20 candidates', async () => {
  const client = await clientOfNewMember()
  for (let at = 0; at < 20; at += 1) await client.create('/_election-e', JSON.stringify({ id: 'x', value: `${at}` }))
  const bytes: number[] = []
  const election = new Election(recording(client, bytes), '/e')
  expect(await election.leader()).toMatchObject({ value: '0' })
  for await (const leader of election.observe()) {
    expect(leader).toMatchObject({ value: '0' })
    break
  }
  expect(Math.max(...bytes)).toBeLessThan(400)
})

describeOnStores('a long queue', (server) => {
  test('keeps its order when waiters in the middle leave, beside clients that list all of it as 1.3 does', async () => {
    const client = server.client()
    const held = await acquireLock(client, '/long', { ttl: 600 })
    const holders: number[] = []
    const waiters: { readonly reads: number[]; readonly leaving: AbortController; readonly done: Promise<void> }[] = []
    for (let at = 0; at < 6; at += 1) {
      const reads: number[] = []
      const leaving = new AbortController()
      const overrides = at % 2 === 0 ? { queueTicket: undefined } : {}
      const { turn } = await join(recording(client, reads, overrides), leaving.signal)
      const hold = (lock: Lock): Promise<void> => {
        holders.push(at)
        return lock.unlock()
      }
      waiters.push({ reads, leaving, done: turn.then(hold, () => {}) })
    }
    for (const [left, at] of [2, 1, 0].entries()) {
      waiters[at]?.leaving.abort()
      await eventually('the next waiter to read again', () => waiters[3]?.reads.length === left + 2)
    }
    expect(holders).toEqual([])
    await Promise.all([held.unlock(), ...waiters.map(({ done }) => done)])
    expect(holders).toEqual([3, 4, 5])
  })
})
