/** fastify's routes are built after the ports are open, and no client can tell. */
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import * as app from '../../../src/http/routing/app.ts'
import { type HttpMember, requestText, startHttp } from '../../support/http-member.ts'

afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

/** Its routes are not built until a request needs them, or the test lets time pass. */
async function start(): Promise<HttpMember> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const http = await startHttp()
  onTestFinished(() => http.close())
  return http
}

test('keys are served without the routes, which are then built unasked', async () => {
  const build = vi.spyOn(app, 'buildApp')
  const http = await start()
  expect((await http.ask('PUT', '/v2/keys/a', 'value=1')).status).toBe(201)
  expect(build).not.toHaveBeenCalled()
  vi.advanceTimersByTime(1000)
  expect(build).toHaveBeenCalledOnce()
})

test('requests that come before the routes share one build, and keep their bodies and their order', async () => {
  const build = vi.spyOn(app, 'buildApp')
  const connection = await (await start()).connect()
  const body = '{"Level":"DEBUG"}'
  connection.send(
    requestText('PUT', '/config/local/log', body, ['Content-Type: application/json']) +
      requestText('GET', '/v2/keys/none') +
      requestText('GET', '/health'),
  )
  const text = await connection.until('three answers', (some) => some.includes('"health"'))
  expect(text.match(/(?<=HTTP\/1\.1 )\d+/g)).toEqual(['204', '404', '200'])
  expect(build).toHaveBeenCalledOnce()
})

test('a server that is closed builds no routes', async () => {
  const build = vi.spyOn(app, 'buildApp')
  await (await start()).close()
  vi.advanceTimersByTime(1000)
  expect(build).not.toHaveBeenCalled()
})
