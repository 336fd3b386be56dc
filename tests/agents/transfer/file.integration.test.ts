/** Tests that an export file is either read back as it was written, or rejected before anything is imported. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { exportTree, reasonNotToOverwrite } from '../../../src/agents/transfer/export.ts'
import { checkExport, FileTree } from '../../../src/agents/transfer/file-tree.ts'
import { type FileImportOptions, importFile } from '../../../src/agents/transfer/import-file.ts'
import { newCounts } from '../../../src/agents/transfer/progress.ts'
import { PathMap, type ReadableTree } from '../../../src/agents/transfer/tree.ts'
import { scratchDir } from '../../support/scratch.ts'
import { startTransferRig, type TransferRig, textOf, treeOf } from '../../support/transfer-rig.ts'

const TEXTS = ['/a=1', '/d/', '/d/ü "q"=\n\0☃', '/d/_h/', '/t/+90', '/t/k=4+80', '/z=']

async function exported(tree: ReadableTree, hidden = true): Promise<string> {
  const out = new PassThrough()
  const written = text(out)
  const report = { phase: () => undefined, note: () => undefined }
  const { signal } = new AbortController()
  await exportTree({ source: tree, prefix: '/', hidden, out, report, counts: newCounts(), signal })
  out.end()
  return written
}

async function fileOf(content: string): Promise<string> {
  const file = join(await scratchDir(), 'export.jsonl')
  await writeFile(file, content)
  return file
}

async function check(content: string) {
  return checkExport(await fileOf(content), () => undefined)
}

async function nodesIn(content: string, paths = new PathMap('/', '/')): Promise<readonly string[]> {
  const file = await fileOf(content)
  const { header } = await checkExport(file, () => undefined)
  const found: string[] = []
  for await (const batch of (await new FileTree(file, header, paths).list()).nodes) found.push(...batch.map(textOf))
  return found
}

/** No time passes while a slow machine writes and reads. */
function stopTime(): void {
  vi.useFakeTimers({ toFake: ['Date'] })
  onTestFinished(() => {
    vi.useRealTimers()
  })
}

test('a tree round-trips through an export file', async () => {
  stopTime()
  const content = await exported(treeOf(...TEXTS))
  expect(await check(content)).toMatchObject({ nodes: 7, header: { prefix: '/', hidden: true } })
  expect(await nodesIn(content)).toEqual(TEXTS)
  for (const line of content.trim().split('\n')) expect(() => JSON.parse(line)).not.toThrow()
})

test('a subtree of an export can be read under a different prefix', async () => {
  stopTime()
  const content = await exported(treeOf(...TEXTS))
  expect(await nodesIn(content, new PathMap('/t', '/new/t'))).toEqual(['/new/t/+90', '/new/t/k=4+80'])
})

test('TTLs count down from the time of the export, and expired nodes are skipped with their children', async () => {
  stopTime()
  const content = await exported(
    treeOf('/a=1+100', '/t/+30', '/t/k=2', '/t/sub/', '/u=3+30', '/v=4', '/t/_h/', '/t/_h/x=5'),
  )
  const header = content.slice(0, content.indexOf('\n'))
  const old = { ...JSON.parse(header), takenAt: new Date(Date.now() - 60_000).toISOString() }
  expect(await nodesIn(content.replace(header, JSON.stringify(old)))).toEqual(['/a=1+40', '/v=4'])
  const ahead = { ...old, takenAt: new Date(Date.now() + 3_600_000).toISOString() }
  expect((await nodesIn(content.replace(header, JSON.stringify(ahead))))[0]).toBe('/a=1+100')
})

async function importInto(rig: TransferRig, content: string, options: Partial<FileImportOptions> = {}) {
  return importFile({
    file: await fileOf(content),
    target: rig.client,
    targetListsHidden: true,
    prefix: undefined,
    toPrefix: undefined,
    mirror: false,
    concurrency: 2,
    retryTimeoutMs: 500,
    report: { phase: () => undefined, note: () => undefined },
    counts: newCounts(),
    onChecked: () => undefined,
    signal: rig.over.signal,
    ...options,
  })
}

