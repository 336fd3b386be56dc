/**
 * Tests `muster export` and `muster import` on the data directory of a real etcd 3.4, without a running etcd (see
 * `tests/disk/etcd/recorded.integration.test.ts`).
 */
import { cp, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ROOT } from '../../support/child.ts'
import { curl } from '../../support/curl.ts'
import { scratchDir } from '../../support/scratch.ts'
import { ended, muster, resultOf, startMember } from '../../support/transfer-command.ts'

const RECORDED = join(ROOT, 'tests', 'disk', 'etcd', 'etcd-3.4')

interface NodeJson {
  readonly key?: string
  readonly value?: string
  readonly nodes?: readonly NodeJson[]
}

/** Every path that the etcd had listed, and its value. */
async function recordedKeys(): Promise<ReadonlyMap<string, string>> {
  const answers = JSON.parse(await readFile(join(RECORDED, 'answers.json'), 'utf8')) as Record<
    string,
    { node: NodeJson }
  >
  const found = new Map<string, string>()
  const walk = ({ key = '/', value = '', nodes = [] }: NodeJson): void => {
    if (key !== '/') found.set(key, value)
    for (const node of nodes) walk(node)
  }
  for (const name of ['keys', 'hidden']) walk(answers[name]?.node ?? {})
  return found
}

test('export reads a write-ahead log outside the data directory with --wal-dir', async () => {
  const dataDir = await scratchDir()
  await cp(join(RECORDED, 'member/snap'), join(dataDir, 'member/snap'), { recursive: true })
  const { code, stdout } = await ended(
    muster('export', '--from-data-dir', dataDir, '--wal-dir', join(RECORDED, 'member/wal')),
  )
  expect(code).toBe(0)
  expect(stdout).toContain('"index":104')
})

test('export --from-data-dir writes out all keys of a stopped etcd', async () => {
  const { code, stdout } = await ended(muster('export', '--from-data-dir', RECORDED))
  expect(code).toBe(0)
  const [header, ...nodes] = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  expect(header).toMatchObject({ clusterId: '8c2ff40632fd55ca', index: 104, hidden: true })
  expect(nodes.pop()).toMatchObject({ end: true, nodes: nodes.length })
  const values = new Map(nodes.map(({ path, value = '' }) => [path, value]))
  expect(values).toEqual(await recordedKeys())
  // Of a day, while nobody ran.
  expect(nodes.find(({ path }) => path === '/lease').ttl).toBeGreaterThan(86_000)

  const part = await ended(muster('export', '--from-data-dir', RECORDED, '--prefix', '/config'))
  expect(part.stdout.match(/"path":"[^"]+"/g)).toEqual([
    '"path":"/config"',
    '"path":"/config/db"',
    '"path":"/config/db/url"',
  ])
})

test('import --from-data-dir loads the keys of a stopped etcd into a cluster', async () => {
  const member = await startMember()
  const words = ['import', '--from-data-dir', RECORDED, '--to', member.url, '--json']
  const child = muster(...words)
  expect((await ended(child)).code).toBe(0)
  expect(resultOf(child)).toMatchObject({ equal: true, sourceNodes: (await recordedKeys()).size })
  expect(await curl(`${member.url}/v2/keys/_secret/key`)).toContain('"value":"hidden"')
  // What clients counted there goes on here.
  const next = JSON.parse(await curl('-X', 'POST', `${member.url}/v2/keys/queue`, '-d', 'value=c'))
  expect(next.node.createdIndex).toBeGreaterThan(104)
})

test.each([
  [['--from-data-dir', join(ROOT, 'tests')], 1, /is no data directory of an etcd/],
  [['--from-data-dir', RECORDED, '--prefix', '/nowhere'], 1, /has nothing at \/nowhere/],
  [['--from-data-dir', RECORDED, 'file.jsonl'], 2, /give either --from URLS, --from-data-dir DIR or a FILE/],
])('muster import with the invalid arguments %j exits with %i', async (words, status, said) => {
  const member = await startMember()
  const { code, stderr } = await ended(muster('import', '--to', member.url, ...words))
  expect(stderr).toMatch(said)
  expect(code).toBe(status)
})
