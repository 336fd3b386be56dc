/** Tests how a watch decides whether a server is only lagging or has lost the watched history. */
import { expect, test } from 'vitest'
import { ClientError } from '../../src/client/errors.ts'
import type { Http } from '../../src/client/transport/http.ts'
import { WatchedHistory } from '../../src/client/watch/history.ts'
import { fetchQuorumPosition } from '../../src/client/watch/position.ts'

const POLLED = { index: 48, events: [], clusterId: 'one' }

/** A cluster that gives one answer to the question whether a server lags. */
function cluster(answer: () => { readonly index: number; readonly clusterId: string }) {
  return () => fetchQuorumPosition({ request: async () => answer() } as unknown as Http, '/a', undefined)
}

function failing(retriable: boolean) {
  return cluster(() => {
    throw new ClientError('MUSTER_CLIENT_BAD_ANSWER', 'no', { definite: true, retriable })
  })
}

test.each([
  ['intact if a quorum has reached the last seen index', { index: 50, clusterId: 'one' }, 'lagging'],
  ['lost if a quorum has not reached the last seen index', { index: 49, clusterId: 'one' }, 'gone'],
  ['lost if another cluster responds', { index: 90, clusterId: 'other' }, 'gone'],
  ['intact if the response has no index or cluster id', { index: 0, clusterId: '' }, 'lagging'],
])("when a server's index is behind the watch, the history counts as %s", async (_, answer, kind) => {
  const history = new WatchedHistory({ index: 50, clusterId: 'one' })
  expect(
    await history.verify(
      POLLED,
      cluster(() => answer),
    ),
  ).toMatchObject({ kind })
})

test('assumes that the server lags if the quorum read is denied, and throws if it fails with a retriable error', async () => {
  const history = new WatchedHistory({ index: 50, clusterId: 'one' })
  expect(await history.verify(POLLED, failing(false))).toEqual({ kind: 'lagging' })
  await expect(history.verify(POLLED, failing(true))).rejects.toThrow(ClientError)
})

test('makes no quorum read when the server is not behind the watch', async () => {
  const history = new WatchedHistory({ index: 48, clusterId: 'one' })
  expect(await history.verify(POLLED, failing(true))).toEqual({ kind: 'same' })
  expect(await history.verify({ ...POLLED, index: 0 }, failing(true))).toEqual({ kind: 'same' })
})