test('a prefix that is absent from the file is rejected before anything is written', async () => {
  const rig = await startTransferRig()
  await rig.client.set('/typo/precious', '1')
  const content = await exported(treeOf('/d/', '/d/a=1', '/empty/'))
  for (const prefix of ['/typo', '/d/a/b', '/em']) {
    await expect(importInto(rig, content, { prefix, mirror: true })).rejects.toMatchObject({
      code: 'MUSTER_TRANSFER_NOTHING_THERE',
      message: expect.stringContaining(`holds nothing at ${prefix}`),
    })
  }
  expect(await rig.show()).toEqual(['/typo/', '/typo/precious=1'])
  for (const prefix of ['/', '/d', '/d/a', '/empty']) {
    expect((await importInto(rig, content, { prefix })).verification.equal, prefix).toBe(true)
  }
})

test.for([false, true])(
  'the target directory of a whole-file import does not count as an extra node (mirror: %s)',
  async (mirror) => {
    const rig = await startTransferRig()
    const { verification } = await importInto(rig, await exported(treeOf('/a=1')), { toPrefix: '/old', mirror })
    expect(verification).toMatchObject({ equal: true, extras: 0 })
    expect(await rig.show()).toEqual(['/old/', '/old/a=1'])
  },
)

test('an empty export can be imported', async () => {
  const rig = await startTransferRig()
  for (const prefix of [undefined, '/']) {
    expect((await importInto(rig, await exported(treeOf()), { prefix })).verification.equal).toBe(true)
  }
})

test('in-order keys created after an import sort after the imported ones', async () => {
  const rig = await startTransferRig()
  const content = await exported(treeOf('/q/', '/q/00000000000000001229=job'))
  expect((await importInto(rig, content)).index).toEqual({ inOrder: 1229, source: 1, target: 1229, isBegunAnew: true })
  expect((await rig.client.create('/q', 'next')).node.key).toBe('/q/00000000000000001230')
})

test("importing a cluster's own export keeps its event history", async () => {
  const rig = await startTransferRig()
  const { clusterId } = await rig.client.set('/a', '1')
  const own = { list: async () => ({ ...(await treeOf('/a=1').list()), clusterId, index: 2 }) }
  const content = await exported(own)
  await rig.client.set('/b', '2')
  expect((await importInto(rig, content)).index).toMatchObject({ isBegunAnew: false })
  const { event } = await rig.client.poll('/', { recursive: true, waitIndex: 2, pollMs: 1_000 })
  expect(event?.node.key).toBe('/a')
  await rig.client.set('/a', 'changed')
  expect((await importInto(rig, content)).index).toMatchObject({ isBegunAnew: false })
  expect((await rig.client.poll('/b', { waitIndex: 2, pollMs: 1_000 })).event?.node.value).toBe('2')
})

test("a mirror import keeps the target's hidden keys if the export could not list hidden keys", async () => {
  const rig = await startTransferRig()
  await rig.client.set('/q/_h/x', 'mine')
  await rig.client.set('/q/old', 'gone soon')
  const importing = async (hidden: boolean) =>
    importInto(rig, await exported(treeOf('/q/', '/q/a=1', '/q/_known/', '/q/_known/b=2'), hidden), { mirror: true })
  expect((await importing(false)).verification.equal).toBe(true)
  const wanted = ['/q/', '/q/_known/', '/q/_known/b=2', '/q/a=1']
  expect(await rig.show()).toEqual([...wanted, '/q/_h/', '/q/_h/x=mine'].sort())
  expect((await importing(true)).verification.equal).toBe(true)
  expect(await rig.show()).toEqual(wanted)
})

test('a truncated file is rejected, wherever it is cut', async () => {
  const content = await exported(treeOf('/a=1', '/b=2'))
  for (let length = 0; length < content.length - 1; length += 7) {
    await expect(check(content.slice(0, length)), `${length}`).rejects.toMatchObject({ code: 'MUSTER_EXPORT_DAMAGED' })
  }
})

