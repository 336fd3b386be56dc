/** Tests how the console's files and the redirect to the console are served to browsers and to other clients. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import type { ConsoleMode } from '../../../src/http/muster/console.ts'
import { startHttp } from '../../support/http-member.ts'
import { scratchDir } from '../../support/scratch.ts'

async function served(mode: ConsoleMode, isBuilt = true): Promise<string> {
  const folder = await scratchDir()
  if (isBuilt) {
    await writeFile(join(folder, 'index.html.gz'), gzipSync('<title>muster</title>'))
    await writeFile(join(folder, 'console.js.gz'), gzipSync('1'))
  }
  const http = await startHttp({ console: { mode, folder } })
  onTestFinished(() => http.close())
  return `http://127.0.0.1:${http.port}`
}

test("GET / redirects a browser to the console, and returns etcd's 404 to other clients", async () => {
  const url = await served('on')
  const asked = await fetch(url, { headers: { accept: 'text/html,*/*;q=0.8' }, redirect: 'manual' })
  expect([asked.status, asked.headers.get('location')]).toEqual([302, 'muster/console/'])
  for (const [accept, method] of [
    ['*/*', 'GET'],
    ['text/html', 'POST'],
  ] as const) {
    const answer = await fetch(url, { method, headers: { accept } })
    expect([answer.status, await answer.text()]).toEqual([404, '404 page not found\n'])
  }
})

test('sets a strict Content-Security-Policy, and sends a file again only if the browser has another version', async () => {
  const url = `${await served('read-only')}/muster/console`
  const page = await fetch(url)
  expect([page.status, await page.text()]).toEqual([200, '<title>muster</title>'])
  expect(page.headers.get('content-security-policy')).toMatch(/^default-src 'none'; .*frame-ancestors 'none'$/)
  expect(page.headers.get('cache-control')).toBe('no-cache')
  const script = await fetch(`${url}/console.js`, { headers: { 'accept-encoding': 'identity' } })
  expect([await script.text(), script.headers.get('content-encoding')]).toEqual(['1', null])
  const revalidate = async ({ headers }: Response) =>
    (await fetch(`${url}/console.js`, { headers: { 'if-none-match': headers.get('etag') ?? '' } })).status
  expect([await revalidate(script), await revalidate(page)]).toEqual([304, 200])
  expect(await (await fetch(`${url}/settings.json`)).json()).toEqual({ mode: 'read-only' })
  expect((await fetch(`${url}/missing.js`)).status).toBe(404)
})

test('returns 404 when the console is disabled, and a build hint when it has not been built', async () => {
  const off = await served('off')
  for (const path of ['/', '/muster/console/']) {
    const answer = await fetch(off + path, { headers: { accept: 'text/html' } })
    expect([answer.status, await answer.text()]).toEqual([404, '404 page not found\n'])
  }
  expect(await (await fetch(`${await served('on', false)}/muster/console/`)).text()).toContain('npm run build')
})
