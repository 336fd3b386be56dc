/** Tests that only a few large writes run at a time, and that small requests are served between them. */

import { EventEmitter } from 'node:events'
import type { ServerResponse } from 'node:http'
import { setImmediate as nextPass } from 'node:timers/promises'
import { afterEach, expect, test } from 'vitest'
import { SharedLimit } from '../../../src/http/clients/shared-limit.ts'
import { LargeWriteQueue } from '../../../src/http/keys/large-write-queue.ts'
import { HTTP_LIMITS, type HttpLimits } from '../../../src/http/limits.ts'
import { eventually } from '../../support/eventually.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'
import { parseAnswer, type RawConnection } from '../../support/raw-http.ts'

let http: HttpMember

async function start(limits: Partial<HttpLimits> = {}): Promise<void> {
  http = await startHttp({ limits: { largeWritesBytesMax: 100_000, ...limits } })
  http.member.holds = true
}

afterEach(() => http.close())

/** Sends a write of so many bytes on a connection of its own. */
async function write(key: string, bytes: number): Promise<RawConnection> {
  const connection = await http.connect()
  return connection.send(requestText('PUT', `/v2/keys/${key}`, 'value='.padEnd(bytes, 'x')))
}

function held(count: number): Promise<unknown> {
  return eventually(`${count} writes under way`, () => http.member.held.length === count)
}

/** Gives what was just asked for the time to come as far as it can. */
async function settle(): Promise<void> {
  for (let n = 0; n < 10; n++) await http.ask('GET', '/version')
}

test('large writes run one at a time, and small writes bypass the queue', async () => {
  await start()
  const large = [await write('a', 150_000)]
  await held(1)
  large.push(await write('b', 150_000), await write('c', 150_000))
  await settle()
  expect(http.member.held).toHaveLength(1)
  const small = await write('small', 100)
  await held(2)
  http.member.held.pop()?.()
  expect(parseAnswer(await small.answer()).status).toBe(201)
  for (const connection of large) {
    await held(1)
    await settle()
    expect(http.member.held).toHaveLength(1)
    http.member.held.shift()?.()
    expect(parseAnswer(await connection.answer()).status).toBe(201)
  }
})

test('large writes run concurrently if they fit in the byte budget together', async () => {
  await start()
  const connections = await Promise.all(['a', 'b', 'c'].map((key) => write(key, 40_000)))
  await held(2)
  await settle()
  expect(http.member.held).toHaveLength(2)
  http.member.release()
  for (const connection of connections) expect(parseAnswer(await connection.answer()).status).toBe(201)
})

test('starts a bounded number of large writes per event loop iteration', async () => {
  await start()
  const large = new LargeWriteQueue(HTTP_LIMITS, new SharedLimit(HTTP_LIMITS.bodiesBytesMax))
  let begun = 0
  const count = (): void => {
    begun += 1
  }
  for (let n = 0; n < 10; n++)
    large.add(Object.assign(new EventEmitter(), { req: { socket: {} } }) as ServerResponse, 32 * 1024, count, () => {})
  await nextPass()
  expect(begun).toBe(8)
  await nextPass()
  expect(begun).toBe(10)
})

test('rejects a write that waits longer than largeWaitMsMax, and does not apply it', async () => {
  await start({ largeWaitMsMax: 100 })
  const first = await write('a', 150_000)
  await held(1)
  const refused = parseAnswer(await (await write('b', 150_000)).answer())
  expect(refused.status).toBe(500)
  expect(JSON.parse(refused.body)).toMatchObject({
    errorCode: 300,
    cause: 'etcdserver: too many requests (largeWaitMsMax reached)',
  })
  http.member.release()
  expect(parseAnswer(await first.answer()).status).toBe(201)
  expect((await http.ask('GET', '/v2/keys/b')).status).toBe(404)
})

test('queued writes count toward bodiesBytesMax until their clients disconnect', async () => {
  await start({ bodiesBytesMax: 400_000 })
  const first = await write('a', 150_000)
  await held(1)
  const waiting = await write('b', 250_000)
  const refused = await eventually('a refusal', async () => {
    const connection = await write('c', 190_000)
    const answer = await Promise.race([connection.answer(), settle()])
    connection.close()
    return answer
  })
  expect(refused).toContain('bodiesBytesMax reached')
  // One that only closes may still wait for its answer.
  waiting.socket.resetAndDestroy()
  await settle()
  const last = await write('d', 190_000)
  await settle()
  http.member.release()
  for (const connection of [first, last]) expect(parseAnswer(await connection.answer()).status).toBe(201)
  expect((await http.ask('GET', '/v2/keys/b')).status).toBe(404)
})

test('a client that does not read its response does not block other large writes', async () => {
  await start({ bodyBytesMax: 20_000_000 })
  http.member.holds = false
  const idle = await http.connect()
  idle.socket.pause()
  idle.send(requestText('PUT', '/v2/keys/a', 'value='.padEnd(15_000_000, 'x')))
  await eventually('the write', () => http.member.store.tree.find('/a') !== undefined)
  expect(parseAnswer(await (await write('b', 150_000)).answer()).status).toBe(201)
})
