/** Tests `queueTicket`, which narrows the listing of a queue to the first ticket, a waiter's predecessor and the waiter's own. */
import { expect, onTestFinished, test } from 'vitest'
import { Prng } from '../../sim/prng.ts'
import { pick } from '../../support/both-ways.ts'
import { type HttpMember, startHttp } from '../../support/http-member.ts'
import { cases, SEED } from '../../support/search.ts'

async function startWith(paths: readonly string[], value = 'v'): Promise<HttpMember> {
  const http = await startHttp()
  onTestFinished(() => http.close())
  for (const path of paths) http.member.apply({ kind: 'set', path, value, dir: false, ttl: undefined, refresh: false })
  return http
}

async function keysAt(http: HttpMember, target: string): Promise<string[]> {
  const { node } = JSON.parse((await http.ask('GET', `/v2/keys${target}`)).body)
  return (node.nodes ?? []).map(({ key }) => key)
}

test(`lists the first, the previous and the own ticket by number, after random changes (seed ${SEED})`, async () => {
  const random = new Prng(SEED)
  const http = await startWith(['/q/other', '/q/_3', '/q/3x', '/q/-3'])
  const names = ['1', '00000000000000000002', '9', '10', '00000000000000000011', '100']
  for (let step = 0; step < cases(200); step++) {
    await http.ask(pick(random, ['PUT', 'PUT', 'DELETE']), `/v2/keys/q/${pick(random, names)}`)
    const all = await keysAt(http, '/q')
    const queue = names.filter((name) => all.includes(`/q/${name}`))
    const ticket = pick(random, [0, 5, 101, ...names.map(Number)])
    const wanted = [queue[0], queue.findLast((name) => +name < ticket), queue.find((name) => +name === ticket)]
    expect(await keysAt(http, `/q?quorum=${step % 2 === 0}&queueTicket=${ticket}`), `step ${step}`).toEqual(
      [...new Set(wanted)].filter((name) => name !== undefined).map((name) => `/q/${name}`),
    )
  }
})

test('shows the new predecessor when the old one is removed and the first ticket is the newest', async () => {
  const http = await startWith(['/q/2', '/q/3', '/q/4', '/q/1'])
  expect(await keysAt(http, '/q?queueTicket=4')).toEqual(['/q/1', '/q/3', '/q/4'])
  expect(await keysAt(http, '/q?queueTicket=3')).toEqual(['/q/1', '/q/2', '/q/3'])
  await http.ask('DELETE', '/v2/keys/q/3')
  expect(await keysAt(http, '/q?queueTicket=4')).toEqual(['/q/1', '/q/2', '/q/4'])
})

test.each([
  ['a queue that waits for a time slice', 10_001, 'v'],
  ['values that are sent in chunks', 9, 'v'.repeat(70_000)],
])('narrows %s', async (_, length, value) => {
  const http = await startWith(
    Array.from({ length }, (_, at) => `/q/${at + 1}`),
    value,
  )
  for (const quorum of [false, true])
    expect(await keysAt(http, `/q?queueTicket=7&quorum=${quorum}`)).toEqual(['/q/1', '/q/6', '/q/7'])
})

test('counts a directory as a ticket, and leaves its keys in the tree', async () => {
  const http = await startWith(['/1/a', '/2'])
  expect(await keysAt(http, '/?queueTicket=2')).toEqual(['/1', '/2'])
  await http.ask('PUT', '/v2/keys/1/b')
  expect(http.member.store.tree.find('/')?.children?.newestIndex).toBe(http.member.store.storeIndex)
})

test('has no effect on a key, and is refused unless it is a whole number', async () => {
  const http = await startWith(['/k'])
  expect((await http.ask('GET', '/v2/keys/k?queueTicket=1')).body).toBe((await http.ask('GET', '/v2/keys/k')).body)
  for (const ticket of ['', 'x', '-1', '1.5', `${2 ** 53}`]) {
    const { body } = await http.ask('GET', `/v2/keys/?queueTicket=${ticket}`)
    expect(JSON.parse(body), ticket).toMatchObject({ errorCode: 209, cause: 'invalid value for "queueTicket"' })
  }
})
