/** Verifies the pages on rendering keys into files and environment variables, and on the console, by running their commands in order. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../support/child.ts'
import { clusterOfFile, startCluster } from '../../support/cluster.ts'
import { eventually } from '../../support/eventually.ts'
import { openPage } from '../../support/page-shell.ts'

const cluster = clusterOfFile({ members: 1 })
const member = (): string => cluster().urls[0] ?? ''

async function put(path: string, value: string): Promise<void> {
  await fetch(`${member()}/v2/keys${path}`, { method: 'PUT', body: new URLSearchParams({ value }) })
}

test('render.md: the examples render a file once, keep it up to date, and run a program with it', async () => {
  const { blocks, folder, start, run, map } = await openPage('render.md', 4, member())
  const [once = '', kept = '', beside = ''] = blocks
  expect(await run(once)).toContain(await map('upstream web {\n  server 10.0.0.5:8080;  # 1\n}'))
  const rendering = start(kept)
  await put('/services/web/2', '10.0.0.6:8080')
  await eventually('the change', async () =>
    (await readFile(join(folder, 'web.conf'), 'utf8')).includes('  server 10.0.0.6:8080;  # 2\n'),
  )
  rendering.kill('SIGTERM')
  expect((await rendering.exited).code).toBe(0)
  const together = start(beside)
  await together.untilOutput(/server 10\.0\.0\.6:8080;/)
  together.kill('SIGTERM')
  expect((await together.exited).code).toBe(143)
})

test('render.md: a confd command line works with only the program name changed', async () => {
  const { blocks, folder, start, addFile } = await openPage('render.md', 4, member())
  const resource = `[template]\nsrc = "a.tmpl"\ndest = "${folder}/a.conf"\nkeys = ["/confd/a"]\n`
  await addFile('confd/conf.d/a.toml', resource)
  await addFile('confd/templates/a.tmpl', '{{getv "/confd/a"}}')
  await put('/confd/a', 'from the store')
  start(`${blocks[3]?.replace('/etc/confd', join(folder, 'confd'))}`)
  await eventually('the file', async () =>
    (await readFile(join(folder, 'a.conf'), 'utf8').catch(() => '')).includes('from the store'),
  )
})

test('env.md: the examples pass keys as variables, drop other variables with --pristine, and signal on changes', async () => {
  const { blocks, start, run, addFile } = await openPage('env.md', 3, member())
  const [beside = '', pristine = '', signal = ''] = blocks
  const running = start(beside)
  await running.untilOutput(/^connecting to postgres:\/\/db\.example\.com\/app$/m)
  running.kill('SIGTERM')
  await running.exited
  expect(await run(pristine)).toBe('DB_URL=postgres://db.example.com/app\n')
  await addFile(
    'web',
    '#!/bin/sh\ntrap "echo told" HUP\necho began\nwhile kill -0 $PPID 2>/dev/null; do sleep 0.1; done\n',
    0o755,
  )
  const told = start(signal)
  await told.untilOutput(/^began$/m)
  await put('/app/db/url', 'postgres://other.example.com/app')
  await told.untilOutput(/^told$/m)
})

test('configuration.md: the transaction, apply, history, revert and rollout examples print the documented output', async () => {
  const { blocks, run, start } = await openPage(
    'configuration.md',
    9,
    (await startCluster({ members: 1 })).urls[0] ?? '',
  )
  const [txn = '', apply = '', exported = '', history = '', revert = '', env = '', copies = '', bad = '', status = ''] =
    blocks
  const shown = [
    ...(await readFile(join(ROOT, 'docs/configuration.md'), 'utf8')).matchAll(/^```text\n(.*?)^```$/gms),
  ].map(([, text = '']) => text)
  const timeless = (text = ''): string => text.replace(/\d{4}-\S+ \S+ UTC/g, 'T')
  expect(JSON.parse(await run(txn))).toMatchObject({ index: 4, events: [{ action: 'set' }, { action: 'set' }] })
  expect(await run(apply)).toBe(shown[0])
  expect(await run(exported)).toBe('Nothing to change in /app.\n')
  expect(timeless(await run(history))).toBe(timeless(shown[1]))
  expect(await run(env)).toBe('db2\nsecond\n')
  await run(revert)
  expect(await run(env)).toBe('db1\nfirst\n')
  start(copies)
  await eventually('three copies', async () => (await run(status)).includes('3 of 3'))
  const refused = start(bad)
  expect([(await refused.exited).code, refused.stderr]).toEqual([5, shown[2]])
  const masked = (text = ''): string => timeless(text).replace(/\b[\da-f]{8}\b|(index|--to) \d+/g, 'N')
  expect(masked(await run(`${status} || [ $? = 5 ]`))).toBe(masked(shown[3]))
})

test("console.md: the examples print a member's console URL and serve the console locally", async () => {
  const { blocks, start, run } = await openPage('console.md', 3, member())
  const [open = '', etcd = '', several = ''] = blocks
  expect(await run(open)).toBe(`${member()}/muster/console/\n`)
  for (const block of [etcd, several]) {
    const serving = start(block)
    const [url] = await serving.untilOutput(/^http:\/\/127\.0\.0\.1:\d+\/muster\/console\/$/m)
    expect((await fetch(url)).status).toBe(200)
    serving.kill('SIGTERM')
    expect((await serving.exited).code).toBe(0)
  }
})
