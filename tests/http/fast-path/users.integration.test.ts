/**
 * Tests the fast path with auth enabled and over TLS. It serves only authenticated, authorized callers, with the same responses as
 * `node:http`.
 *
 * `TEST_SEED=n` replays a failed run.
 */

import { scryptSync } from 'node:crypto'
import { once } from 'node:events'
import { createConnection } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { formatBasic } from '../../../src/auth/basic.ts'
import { putRole, putUser } from '../../../src/auth/records.ts'
import type { AuthPut } from '../../../src/store/commands/command.ts'
import { Prng } from '../../sim/prng.ts'
import {
  authority,
  type BothWays,
  comparable,
  drawRequest,
  NOT_PLAIN,
  pick,
  startBothWays,
  type Transport,
} from '../../support/both-ways.ts'
import { eventually } from '../../support/eventually.ts'
import { requestText } from '../../support/http-member.ts'
import { parseAnswer, type RawConnection } from '../../support/raw-http.ts'
import { cases, SEED } from '../../support/search.ts'

const ROUNDS = cases(200)

/** At the lowest cost, since wrong passwords are hashed each time. */
function hashOf(password: string): string {
  const key = scryptSync(password, 'sal', 33, { N: 2, r: 1, p: 1 })
  return `$scrypt$ln=1,r=1,p=1$${btoa('sal')}$${key.toString('base64')}`
}

function login(user: string, password = 'pw'): string[] {
  return [`Authorization: ${formatBasic({ user, password: Buffer.from(password) })}`]
}

function change({ member }: BothWays, ...puts: AuthPut[]): void {
  member.apply({ kind: 'auth', prevAuthIndex: member.store.auth.index, puts })
}

async function startWithUsers(transport: Transport): Promise<BothWays> {
  const ways = await startBothWays(transport)
  change(
    ways,
    putUser({ user: 'root', hash: hashOf('pw'), roles: ['root'] }),
    putUser({ user: 'al', hash: hashOf('pw'), roles: ['al'] }),
    putRole({ role: 'al', permissions: { kv: { read: ['/a', '/d*'], write: ['/b', '/d/b', '/none'] } } }),
    putRole({ role: 'guest', permissions: { kv: { read: ['/b', '/'], write: ['/d/a'] } } }),
    { key: 'enabled', value: 'true' },
  )
  return ways
}

async function statusOf(connection: RawConnection, target: string, headers: readonly string[] = []): Promise<number> {
  return parseAnswer(await connection.send(requestText('GET', target, undefined, headers)).answer()).status
}

test.for<Transport>(['tcp', 'tls', 'certificates'])(
  `over %s with auth, ${ROUNDS} random requests (seed ${SEED}) match between the fast path and node:http`,
  { timeout: 60_000 },
  async (transport) => {
    const random = new Prng(SEED)
    const [fast, other] = [await startWithUsers(transport), await startWithUsers(transport)]
    const [al = ''] = login('al')
    const odd = [login('al', 'no'), ['Authorization: '], ['Authorization:  '], [`${al} `], [al, ...login('root')]]
    for (let round = 0; round < ROUNDS;) {
      const cn = pick(random, ['al', 'root', 'stranger'])
      const [connection, control] = [await fast.connect(cn), await other.connect(cn)]
      // Some requests leave their connection to node:http, or end it.
      for (const before = fast.ordinary.count; fast.ordinary.count === before; round++) {
        const [method, target, body] = drawRequest(random)
        const headers = pick(random, [[], login('al'), login('root'), login('root'), pick(random, odd)])
        const answer = await connection.send(requestText(method, target, body, headers)).answer()
        const wanted = await control.send(requestText(method, target, body, [...headers, ...NOT_PLAIN])).answer()
        const note = `TEST_SEED=${SEED}, request ${round}: ${method} ${target} ${headers} as ${cn}`
        expect(comparable(answer), note).toBe(comparable(wanted))
      }
    }
    expect(other.ordinary.count - fast.ordinary.count).toBeGreaterThan(ROUNDS / 10)
    expect(fast.member.store.stats).toEqual(other.member.store.stats)
  },
)

test.for<[string, AuthPut]>([
  ['a changed password', putUser({ user: 'al', hash: hashOf('new'), roles: ['al'] })],
  ['a removed user', { key: 'users/al', value: undefined }],
  ['a revoked role', putUser({ user: 'al', hash: hashOf('pw'), roles: [] })],
  ['a revoked permission', putRole({ role: 'al', permissions: { kv: { read: [], write: ['/a'] } } })],
])('%s takes effect on the next request of an open connection', async ([, put]) => {
  const ways = await startWithUsers('tcp')
  expect(await statusOf(await ways.connect(), '/v2/keys/a', login('al'))).toBe(404)
  const connection = await ways.connect()
  expect(await statusOf(connection, '/v2/keys/a', login('al'))).toBe(404)
  expect(ways.ordinary.count).toBe(1)
  change(ways, put)
  expect(await statusOf(connection, '/v2/keys/a', login('al'))).toBe(401)
})

test('serves the user named in a client certificate until that user is deleted', async () => {
  const ways = await startWithUsers('certificates')
  const connection = await ways.connect('al')
  expect(await statusOf(connection, '/v2/keys/a')).toBe(404)
  expect(ways.ordinary.count).toBe(0)
  change(ways, { key: 'users/al', value: undefined })
  expect(await statusOf(connection, '/v2/keys/a')).toBe(401)
})

test('read permission on a key allows neither a recursive read nor a write', async () => {
  const ways = await startWithUsers('certificates')
  expect(await statusOf(await ways.connect('al'), '/v2/keys/a?recursive=true')).toBe(401)
  const writer = (await ways.connect('al')).send(requestText('DELETE', '/v2/keys/a'))
  expect(parseAnswer(await writer.answer()).status).toBe(401)
})

test('a corrupt TLS record closes the connection', async () => {
  const { port, server } = await startBothWays('tls')
  const under = createConnection({ port, host: '127.0.0.1' })
  const secure = connectTls({ socket: under, ca: authority.cert, host: '127.0.0.1', allowHalfOpen: true })
  onTestFinished(() => void secure.destroy())
  secure.on('error', () => {}).write(requestText('GET', '/v2/keys/a'))
  await once(secure, 'data')
  under.write(Buffer.concat([Buffer.from([23, 3, 3, 0, 32]), Buffer.alloc(32)]))
  await eventually('the connection to be gone', () => server.connections === 0)
})
