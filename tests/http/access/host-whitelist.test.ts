/** Tests `--host-whitelist`, which limits the host names that clients may use. */
import { type IncomingMessage, ServerResponse } from 'node:http'
import { hostname } from 'node:os'
import { describe, expect, onTestFinished, test } from 'vitest'
import { withHostCheck } from '../../../src/http/access/host-whitelist.ts'
import { startHttp } from '../../support/http-member.ts'
import { exchange, parseAnswer, RawConnection } from '../../support/raw-http.ts'

async function ask(port: number, host: string, target = '/v2/keys/', headers: readonly string[] = []) {
  const lines = [`GET ${target} HTTP/1.1`, `Host: ${host}`, ...headers]
  return parseAnswer(await exchange(port, `${lines.join('\r\n')}\r\n\r\n`))
}

test('serves only hosts on the whitelist and returns 421 for others, on any path and port', async () => {
  const http = await startHttp({ hostWhitelist: ['a.example', '::1'] })
  onTestFinished(() => http.close())
  for (const host of ['a.example', 'a.example:2379', '[::1]:4001']) {
    expect((await ask(http.port, host)).status, host).toBe(200)
  }
  for (const [host, target] of [
    ['A.example', '/v2/keys/'],
    ['evil.example:2379', '/health'],
    ['a.example.', '/v2//keys'],
  ] as const) {
    const { status, headers, body } = await ask(http.port, host, target)
    expect(status, host).toBe(421)
    expect(headers['x-content-type-options']).toBe('nosniff')
    expect(body).toContain(JSON.stringify(host.replace(':2379', '')))
  }
})

test.each([[[]], [['*']], [['a.example', '*']]])('serves any host when the whitelist is %j', async (hostWhitelist) => {
  const http = await startHttp({ hostWhitelist })
  onTestFinished(() => http.close())
  expect((await ask(http.port, 'b.example')).status).toBe(200)
})

describe('host checks without a whitelist', () => {
  const CHROMIUM = 'User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0'
  const GZIP = 'Accept-Encoding: gzip, deflate'

  /** The key is a short value, which is answered without node:http if nothing speaks against that. */
  async function start(hostWhitelist: readonly string[] = []): Promise<number> {
    const http = await startHttp({ hostWhitelist, ownNames: ['Member.example'] })
    onTestFinished(() => http.close())
    await http.ask('PUT', '/v2/keys/k', 'value=secret')
    return http.port
  }

  test.each([
    [[CHROMIUM]],
    [['Origin: http://other.test']],
    [['Sec-Fetch-Site: same-origin']],
    [['User-Agent: curl/8', 'Accept-Language: en-US,en;q=0.5', GZIP]],
    [['User-Agent: node', 'Accept-Language: *', GZIP]],
    [['User-Agent: curl/8', 'Accept-Language: ', GZIP]],
    [[CHROMIUM, 'X-Forwarded-Host: localhost', 'X-Forwarded-For: 10.0.0.1']],
  ])('a browser that uses an unknown host name gets 421 with a hint about --host-whitelist: %j', async (headers) => {
    const port = await start()
    for (const target of ['/v2/keys/k', '/muster/v1/export']) {
      const { status, body } = await ask(port, 'other.test:2379', target, headers)
      expect(status, target).toBe(421)
      expect(body).toMatch(/"other\.test".*--host-whitelist/s)
    }
  })

  test.each(['UNHEARD /v2/keys/k', 'CONNECT /v2/keys/k', 'GET /v2/keys/\xc3\xa4'])(
    'a browser is also rejected on a connection where the request %j had to be parsed again',
    async (line) => {
      const connection = await RawConnection.open(await start())
      onTestFinished(() => connection.close())
      for (const asked of [line, 'GET /v2/keys/k']) {
        connection.send(`${asked} HTTP/1.1\r\nHost: other.test\r\n${CHROMIUM}\r\n\r\n`)
        expect(parseAnswer(await connection.answer()).status, asked).toBe(421)
      }
    },
  )

  test.each([
    [['User-Agent: curl/8', 'Accept: */*']],
    [['User-Agent: python-requests/2.28.1', GZIP]],
    [['User-Agent: Go-http-client/1.1', 'Referer: http://other.test/v2//keys/k']],
    [['User-Agent: node', 'Accept-Language: *', 'Sec-Fetch-Mode: cors', GZIP]],
    [['User-Agent: Deno/2.1.4', 'Accept-Language: *', 'Accept-Encoding: gzip,br']],
    [['User-Agent: Mozilla/5.0 (Windows NT; Windows NT 10.0; en-US) WindowsPowerShell/5.1']],
  ])('a non-browser client may use any host name: %j', async (headers) => {
    expect((await ask(await start(), 'other.test', '/v2/keys/k', headers)).status).toBe(200)
  })

  test("a browser may use IP addresses and the member's own names, but not lookalike names", async () => {
    const port = await start()
    const own = ['localhost:1', 'LOCALHOST.', 'a.localhost', '127.0.0.1', '[::1]:1', hostname(), 'member.example']
    for (const host of own) expect((await ask(port, host, '/v2/keys/k', [CHROMIUM])).status, host).toBe(200)
    for (const host of ['localhost.other.test', '127.0.0.1.other.test', 'notlocalhost', 'a.member.example'])
      expect((await ask(port, host, '/v2/keys/k', [CHROMIUM])).status, host).toBe(421)
  })

  test('only an origin allowed by --cors may use any host name', async () => {
    const http = await startHttp({ cors: ['http://app.test'] })
    onTestFinished(() => http.close())
    expect((await ask(http.port, 'other.test', '/v2/keys/', ['Origin: http://app.test'])).status).toBe(200)
    expect((await ask(http.port, 'other.test', '/v2/keys/', ['Origin: http://other.test'])).status).toBe(421)
  })

  test('an explicit whitelist replaces the default host names', async () => {
    for (const list of [['*'], ['other.test', 'a']])
      expect((await ask(await start(list), 'other.test', '/v2/keys/k', [CHROMIUM])).status).toBe(200)
  })

  test.each([
    [{ localAddress: '172.17.0.2' }, 'other.test', false],
    [{ localAddress: '172.17.0.2' }, 'certified.test', true],
    [{ localAddress: '127.0.0.1', encrypted: true }, 'other.test', true],
  ])('for a browser on socket %j with host %s, whether the request is served is %s', (socket, host, expected) => {
    let isServed = false
    const request = { socket, headers: { host, origin: `http://${host}` }, resume() {} }
    const listener = withHostCheck([], () => (isServed = true), {
      hasCertificateFor: (name) => name === 'certified.test',
    })
    listener(request as unknown as IncomingMessage, new ServerResponse(request as unknown as IncomingMessage))
    expect(isServed).toBe(expected)
  })

  test('a browser with valid credentials may use any host name, but only while auth is enabled', async () => {
    const http = await startHttp()
    onTestFinished(() => http.close())
    const statusOf = async (login: string): Promise<number> =>
      (await ask(http.port, 'other.test', '/v2/keys/', [CHROMIUM, `Authorization: Basic ${btoa(login)}`])).status
    await http.ask('PUT', '/v2/auth/users/root', '{"user":"root","password":"r"}')
    expect(await statusOf('root:r')).toBe(421)
    await http.ask('PUT', '/v2/auth/enable')
    expect([await statusOf('root:r'), await statusOf('root:wrong')]).toEqual([200, 421])
  })
})
