/** Tests which error a caller gets when the servers fail in different ways. */
import { expect, onTestFinished, test } from 'vitest'
import { LoadingServer } from '../../src/http/loading-server.ts'
import { clientOf, errorOf, startOdd, startRig } from '../support/odd-server.ts'
import { deadPort } from '../support/tcp-proxy.ts'

test("reports one member's rejection instead of a later connection error from another member", async () => {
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

test.for([
  [{ message: 'any wording', code: 'MUSTER_MEMBERS_UNSETTLED' }, 'MUSTER_MEMBERS_UNSETTLED', true],
  [{ message: 'any wording', code: 'MUSTER_LAST_MEMBER' }, 'MUSTER_LAST_MEMBER', true],
  [{ message: 'timed out (MUSTER_LAST_MEMBER)', code: 'MUSTER_TIMEOUT' }, 'MUSTER_TIMEOUT', false],
  [{ message: 'as 1.3.0 writes it (MUSTER_LAST_MEMBER)' }, 'MUSTER_LAST_MEMBER', true],
  [{ message: 'Internal Server Error' }, undefined, false],
])(
  'the code of a failed membership change decides whether the error is definite: %j',
  async ([body, condition, definite]) => {
    const { url } = await startOdd((_, response) => response.writeHead(500).end(JSON.stringify(body)))
    const client = clientOf([url], { retry: { attemptsMax: 1 } })
    expect(await errorOf(client.members.remove('1a'))).toMatchObject({ condition, definite })
  },
)

test('an error response without a message is reported by its status alone', async () => {
  const { url } = await startOdd((_, response) => response.writeHead(503).end('{"health":"false"}'))
  expect((await errorOf(clientOf([url]).members.list())).message).toBe('status 503')
})

test('a write fails over to the next member if the first is still starting', async () => {
  const loading = () => ({ phase: 'joining', rows: 0, share: 0, sentence: 'waiting' })
  const log = { debug() {}, info() {}, warn() {}, error() {} }
  const starting = new LoadingServer({
    log,
    limits: {},
    hostWhitelist: [],
    name: 'm1',
    version: '',
    getProgress: loading,
  })
  onTestFinished(() => starting.close())
  await starting.clients.listen([new URL('http://127.0.0.1:0')])
  const { client } = await startRig(starting.clients.addresses()[0].origin)
  expect((await client.set('/a', '1')).value).toBe('1')
})
