/**
 * Tests how a cluster that is low on disk space or memory behaves for clients. A fake reports the free space, so the tests need no root and
 * fill no disk.
 */
import pino from 'pino'
import { expect, onTestFinished, test } from 'vitest'
import { serverConfig } from '../../../src/entry/server-settings.ts'
import { startMember } from '../../../src/server/start/start-member.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { scratchDir } from '../../support/scratch.ts'

const GIB = 1024 ** 3

interface Home {
  readonly url: string
  freeBytes: number
}

async function startHomes(names: readonly string[], memories: readonly number[] = []): Promise<readonly Home[]> {
  const folder = await scratchDir()
  const ports = await Promise.all(names.map(async () => ({ client: await freePort(), peer: await freePort() })))
  const initialCluster = Object.fromEntries(names.map((name, at) => [name, `http://127.0.0.1:${ports[at]?.peer}`]))
  return Promise.all(
    names.map(async (name, at) => {
      const mine = ports[at] as { readonly client: number; readonly peer: number }
      const home: Home = { url: `http://127.0.0.1:${mine.client}`, freeBytes: 8 * GIB }
      const member = await startMember(
        serverConfig({ name, initialCluster }, `${folder}/${name}`, mine),
        pino({ level: 'silent' }),
        {
          isEmbedded: true,
          measureDiskSpace: async () => ({ freeBytes: home.freeBytes, totalBytes: 10 * GIB }),
          memoryBytes: memories[at] ?? GIB,
        },
      )
      onTestFinished(() => member.stop({ transfersLeadership: false }))
      await member.ready
      return home
    }),
  )
}

async function ask(home: Home, method: string, path: string, form?: Record<string, string>): Promise<string> {
  const answer = await fetch(`${home.url}${path}`, { method, ...(form && { body: new URLSearchParams(form) }) })
  return `${answer.status} ${await answer.text()}`
}

test('refuses writes that grow the store while a majority is low on disk, and recovers automatically', async () => {
  const homes = await startHomes(['m1', 'm2', 'm3'])
  const [a, b, c] = homes as readonly [Home, Home, Home]
  const keys = '/v2/keys/services/web/a'
  expect(await ask(a, 'PUT', keys, { value: '1.2.3.4', ttl: '600' })).toMatch(/^201 /)

  a.freeBytes = 0.2 * GIB
  await eventually('a warning', async () => (await ask(a, 'GET', '/health')).includes('WARNING MUSTER_LOW_SPACE'))
  // One small disk does not stop a cluster.
  expect(await ask(a, 'PUT', '/v2/keys/one', { value: 'x' })).toMatch(/^201 /)

  b.freeBytes = 0.2 * GIB
  for (const home of homes) {
    await eventually('a refusal at each member, also where there is room', async () => {
      const answer = await ask(home, 'POST', '/v2/keys/more', { value: 'x' })
      return answer.startsWith('500 {"errorCode":300,"message":"Raft Internal Error","cause":"etcdserver: no space')
    })
    expect(await ask(home, 'GET', '/health')).toMatch(/^200 \{"health":"true","reason":"WARNING MUSTER_/)
    expect(await ask(home, 'GET', keys)).toMatch(/^200 /)
    expect(await ask(home, 'GET', `${keys}?quorum=true`)).toMatch(/^200 /)
    expect(await ask(home, 'PUT', keys, { value: '1.2.3.4', ttl: '600' })).toMatch(/^200 /)
    expect(await ask(home, 'PUT', keys, { refresh: 'true', prevExist: 'true', ttl: '600' })).toMatch(/^200 /)
  }
  expect(await ask(c, 'GET', '/muster/v1/status')).toContain('"code":"MUSTER_NO_SPACE"')
  expect(await ask(c, 'DELETE', '/v2/keys/one')).toMatch(/^200 /)

  b.freeBytes = 8 * GIB
  for (const home of homes) {
    await eventually('writes again', async () =>
      (await ask(home, 'POST', '/v2/keys/more', { value: 'x' })).startsWith('201 '),
    )
  }
})

test('a leader that runs out of disk steps down, and catches up once space is freed', async () => {
  const homes = await startHomes(['m1', 'm2', 'm3'])
  const statusOf = async (home: Home) =>
    JSON.parse((await ask(home, 'GET', '/muster/v1/status')).slice(4)) as { role: string; storeIndex: number }
  const roles = await eventually('a leader', async () => {
    const all = await Promise.all(homes.map(statusOf))
    return all.some(({ role }) => role === 'leader') && all
  })
  const short = homes[roles.findIndex(({ role }) => role === 'leader')] as Home
  const other = homes.find((home) => home !== short) as Home
  short.freeBytes = 5 * 1024 * 1024
  await eventually('another leader, for a leader writes', async () => {
    const text = await ask(short, 'GET', '/muster/v1/status')
    return text.includes('takes no changes') && !text.includes('"role":"leader"')
  })
  const { storeIndex } = await statusOf(short)
  for (let at = 0; at < 20; at += 1) expect(await ask(other, 'POST', '/v2/keys/more', { value: 'x' })).toMatch(/^201 /)
  expect((await statusOf(short)).storeIndex).toBe(storeIndex)
  short.freeBytes = 8 * GIB
  const now = (await statusOf(other)).storeIndex
  await eventually('it to catch up', async () => (await statusOf(short)).storeIndex >= now)
})

test('the store stops growing at the limit of the member with the least memory, until keys are deleted', async () => {
  const homes = await startHomes(['m1', 'm2', 'm3'], [GIB, GIB, 8 * 2 ** 20])
  const [a, , small] = homes as readonly [Home, Home, Home]
  await eventually('the limit to be known', async () =>
    (await ask(a, 'GET', '/metrics')).includes(`muster_store_memory_limit_bytes ${2 ** 20}`),
  )
  const value = 'x'.repeat(4000)
  const put = (home: Home, at: number) => ask(home, 'PUT', `/v2/keys/k/${at}?noValueOnSuccess=true`, { value })
  let count = 0
  while (count < 1000 && (await put(a, count)).startsWith('201 ')) count += 1
  expect(count).toBeGreaterThan(230)
  expect(count).toBeLessThan(260)
  await eventually('a warning', async () => (await ask(small, 'GET', '/muster/v1/status')).includes('LOW_MEMORY'))
  await eventually('an alarm', async () => (await ask(a, 'GET', '/muster/v1/status')).includes('no memory for more'))
  expect(await put(a, count)).toContain('etcdserver: no space (delete keys, or give the members more memory)')
  for (const home of homes) expect(await put(home, 0)).toMatch(/^200 /)

  expect(await ask(small, 'DELETE', '/v2/keys/k?recursive=true')).toMatch(/^200 /)
  for (const home of homes) {
    await eventually('writes again', async () => (await put(home, count++)).startsWith('201 '))
    await eventually('no alarm', async () => (await ask(home, 'GET', '/health')).trim() === '200 {"health":"true"}')
  }
})
