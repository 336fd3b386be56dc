/** Tests reading text files in common encodings. A file is decoded correctly, or rejected with the reason. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { decodeText, readBytesAsync, readTextFile, TEXT_BYTES_MAX } from '../../src/platform/text-file.ts'
import { scratchDir } from '../support/scratch.ts'

const TEXT = 'name: größe\ndir: /世界\n'

function utf16(text: string, isBig: boolean): Buffer {
  const bytes = Buffer.from(`\ufeff${text}`, 'utf16le')
  return isBig ? bytes.swap16() : bytes
}

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['little-endian UTF-16, as written by Windows', utf16(TEXT, false)],
  ['big-endian UTF-16', utf16(TEXT, true)],
])('decodes %s', (_, bytes) => {
  expect(decodeText(bytes)).toBe(TEXT)
})

test.each([
  ['Latin-1 text', Buffer.from('a: 1\nb: 2\nname: gr\xf6\xdfe\n', 'latin1'), 'line 3 is not UTF-8; save it as UTF-8'],
  ['a truncated UTF-8 character', Buffer.from('ö').subarray(0, 1), 'line 1 is not UTF-8; save it as UTF-8'],
  [
    'UTF-16 without a byte-order mark',
    utf16('name: a', false).subarray(2),
    'UTF-16 without a byte-order mark; save it as UTF-8',
  ],
  ['a truncated UTF-16 character', utf16('a', false).subarray(0, 3), 'does not go on so'],
])('rejects %s, with the reason in the error', (_, bytes, reason) => {
  expect(() => decodeText(bytes)).toThrow(reason)
})

test('rejects a file over the size limit', async () => {
  const file = join(await scratchDir(), 'large')
  await writeFile(file, Buffer.alloc(TEXT_BYTES_MAX + 1, 'a'))
  expect(() => readTextFile(file)).toThrow(/^has 4194305 bytes, and 4194304 are the most/)
})

test('reads a pipe to its end, and rejects an endless device at the size limit', async () => {
  const pipe = join(await scratchDir(), 'pipe')
  execFileSync('mkfifo', [pipe])
  const text = 'ä'.repeat(100_000)
  const writer = spawn('sh', ['-c', `printf %s "$1" >"$2"`, 'sh', text.slice(0, 50_000), pipe], { stdio: 'ignore' })
  expect(readTextFile(pipe)).toBe(text.slice(0, 50_000))
  await once(writer, 'exit')
  expect(() => readTextFile('/dev/zero')).toThrow('has more than 4194304 bytes')
})

test('readBytesAsync reads up to its limit, and names the file in the error when it is larger', async () => {
  const file = join(await scratchDir(), 'five')
  await writeFile(file, '12345')
  expect(String(await readBytesAsync(file, 5))).toBe('12345')
  await expect(readBytesAsync(file, 4)).rejects.toThrow(`${file} has more than 4 bytes`)
  await expect(readBytesAsync('/dev/zero')).rejects.toThrow('/dev/zero has more than 4194304 bytes')
})
