/** docs/programs.md is true: each of its ways reads the configuration and is found by `muster discover`, also on a secure cluster. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFailed, test } from 'vitest'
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
    const faster = text.replace('sleep(10)', 'sleep(0.1)').replace('sleep(10_000)', 'sleep(100)')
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

test('a program that knows nothing of muster is found, and restarted with a new setting', async () => {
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
])('the %s program reads its setting, is found, renews, and comes back after it expired', async (language, id) => {
  const { urls, client } = await startCluster({ members: 1 })
  const [url] = urls
  const page = await openPrograms(url)
  const greeting = ` say "hi" \\u0041 <&>\t\b\n${'a "long" line '.repeat(2000)}`
  await client.put(url, '/config/shop/greeting', { value: greeting })
  const program = page.start(page[language])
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
  expect(program.stdout).toBe(`${greeting}\n`)
})

test('all three work on a cluster from muster init, with the rights of a service', async () => {
  const port = await freePort()
  const url = `https://127.0.0.1:${port}`
  const page = await openPrograms(url, { MUSTER_ENDPOINTS: '', STORE_URL: url })
  const { run, start, isFound, set, wrapped, python, java, secure } = page
  await run(`muster init a=127.0.0.1:${port}:${await freePort()}`)
  await start('musterd --config-file muster-cluster/a').untilOutput(/^musterd is ready/m)
  const asRoot = 'export MUSTER_CONNECTION=muster-cluster/admin/connection.json\n'
  await run(`${asRoot}${set}\nmuster service add shop --out shop.json`)

  await start(`export MUSTER_CONNECTION=shop.json\n${wrapped}`).untilOutput(/^greeting: hello$/m)
  await start(`${asRoot}${secure}\n${python} &\n${java}`).untilOutput(/^hello\nhello$/m, START_MS_MAX)
  for (const id of ['\\S+:shop:\\d+', 'py1', 'java1']) await isFound(id, asRoot)

  const casIn = async (store) =>
    Number(await run(`keytool -list ${store} -storepass changeit | grep -c trustedCertEntry`))
  expect(await casIn('-keystore truststore')).toBe((await casIn('-cacerts')) + 1)

  const guest = start(`STORE_CA=muster-cluster/admin/ca.pem ${python}`)
  expect([(await guest.exited).code, guest.stderr]).toEqual([1, expect.stringContaining('HTTP Error 401')])
})
