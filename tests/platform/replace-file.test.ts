/** Tests which attributes a replaced file keeps, and that a failed replacement leaves no files behind. */
import { chmodSync, lstatSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { DraftFile, replaceFile } from '../../src/platform/replace-file.ts'
import { scratchDir } from '../support/scratch.ts'

const stateOf = (path) => [readFileSync(path, 'utf8'), statSync(path).mode & 0o777]

async function place() {
  const folder = await scratchDir()
  return { folder, file: join(folder, 'file'), link: join(folder, 'link') }
}

test('a new file gets mode 0600, and a replaced file keeps its mode and its symlink', async () => {
  const { file, link } = await place()
  symlinkSync('file', link)
  await replaceFile(link, 'one')
  expect(stateOf(file)).toEqual(['one', 0o600])
  chmodSync(file, 0o640)
  await replaceFile(link, 'two')
  expect(stateOf(file)).toEqual(['two', 0o640])
  expect(lstatSync(link).isSymbolicLink()).toBe(true)
})

test('does not follow symlinks when writing an internal file or its .part file', async () => {
  const { file, link } = await place()
  writeFileSync(file, 'precious')
  chmodSync(file, 0o644)
  for (const path of [link, `${link}.part`]) symlinkSync('file', path)
  await replaceFile(link, 'secret', { isInternal: true })
  expect([...stateOf(file), ...stateOf(link)]).toEqual(['precious', 0o644, 'secret', 0o600])
})

test("refuses to commit another writer's unfinished .part file, and leaves no temporary files", async () => {
  const { folder, file } = await place()
  await replaceFile(file, 'old')
  {
    await using first = await DraftFile.open(file)
    await using second = await DraftFile.open(file)
    await second.file.writeFile('half')
    await expect(first.commit()).rejects.toThrow('another process is writing')
  }
  expect(stateOf(file)).toEqual(['old', 0o600])
  expect(readdirSync(folder)).toEqual(['file'])
})
