/** Tests an endpoint with a path prefix, as used behind a reverse proxy. Commands must send every request under that prefix. */
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { startCluster } from '../support/cluster.ts'
import { shellFor } from '../support/muster-shell.ts'

test('keys, watches, probes and logins go through a proxy that serves the API under /store', async () => {
  const [member = ''] = (await startCluster({ members: 1 })).urls
  const [outside, logins] = [[] as string[], new Set<string | undefined>()]
  const proxy = createServer((ask, answer) => {
    const [, path] = /^\/store(\/.*)/.exec(ask.url ?? '') ?? []
    if (path === undefined) {
      outside.push(ask.url ?? '')
      answer.writeHead(404).end()
      return
    }
    logins.add(ask.headers.authorization)
    const passed = request(member + path, { method: ask.method, headers: ask.headers }, (got) => {
      got.pipe(answer.writeHead(got.statusCode ?? 502, got.headers))
    })
    ask.pipe(passed).on('error', () => answer.destroy())
  })
  await new Promise<void>((done) => proxy.listen(0, '127.0.0.1', done))
  onTestFinished(() => void proxy.close().closeAllConnections())

  const { shell } = await shellFor(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}/store/`)
  const child = shell(`muster --no-sync -u ann:secret set /app/a one
    muster --no-sync watch --after-index 1 /app/a
    muster env --onetime /app -- printenv A
    muster healthcheck >/dev/null`)
  expect(await child.exited, child.stderr).toEqual({ code: 0, signal: null })
  expect([child.stdout, outside]).toEqual(['one\none\none\n', []])
  expect(logins).toContain(`Basic ${btoa('ann:secret')}`)
})
