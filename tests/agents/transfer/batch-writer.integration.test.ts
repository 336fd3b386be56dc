/** Tests that a copy pass writes in transactions, and that it has the same result whenever a transaction fails. */
import { expect, test, vi } from 'vitest'
import { copyTree } from '../../../src/agents/transfer/copy.ts'
import { NodeTable } from '../../../src/agents/transfer/node-table.ts'
import { newCounts } from '../../../src/agents/transfer/progress.ts'
import { TtlKeeper } from '../../../src/agents/transfer/ttl-keeper.ts'
import { ApiError, ClientError } from '../../../src/client/errors.ts'
import { startTransferRig, treeOf } from '../../support/transfer-rig.ts'

const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `/k${at}=${at}`)
const lostResponse = new ClientError('MUSTER_CLIENT_TIMEOUT', 'no response', { definite: false, retriable: true })

async function start() {
  const rig = await startTransferRig()
  const { client, target, targetTree, over } = rig
  const commit = client.txn.bind(client)
  const txn = vi.spyOn(client, 'txn')
  const set = vi.spyOn(client, 'set')
  const counts = newCounts()
  const ttls = new TtlKeeper()
  const options = { target, targetTree, table: new NodeTable(), mirror: false, concurrency: 4, signal: over.signal }
  const copy = (nodes: readonly string[]) => copyTree({ ...options, source: treeOf(...nodes), counts, ttls })
  const sentKeys = () => txn.mock.calls.map(([{ changes }]) => changes.map(({ key }) => key))
  return { ...rig, commit, txn, set, counts, ttls, copy, sentKeys }
}

test('1,200 nodes take three transactions and no single write', async () => {
  const { copy, show, sentKeys, set, counts, target } = await start()
  const nodes = ['/d/', '/d/_h=', ...keysOf(1198)]
  await copy(nodes)
  expect(await show()).toEqual(nodes.toSorted())
  expect(sentKeys().map((keys) => keys.length)).toEqual([500, 500, 200])
  expect(set).not.toHaveBeenCalled()
  expect([counts.written, target.writes]).toEqual([1200, 1200])
})

test('keys with a TTL get their own transaction, and long values are written singly', async () => {
  const { copy, show, sentKeys, set } = await start()
  const nodes = ['/a=1+80', '/d/+90', '/d/b=2+70', '/d/c=3', `/d/long=${'x'.repeat(2048)}`]
  await copy(nodes)
  expect(await show()).toEqual(nodes)
  expect(sentKeys()).toEqual([
    ['/d', '/d/c'],
    ['/a', '/d/b'],
  ])
  expect(set.mock.calls.map(([key]) => key)).toEqual(['/d/long'])
})

test('a refused key is reported by its path, and the rest of its transaction is copied', async () => {
  const { client, copy, show, target, counts } = await start()
  await client.set('/file', 'theirs')
  await copy(['/a=1', '/file/b=2', '/z=3'])
  expect(await show()).toEqual(['/a=1', '/file=theirs', '/z=3'])
  expect(target.refused).toEqual([{ path: '/file/b', reason: expect.stringContaining('104 Not a directory') }])
  expect(counts.written).toBe(2)
  await client.delete('/file')
  await copy(['/a=changed', '/file/b=2', '/z=3'])
  expect(target.refused).toEqual([])
})

test.for([true, false])('the response to a transaction is lost (applied: %s)', async (isApplied) => {
  const { copy, show, txn, commit, counts, target } = await start()
  txn.mockImplementationOnce(async (body) => {
    if (isApplied) await commit(body)
    throw lostResponse
  })
  const nodes = ['/d/+90', '/d/a=1', '/d/b=2+80', '/e/']
  await copy(nodes)
  expect(await show()).toEqual(nodes)
  expect([counts.written, target.refusedCount]).toEqual([4, 0])
})

test('a target without transactions is asked for only three', async () => {
  const { copy, show, txn } = await start()
  txn.mockRejectedValue(new ApiError(404, 0, 'no transactions', '', 0))
  await copy(keysOf(1502))
  expect(await show()).toEqual(keysOf(1502).sort())
  expect(txn).toHaveBeenCalledTimes(3)
})

test('failures that are not in a row do not end the use of transactions', async () => {
  const { copy, txn } = await start()
  for (let pass = 0; pass < 8; pass += 1) {
    if (pass % 2 === 0) txn.mockRejectedValueOnce(lostResponse)
    await copy([`/a=${pass}`, `/b=${pass}`])
  }
  expect(txn).toHaveBeenCalledTimes(8)
})

test('a missing permission ends the pass', async () => {
  const { copy, txn, set } = await start()
  const denial = new ApiError(401, 110, 'The request requires user authentication', '', 0)
  txn.mockRejectedValue(denial)
  set.mockRejectedValue(denial)
  await expect(copy(keysOf(1200))).rejects.toBe(denial)
  expect(txn).toHaveBeenCalledTimes(1)
})

test('an abort stops before the next transaction, and the one under way is counted', async () => {
  const { copy, txn, commit, over, counts } = await start()
  txn.mockImplementationOnce((body) => {
    over.abort(new Error('interrupted'))
    return commit(body)
  })
  await expect(copy(keysOf(1200))).rejects.toThrow('interrupted')
  expect(counts.written).toBe(500)
})

test('a transaction waits for a refresh of one of its keys', async () => {
  const { copy, txn, ttls } = await start()
  const refresh = Promise.withResolvers<void>()
  const pending = vi.spyOn(ttls, 'pendingRefresh')
  pending.mockImplementation((path) => (path === '/k1' ? refresh.promise : undefined))
  const copying = copy(keysOf(2))
  await vi.waitFor(() => expect(pending).toHaveBeenCalledWith('/k1'))
  expect(txn).not.toHaveBeenCalled()
  refresh.resolve()
  await copying
  expect(txn).toHaveBeenCalledTimes(1)
})
