/**
 * Verifies docs/programs.md: each example program reads its configuration and is listed by `muster discover`, including on a secure
 * cluster.
 */
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { startServer } from '../../../src/entry/server.ts'
import { startCluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { freePort } from '../../support/free-port.ts'
import { fileBlocks } from '../../support/page-blocks.ts'
import { openPage } from '../../support/page-shell.ts'

/** Java compiles its program at each start. */
const START_MS_MAX = 90_000
const SHOP = `#!/bin/sh\necho "greeting: $GREETING"\nexec python3 -m http.server --bind 127.0.0.1 PORT\n`

/** The page, with programs that renew a hundred times as often. */
async function openPrograms(url, env = {}) {
  const page = await openPage('programs.md', 6, url, { no_proxy: '*', ...env })
  for (const { path, text } of fileBlocks('docs/programs.md')) {
    const faster = text.replace('wait(10)', 'wait(0.1)').replace('10, TimeUnit.SECONDS', '100, TimeUnit.MILLISECONDS')
    await writeFile(join(page.folder, path), await page.map(faster))
  }
  const [set, wrapped, discover, python, java, secure] = page.blocks
  await page.addFile('shop', SHOP.replace('PORT', /--port (\d+)/.exec(wrapped)[1]), 0o755)
  const start = (commands) => {
    const child = page.start(commands)
    onTestFailed(() => console.error(`--- ${commands}\n${(child.stdout + child.stderr).slice(-2000)}`))
    return child
  }
  const isFound = (id, login = '') =>
    eventually(`${id} to be found`, async () =>
      new RegExp(`^${id} +127\\.0\\.0\\.1:\\d+ +passing`, 'm').test(await page.run(login + discover)),
    )
  return { ...page, start, isFound, set, wrapped, python, java, secure }
}

test('an unmodified program wrapped by muster is discoverable, and restarts when a setting changes', async () => {
  const { urls } = await startCluster({ members: 1 })
  const { run, start, isFound, set, wrapped } = await openPrograms(urls[0])
  await run(set)
  const shop = start(wrapped)
  await shop.untilOutput(/^greeting: hello$/m)
  await isFound('\\S+:shop:\\d+')
  await run('muster set /config/shop/greeting hi')
  await shop.untilOutput(/^greeting: hi$/m)
})

test.each([
  ['python', 'py1'],
  ['java', 'java1'],
])(
  'the %s example reads its setting, renews its key, re-registers after expiry, and deregisters on Ctrl-C',
  async (language, id) => {
    const { urls, client } = await startCluster({ members: 1 })
    const [url] = urls
    const page = await openPrograms(url)
    const greeting = ` say "hi" \\u0041 <&>\t\b\n${'a "long" line '.repeat(2000)}`
    await client.put(url, '/config/shop/greeting', { value: greeting })
    const program = page.start(`exec ${page[language]}`)
    await program.untilOutput(/line \n/, START_MS_MAX)
    await page.isFound(id)

    const key = `/services/shop/${id}`
    const renewed = await eventually('a renewal', async () => {
      const { node } = (await client.get(url, key)).body
      return node.modifiedIndex !== node.createdIndex && node
    })
    expect(renewed.ttl).toBeGreaterThan(0)
    await client.delete(url, key)
    await page.isFound(id)

    program.kill('SIGINT')
    await program.exited
    expect((await client.get(url, key)).status).toBe(404)
    expect(program.stdout + program.stderr).toBe(`${greeting}\nstopping\n`)
  },
)

test.each(['python', 'java'])('on SIGTERM during a renewal, the %s program deletes its key last', async (language) => {
  await using member = await startServer()
  await member.client().set('/config/shop/greeting', 'hello')
  const answered = []
  const relay = createServer(async ({ method, url }, response) => {
    // The first renewal finds no key, so the program goes on to write one after the signal.
    if (url.includes('refresh')) {
      program.kill('SIGTERM')
      await program.untilOutput(/^stopping$/m)
    }
    const answer = await fetch(member.url + url, { method })
    answered.push(`${method} ${answer.status}`)
    response.writeHead(answer.status).end(await answer.text())
  })
  await new Promise((done) => relay.listen(0, '127.0.0.1', done))
  onTestFinished(() => void relay.close())
  const page = await openPrograms(`http://127.0.0.1:${relay.address().port}`)
  const program = page.start(`exec ${page[language]}`)
  await program.exited
  expect(answered).toEqual(['GET 200', 'PUT 404', 'PUT 201', 'DELETE 200'])
})

test("the wrapped, Python and Java examples work on a `muster init` cluster with a service's permissions", async () => {
  const port = await freePort()
  const url = `https://127.0.0.1:${port}`
  const page = await openPrograms(url, { MUSTER_ENDPOINTS: '', STORE_URL: url })
  const { run, start, isFound, set, wrapped, python, java, secure } = page
  await run(`muster init a=127.0.0.1:${port}:${await freePort()}`)
  await start('musterd --config-file muster-cluster/a').untilOutput(/^musterd is ready/m)
  const asRoot = 'export MUSTER_CONNECTION=muster-cluster/admin/connection.json\n'
  await run(`${asRoot}${set}\nmuster service add shop --out shop.json`)

  await start(`export MUSTER_CONNECTION=shop.json\n${wrapped}`).untilOutput(/^greeting: hello$/m)
  const both = start(`${asRoot}${secure}\n${python} &\n${java}`)
  await both.untilOutput(/^hello\nhello$/m, START_MS_MAX)
  for (const id of ['\\S+:shop:\\d+', 'py1', 'java1']) await isFound(id, asRoot)
  both.kill('SIGTERM')
  await expect.poll(() => run(`${asRoot}muster discover shop`), { timeout: 20_000 }).not.toMatch(/py1|java1/)

  const casIn = async (store) =>
    Number(await run(`keytool -list ${store} -storepass changeit | grep -c trustedCertEntry`))
  expect(await casIn('-keystore truststore')).toBe((await casIn('-cacerts')) + 1)

  const guest = start(`STORE_CA=muster-cluster/admin/ca.pem ${python}`)
  expect([(await guest.exited).code, guest.stderr]).toEqual([1, expect.stringContaining('HTTP Error 401')])
})
