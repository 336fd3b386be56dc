/** Tests `/muster/v1/status?digest=true`, which is expensive and open to all callers. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { parseAnswer } from '../../support/raw-http.ts'

const DIGEST = requestText('GET', '/muster/v1/status?digest=true')

let http: HttpMember
/** Digests begun, and how many of them at a time. */
let begun: number
let most: number
/** In how many pieces the last digest was made, each after others had their turn. */
let pieces: number
/** A digest that has begun goes on, but does not end before this is false. */
let held: boolean

beforeEach(async () => {
  http = await startHttp({ limits: { sliceMsMax: 1, listingsMax: 6 } })
  for (let folder = 0; folder < 50; folder++) {
    for (let key = 0; key < 200; key++) put(`/f${folder}/_k${key}`, 'v'.repeat(100))
  }
  begun = 0
  most = 0
  held = false
  let open = 0
  const { store } = http.member
  const make = store.digestSteps.bind(store)
  store.digestSteps = () => {
    begun += 1
    open += 1
    most = Math.max(most, open)
    const steps = make()
    return (function* () {
      try {
        pieces = 0
        let next = steps.next()
        for (; next.done !== true; next = steps.next()) {
          pieces += 1
          yield
        }
        while (held) yield
        return next.value
      } finally {
        open -= 1
      }
    })()
  }
})

afterEach(() => http.close())

function put(path: string, value: string): void {
  http.member.apply({ kind: 'set', path, value, dir: false, ttl: undefined, refresh: false })
}

test('the digest covers the whole store, including hidden keys, at the reported index', async () => {
  const { store } = http.member
  const before = { digest: store.digest(), storeIndex: store.storeIndex }
  const connection = await http.connect()
  const first = connection.send(DIGEST).answer()
  const other = await http.connect()
  await other.send(requestText('GET', '/version')).answer()
  put('/f1/_k1', 'other')
  expect(JSON.parse(parseAnswer(await first).body)).toMatchObject(before)
  const after = await http.ask('GET', '/muster/v1/status?digest=true')
  expect(JSON.parse(after.body)).toMatchObject({ digest: store.digest(), storeIndex: before.storeIndex + 1 })
  expect(store.digest()).not.toBe(before.digest)
})

test('concurrent digest requests share one computation, which does not block other requests', async () => {
  const connections = await Promise.all(Array.from({ length: 6 }, () => http.connect()))
  held = true
  for (const connection of connections.slice(0, 3)) connection.send(DIGEST)
  const other = await http.connect()
  const readKey = async (): Promise<void> => {
    const { status } = parseAnswer(await other.send(requestText('GET', '/v2/keys/f1/_k1')).answer())
    expect(status).toBe(200)
  }
  while (begun === 0) await readKey()
  for (const connection of connections.slice(3)) connection.send(DIGEST)
  for (let n = 0; n < 20; n++) await readKey()
  expect({ begun, said: connections.map(({ text }) => text).join('') }).toEqual({ begun: 1, said: '' })
  held = false
  for (const connection of connections) expect(parseAnswer(await connection.answer()).status).toBe(200)
  expect({ begun, most }).toEqual({ begun: 2, most: 1 })
  expect(pieces).toBeGreaterThan(10)
})

test('returns 503 when too many digest requests are waiting', async () => {
  held = true
  const first = (await http.connect()).send(DIGEST)
  await eventually('a digest that has begun', () => begun === 1)
  const connections = await Promise.all(Array.from({ length: 7 }, () => http.connect()))
  for (const connection of connections) connection.send(DIGEST)
  // Six wait for the next one.
  const answers = connections.map((connection) => connection.answer())
  expect(parseAnswer(await Promise.race(answers)).status).toBe(503)
  held = false
  expect(parseAnswer(await first.answer()).status).toBe(200)
  const statuses = (await Promise.all(answers)).map((answer) => parseAnswer(answer).status)
  expect(statuses.sort()).toEqual([200, 200, 200, 200, 200, 200, 503])
})

test('serves the next digest request after a client disconnects during a computation', async () => {
  const connection = await http.connect()
  connection.send(DIGEST)
  const other = await http.connect()
  while (begun === 0) await other.send(requestText('GET', '/version')).answer()
  connection.close()
  const answer = await http.ask('GET', '/muster/v1/status?digest=true')
  expect(JSON.parse(answer.body).digest).toBe(http.member.store.digest())
})
