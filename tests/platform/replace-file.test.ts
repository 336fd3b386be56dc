/** What a replaced file keeps, and what a failed replacement leaves. */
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

test('a new file is private, and a replaced one keeps its mode and its symlink', async () => {
  const { file, link } = await place()
  symlinkSync('file', link)
  await replaceFile(link, 'one')
  expect(stateOf(file)).toEqual(['one', 0o600])
  chmodSync(file, 0o640)
  await replaceFile(link, 'two')
  expect(stateOf(file)).toEqual(['two', 0o640])
  expect(lstatSync(link).isSymbolicLink()).toBe(true)
})

test('neither an internal file nor a draft is written through a symlink', async () => {
  const { file, link } = await place()
  writeFileSync(file, 'precious')
  chmodSync(file, 0o644)
  for (const path of [link, `${link}.part`]) symlinkSync('file', path)
  await replaceFile(link, 'secret', { isInternal: true })
  expect([...stateOf(file), ...stateOf(link)]).toEqual(['precious', 0o644, 'secret', 0o600])
})

test('a writer does not publish the unfinished draft of another, and neither leaves anything', async () => {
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
