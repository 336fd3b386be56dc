/** Which error a caller gets when the servers fail in different ways. */
import { expect, test } from 'vitest'
import { clientOf, errorOf, startOdd } from '../support/odd-server.ts'
import { deadPort } from '../support/tcp-proxy.ts'

test('a dead member that is asked last does not hide the refusal of another', async () => {
  const message = 'ask again in 2 s (MUSTER_MEMBERS_UNSETTLED)'
  const { url } = await startOdd((_, response) =>
    response.writeHead(500, { 'content-type': 'application/json' }).end(JSON.stringify({ message })),
  )
  const client = clientOf([url, `http://127.0.0.1:${await deadPort()}`], {
    retry: { attemptsMax: 2 },
    timeoutMs: 30_000,
  })
  expect(await errorOf(client.members.remove('1a'))).toMatchObject({ sentence: message, definite: true })
})

test('an error response without a message is reported by its status alone', async () => {
  const { url } = await startOdd((_, response) => response.writeHead(503).end('{"health":"false"}'))
  expect((await errorOf(clientOf([url]).members.list())).message).toBe('status 503')
})
