/** Tests the compiled code cache: a valid cache is used, and a broken cache never prevents a run. */
import { readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { NODE, ROOT } from '../support/child.ts'
import { scratchDir, startChild } from '../support/scratch.ts'

/** In a process of its own, because V8 remembers what it has compiled. */
const PROGRAM = `
  import { CachedScripts } from ${JSON.stringify(join(ROOT, 'bin/loading/cached-scripts.ts'))}
  const scripts = new CachedScripts(process.argv[2])
  console.log(scripts.load(process.argv[1]).answer())
  scripts.save()`

async function setUp() {
  const folder = await scratchDir()
  const [main, part, cache] = [join(folder, 'main.cjs'), join(folder, 'part.cjs'), join(folder, 'cache')]
  await writeFile(
    main,
    "exports.answer = () => require('./part.cjs').word() + require('node:path').extname(__filename)",
  )
  await writeFile(part, "exports.word = () => 'one'")
  const run = async (): Promise<string> => {
    const child = startChild(NODE, ['--input-type=module', '-e', PROGRAM, main, cache])
    expect(await child.exited, child.stderr).toMatchObject({ code: 0 })
    return child.stdout.trim()
  }
  const kept = async (): Promise<string> =>
    join(cache, (await readdir(cache))[0] ?? '', crc32(await readFile(part)).toString(16))
  return { part, cache, run, kept }
}

test('the first run writes a cache file with mode 0600, and the next run reuses it', async () => {
  const { run, kept } = await setUp()
  expect(await run()).toBe('one.cjs')
  const first = await stat(await kept())
  expect(first.mode & 0o777).toBe(0o600)
  expect(await run()).toBe('one.cjs')
  expect((await stat(await kept())).ino).toBe(first.ino)
})

test('recompiles a script whose content changed but whose length did not', async () => {
  const { part, run } = await setUp()
  await run()
  await writeFile(part, "exports.word = () => 'two'")
  expect(await run()).toBe('two.cjs')
})

test.each([
  ['changed', (bytes: Buffer) => Buffer.from(bytes.toString('latin1').replace('one', 'bad'), 'latin1')],
  ['truncated', (bytes: Buffer) => bytes.subarray(0, 5)],
])('a cache file that was %s is replaced instead of executed', async (_, damage) => {
  const { run, kept } = await setUp()
  await run()
  const sound = await readFile(await kept())
  const damaged = damage(sound)
  expect(damaged).not.toEqual(sound)
  await writeFile(await kept(), damaged)
  expect(await run()).toBe('one.cjs')
  expect(await readFile(await kept())).not.toEqual(damaged)
})

test('the script still runs when the cache directory is not writable', async () => {
  const { cache, run } = await setUp()
  await writeFile(cache, 'a file is in the way')
  expect(await run()).toBe('one.cjs')
})
