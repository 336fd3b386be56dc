/** Tests the example with a settings file, both as its README describes and with 200 changes while leaders are killed. */
import { appendFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { apply, compare } from '../../src/agents/apply/apply.ts'
import { readSource } from '../../src/agents/apply/source.ts'
import { MusterClient } from '../../src/client/client.ts'
import { planThree } from '../support/comebacks.ts'
import { eventually } from '../support/eventually.ts'
import { openExample } from '../support/example.ts'
import { isInstalled } from '../support/installed.ts'

const CHANGES = 200
const KILL_EVERY = 40
const withNginx = test.skipIf(!isInstalled('nginx'))

withNginx('the commands in the README of the configuration example work (requires nginx)', async () => {
  const { blocks, start, run } = await openExample('configuration')
  const [members = '', names = '', first = '', render = '', ask = '', change = '', back = ''] = blocks
  expect(blocks, 'run the new block here').toHaveLength(7)
  await start(members).untilOutput(/(musterd is ready: [\s\S]*){3}/)
  expect(await run(`${names}\n${first}`)).toContain('Made 5 changes to /shop')
  start(`${names}\n${render}`)
  const before = await eventually('an answer', () => run(ask))
  expect(before).toBe('release 1.10, uploads up to 50m, database shop:first@db1.example.com\n')
  await run(`${names}\n${change}`)
  await eventually('the change', async () => (await run(ask)).includes('second@db2'))
  expect(await run(`${names}\n${back}`)).toMatch(/127\.0\.0\.1 {2}"move to db2"\n {2}~ \/shop\/db\/host: db1\S+ -> db2/)
  await eventually('the old settings', async () => (await run(ask)) === before)
})

withNginx('no reload sees a partly applied change while leaders are killed (requires nginx)', async () => {
  const { cluster, start: startMembers } = await planThree()
  await startMembers()
  const { blocks, folder, start, run } = await openExample('configuration')
  const [, , , render = '', ask = ''] = blocks
  const names = `export MUSTER_ENDPOINTS=${cluster.urls.join()}`
  // The check runs before each reload, with the files in place: here it also notes them. Without a wait, no timer can hide half a change.
  for (const name of ['nginx', 'database']) {
    const path = join(folder, `confd/conf.d/${name}.toml`)
    await writeFile(
      path,
      (await readFile(path, 'utf8')).replace(
        'check_cmd = "',
        'check_cmd = "echo $(cat nginx.conf database.conf) >>seen; ',
      ),
    )
    await appendFile(path, 'wait = "0s:0s"\n')
  }
  await using client = new MusterClient({ endpoints: cluster.urls })
  const file = join(folder, 'shop.yaml')
  const applyVersion = async (n: number): Promise<void> => {
    await writeFile(file, `release: v${n}\ndb: {host: v${n}, user: v${n}, password: v${n}}\nlimits: {upload: ${n}k}\n`)
    await eventually(`version ${n}`, async () => {
      const comparison = await compare(client, readSource([file], { prefix: '/shop' }), false)
      if (comparison.plan.changes.length > 0) await apply(client, comparison, `v${n}`)
      return true
    })
  }
  const answerOf = (n: number): string => `release v${n}, uploads up to ${n}k, database v${n}:v${n}@v${n}\n`
  const url = /http:\S+/.exec(ask)?.[0] ?? ''
  const serves = (n: number) =>
    eventually(
      `nginx to serve version ${n}`,
      async () => (await (await fetch(url, { headers: { connection: 'close' } })).text()) === answerOf(n),
    )

  await applyVersion(0)
  const rendering = start(`${names}\n${render}`)
  await serves(0)
  for (let n = 1; n <= CHANGES; n++) {
    const leader = n % KILL_EVERY === KILL_EVERY / 2 ? await cluster.leader() : undefined
    await Promise.all([applyVersion(n), leader?.kill()])
    await leader?.start()
    if (n % 10 === 0) await serves(n)
  }
  await run(`${names}\nmuster revert /shop`)
  await serves(CHANGES - 1)

  const seen = (await readFile(join(folder, 'seen'), 'utf8')).trim().split('\n')
  const versionsIn = (files: string) =>
    new Set([...files.matchAll(/\bv(\d+)|(\d+)k\b/g)].map(([, name, size]) => name ?? size))
  expect(seen.filter((files) => versionsIn(files).size !== 1)).toEqual([])
  expect(seen.length).toBeGreaterThan(CHANGES / 10)
  expect(rendering.stderr).not.toMatch(/MUSTER_RENDER/)
  expect((await client.history('/shop', { limit: 10_000, quorum: true })).events).toHaveLength(5 * (CHANGES + 2))
})
