/** Tests that a route's declarations are enforced without any code in its handler. */
import { expect, onTestFinished, test } from 'vitest'
import { registeredRoutes } from '../../../scripts/routes.ts'
import { parseBoundedJson } from '../../../src/http/request/bounded-json.ts'
import { baseApp } from '../../../src/http/routing/base-app.ts'
import { enforceDeclarations, FOR_ANYONE } from '../../../src/http/routing/declarations.ts'
import { startChanges } from '../../support/changes-rig.ts'
import { FakeMember } from '../../support/fake-member.ts'
import { startHttp } from '../../support/http-member.ts'
import { exchange, parseAnswer } from '../../support/raw-http.ts'
import { startWithUsersOn } from '../../support/users-on.ts'

test('registering a route throws if it lacks a required declaration or schema', () => {
  const app = baseApp()
  enforceDeclarations(app, {})
  for (const config of [undefined, { access: 'root' }, { bodyBytesMax: 1 }]) {
    expect(() => app.post('/new', { config }, () => '')).toThrow('must declare')
  }
  expect(() => app.get('/muster/v1/new', FOR_ANYONE, () => '')).toThrow('must have a schema')
  expect(() => app.get('/new', FOR_ANYONE, () => '')).not.toThrow()
})

test('rejects an unauthenticated client before its body is sent, except on routes with per-key access', async () => {
  const { url } = await startWithUsersOn(['/app/*'])
  const routes = (await registeredRoutes()).filter(
    ({ config }) => config.bodyBytesMax > 0 && config.access !== 'perKey',
  )
  expect(routes.map((route) => route.url)).toContain('/muster/v1/txn')
  // It refuses every caller, and reads a small body for the service's name.
  const open = routes.filter(({ config }) => config.access === 'anyone')
  expect(open).toMatchObject([{ url: '/v1/agent/service/register', config: { bodyBytesMax: 64 * 1024 } }])
  for (const route of routes.filter((each) => !open.includes(each))) {
    for (const login of ['', `Authorization: Basic ${btoa('al:wrong')}\r\n`]) {
      const head = `${route.method} ${route.url} HTTP/1.1\r\nHost: a\r\n${login}Content-Length: 1000\r\n\r\n`
      expect(parseAnswer(await exchange(Number(new URL(url).port), head)).status, head).toBe(401)
    }
  }
})

test('limits JSON value count and nesting before parsing, and ignores the contents of strings', async () => {
  const { post } = await startChanges()
  // Neither is complete, so parsing would end in another error.
  expect((await post('txn', `{"changes":[${'{},'.repeat(150_000)}`)).body.cause).toContain('200000 values')
  expect((await post('revert', `["\\\\",${'['.repeat(40)}`)).body.cause).toContain('levels of nesting')
  const texts = [`"${'[,'.repeat(150_000)}`, '\\', '{'.repeat(40)]
  expect(parseBoundedJson(JSON.stringify(texts))).toEqual(texts)
})

test('logs a failed request without its query string', async () => {
  const lines = []
  const member = Object.assign(new FakeMember(), { members: () => undefined })
  const http = await startHttp(
    { log: { error: (fields) => lines.push(fields) }, consul: { datacenter: 'dc1' } },
    member,
  )
  onTestFinished(() => http.close())
  expect((await http.ask('GET', '/v1/status/peers?token=al:hush')).status).toBe(500)
  expect(lines).toMatchObject([{ url: '/v1/status/peers' }])
})

test('parses a form with very many parameters in bounded CPU time, and rejects more than 100000', async () => {
  const http = await startHttp()
  onTestFinished(() => http.close())
  const before = process.cpuUsage()
  expect((await http.ask('PUT', '/v2/keys/a', `${'a&'.repeat(99_999)}${'b'.repeat(9_000_000)}`)).status).toBe(201)
  expect(process.cpuUsage(before).user, 'microseconds of CPU').toBeLessThan(5_000_000)
  expect((await http.ask('PUT', '/v2/keys/a', 'a&'.repeat(100_001))).body).toContain('at most 100000 parameters')
})

test('percent escapes in a query parameter decode to the same key as in a path', async () => {
  const http = await startHttp()
  onTestFinished(() => http.close())
  await http.ask('PUT', '/v2/keys/a%20%ff', 'value=1')
  expect((await http.ask('GET', '/muster/v1/export?path=a%20%ff')).status).toBe(200)
})
