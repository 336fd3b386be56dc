/** Runs `muster console` as a process. Tests which URL it opens, which requests it serves and how it exits. */
import { chmod, readFile, writeFile } from 'node:fs/promises'
import { createServer, type IncomingHttpHeaders, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type Child, NODE } from '../support/child.ts'
import { MUSTER } from '../support/commands.ts'
import { eventually } from '../support/eventually.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

function start(words: readonly string[], env: NodeJS.ProcessEnv = {}): Child {
  return startChild(NODE, [MUSTER, 'console', ...words], { env })
}

async function muster(words: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const child = start(words, env)
  const { code } = await child.exited
  return { code, stdout: child.stdout, stderr: child.stderr }
}

/** A server that says what it was asked, but for paths of `missing`. */
function startEcho(missing = /^$/): Promise<string> {
  return serve((request, response) => {
    const { method, url = '', headers } = request
    response.writeHead(missing.test(url) ? 404 : 200, { 'access-control-allow-origin': '*' })
    response.end(JSON.stringify({ method, url, headers }))
  })
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('opens the browser at the first endpoint that serves a console', async () => {
  const folder = await scratchDir()
  const opened = join(folder, 'opened')
  await writeFile(join(folder, 'xdg-open'), `#!/bin/sh\nprintf %s "$1" >${opened}.new && mv ${opened}.new ${opened}\n`)
  await chmod(join(folder, 'xdg-open'), 0o755)
  const env = { PATH: `${folder}:${process.env['PATH']}`, DISPLAY: ':none' }
  const etcd = await startEcho(/./)
  const member = await startEcho()
  const said = await muster(['--endpoints', `${etcd},${member}`], env)
  expect(said).toEqual({ code: 0, stdout: `${member}/muster/console/\n`, stderr: '' })
  expect(await eventually('the browser', () => readFile(opened, 'utf8').catch(() => false))).toBe(
    `${member}/muster/console/`,
  )
  const none = await muster(['--endpoints', etcd], env)
  expect(none).toMatchObject({ code: 1, stdout: '' })
  expect(none.stderr).toContain(`${etcd} has no console: muster console --listen :8080 --endpoints ${etcd} serves one`)
})

test('proxies same-origin requests, rejects cross-origin requests and exits with 0 on SIGTERM', async () => {
  const member = await startEcho()
  const child = start(['--no-open', '--cluster', `prod=http://127.0.0.1:1,${member}`])
  const [, url = ''] = await child.untilOutput(/^(http:\/\/127\.0\.0\.1:\d+)\/muster\/console\/$/m)
  const pass = async (headers: Record<string, string> = {}, method = 'PUT') => {
    const target = `${url}/clusters/prod/v2/keys/a%2Fb?x=1`
    const response = await fetch(target, { method, headers, ...(method === 'PUT' ? { body: 'value=1' } : {}) })
    return { status: response.status, text: await response.text() }
  }
  const { status, text } = await pass({ authorization: 'Basic YTpi', cookie: 'of=another port', origin: url })
  expect(status).toBe(200)
  const asked = JSON.parse(text) as { readonly headers: IncomingHttpHeaders }
  expect(asked).toMatchObject({ method: 'PUT', url: '/v2/keys/a%2Fb?x=1', headers: { authorization: 'Basic YTpi' } })
  const names = Object.keys(asked.headers).sort()
  expect(names).toEqual(['accept', 'authorization', 'connection', 'content-length', 'content-type', 'host'])
  expect(asked.headers.host).toBe(member.slice('http://'.length))

  for (const method of ['PUT', 'GET']) {
    expect((await pass({ 'sec-fetch-site': 'cross-site' }, method)).status).toBe(403)
    expect((await pass({ 'sec-fetch-site': 'same-site' }, method)).status).toBe(403)
    expect((await pass({ origin: 'http://elsewhere.example' }, method)).status).toBe(403)
  }
  // Behind a proxy that replaces Host: only its own pages, and only under one of its names.
  expect((await pass({ origin: 'http://localhost:1' })).status).toBe(403)
  expect((await pass({ origin: 'http://localhost:1', 'x-muster-console': '1' })).status).toBe(200)
  expect((await pass({ origin: 'http://elsewhere.example', 'x-muster-console': '1' })).status).toBe(403)
  expect((await pass({ accept: 'text/html,*/*;q=0.8' }, 'GET')).status).toBe(403)
  expect((await fetch(`${url}/clusters/other/v2/keys/`)).status).toBe(404)

  child.kill('SIGTERM')
  expect(await child.exited).toEqual({ code: 0, signal: null })
})

test('closes the event stream of an unhealthy member so that the page reconnects to another member', async () => {
  let isHealthy = true
  const first = await serve((request, response) => {
    if (request.url === '/health') response.writeHead(isHealthy ? 200 : 503).end()
    else response.write('{"index":1,"events":[]}\n')
  })
  const second = await startEcho()
  const child = start(['--no-open', '--cluster', `prod=${first},${second}`])
  const [, url] = await child.untilOutput(/^(http:\/\/127\.0\.0\.1:\d+)\/muster\/console\/$/m)
  const follow = () => fetch(`${url}/clusters/prod/muster/v1/events?key=/`)
  const stream = await follow()
  isHealthy = false
  await expect(stream.text()).rejects.toThrow('terminated')
  expect(await (await follow()).json()).toMatchObject({ headers: { host: new URL(second).host } })
})

test('returns 421 unless the Host header is a local or whitelisted name', async () => {
  const child = start(['--no-open', '--listen', ':0', '--host-whitelist', 'console.example', '--endpoints', 'a:1'])
  const [, port = ''] = await child.untilOutput(/^http:\/\/127\.0\.0\.1:(\d+)\//m)
  const { request } = await import('node:http')
  const statusFor = (host: string): Promise<number | undefined> =>
    new Promise((done, failed) => {
      const asked = request({ host: '127.0.0.1', port, path: '/muster/console/', headers: { host } }, (response) => {
        response.resume()
        done(response.statusCode)
      })
      asked.on('error', failed).end()
    })
  expect(await statusFor(`127.0.0.1:${port}`)).toBe(200)
  expect(await statusFor(`localhost:${port}`)).toBe(200)
  expect(await statusFor('console.example')).toBe(200)
  expect(await statusFor('rebound.example')).toBe(421)
  child.kill('SIGINT')
  expect((await child.exited).code).toBe(0)
})

test('exits with 2 for an invalid --cluster or --listen value', async () => {
  for (const words of [
    ['--cluster', 'prod'],
    ['--cluster', 'a=ftp://b'],
    ['--cluster', 'a=b:1', '--cluster', 'a=c:1'],
    ['--listen', 'x'],
  ])
    expect(await muster(words)).toMatchObject({ code: 2, stdout: '' })
})
