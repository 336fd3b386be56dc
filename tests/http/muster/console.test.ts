/** Tests how the console's files and the redirect to the console are served to browsers and to other clients. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import type { ConsoleMode } from '../../../src/http/muster/console.ts'
import { startHttp } from '../../support/http-member.ts'
import { scratchDir } from '../../support/scratch.ts'

async function served(mode: ConsoleMode, isBuilt = true): Promise<string> {
  const folder = await scratchDir()
  if (isBuilt) {
    await mkdir(join(folder, 'parts'))
    await writeFile(join(folder, 'index.html.gz'), gzipSync('<title>muster</title>'))
    await writeFile(join(folder, 'parts', 'a-1.js.gz'), gzipSync('1'))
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

test('sets a strict Content-Security-Policy, and marks only files with hashed names as immutable', async () => {
  const url = `${await served('read-only')}/muster/console`
  const page = await fetch(url)
  expect([page.status, await page.text()]).toEqual([200, '<title>muster</title>'])
  expect(page.headers.get('content-security-policy')).toMatch(/^default-src 'none'; .*frame-ancestors 'none'$/)
  expect(page.headers.get('cache-control')).toBe('no-cache')
  const part = await fetch(`${url}/parts/a-1.js`, { headers: { 'accept-encoding': 'identity' } })
  expect([await part.text(), part.headers.get('content-encoding')]).toEqual(['1', null])
  expect(part.headers.get('cache-control')).toMatch(/immutable$/)
  expect(await (await fetch(`${url}/settings.json`)).json()).toEqual({ mode: 'read-only' })
  expect((await fetch(`${url}/parts/a-2.js`)).status).toBe(404)
})

test('returns 404 when the console is disabled, and a build hint when it has not been built', async () => {
  const off = await served('off')
  for (const path of ['/', '/muster/console/']) {
    const answer = await fetch(off + path, { headers: { accept: 'text/html' } })
    expect([answer.status, await answer.text()]).toEqual([404, '404 page not found\n'])
  }
  expect(await (await fetch(`${await served('on', false)}/muster/console/`)).text()).toContain('npm run build')
})