test.each([
  ['a line is missing', (lines: string[]) => lines.toSpliced(2, 1), /1 of 2 nodes/],
  [
    'a value was changed',
    (lines: string[]) => lines.with(1, '{"path":"/a","value":"x"}'),
    /not those that were written/,
  ],
  ['data follows the last line', (lines: string[]) => [...lines, '{"path":"/c","value":"x"}'], /follows its last line/],
  ['a line is not a valid node', (lines: string[]) => lines.with(1, '{"path":"a","value":"x"}'), /line 2 is no node/],
  ['a line is not an object', (lines: string[]) => lines.with(1, '7'), /line 2 is no object/],
  ['a line is not JSON', (lines: string[]) => lines.with(1, '{'), /line 2 is not JSON/],
  ['it is empty', () => [], /it is empty/],
])('a damaged file is refused: %s', async (_, damage, reason) => {
  const lines = (await exported(treeOf('/a=1', '/b=2'))).trim().split('\n')
  const content = damage(lines)
    .map((line) => `${line}\n`)
    .join('')
  await expect(check(content)).rejects.toMatchObject({
    code: 'MUSTER_EXPORT_DAMAGED',
    message: expect.stringMatching(reason),
  })
})

test.each(['{"some":"json"}\n', '{\n  "a": "1"\n}\n', 'db:\n  host: a\n'])(
  'rejects %j as not an export, and suggests muster apply',
  async (content) => {
    await expect(check(content)).rejects.toMatchObject({
      code: 'MUSTER_EXPORT_OTHER_KIND',
      message: expect.stringContaining('muster apply'),
    })
  },
)

test('accepts a byte-order mark, CRLF line endings and blank lines, but rejects UTF-16', async () => {
  const content = await exported(treeOf('/a=1', '/b=2'))
  expect(await nodesIn(`\ufeff${content.replaceAll('\n', '\r\n')}\r\n\n`)).toEqual(['/a=1', '/b=2'])
  const utf16 = await fileOf('')
  await writeFile(utf16, `\ufeff${content}`, 'utf16le')
  await expect(checkExport(utf16, () => {})).rejects.toThrow(/saved as UTF-16; save it as UTF-8$/)
})

test('a newer format is rejected with its version number', async () => {
  const content = (await exported(treeOf('/a=1'))).replace('"version":1', '"version":2')
  await expect(check(content)).rejects.toMatchObject({
    code: 'MUSTER_EXPORT_NEWER',
    message: expect.stringContaining('format 2'),
  })
})

test('lines that span read chunks are reassembled', async () => {
  const value = '☃'.repeat(200_000)
  const content = await exported(treeOf('/a=1', `/big=${value}`, '/b=2'))
  expect(await nodesIn(content)).toEqual(['/a=1', `/big=${value}`, '/b=2'])
  expect(content.endsWith('\n')).toBe(true)
  expect(await nodesIn(content.trimEnd())).toHaveLength(3)
  expect((await readFile(await fileOf(content), 'utf8')).length).toBe(content.length)
})

test.each([
  [{ index: 2 }, undefined],
  [{ index: 0 }, 'the index went back from 1 to 0'],
  [{ prefix: '/app' }, 'the prefix changed from / to /app'],
  [{ hidden: false }, 'the new export may lack hidden keys'],
])('the reason not to overwrite an export with one that has %j is: %s', async (changed, why) => {
  const content = await exported(treeOf('/a=1'))
  const { header } = await check(content)
  expect(await reasonNotToOverwrite(await fileOf(content), { ...header, ...changed })).toBe(why)
})

test.each([
  [true, undefined],
  [false, ['*']],
])('a 1.3.0 export with auth %s implies the guest read access %j', async (auth, guestRead) => {
  const content = (await exported(treeOf())).replace('"auth":false', `"auth":${auth}`)
  expect((await check(content)).header.guestRead).toEqual(guestRead)
})
