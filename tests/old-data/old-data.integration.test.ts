/** Tests that a member reads all data written by earlier releases, on its first start and again after a restart. */
import { cp, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startServer } from '../../src/entry/server.ts'
import { useRealHashes } from '../support/hashes.ts'
import { scratchDir } from '../support/scratch.ts'

useRealHashes()

interface Expected {
  readonly memberId: string
  readonly answers: Readonly<Record<string, unknown>>
}

const ROOT = `Basic ${Buffer.from('root:root-secret').toString('base64')}`
const FORMATS = (await readdir(import.meta.dirname)).filter((name) => name.startsWith('format-'))

describe.each(FORMATS)('data directories in %s', (format) => {
  test.each(['alone', 'of-three'])('a member starts on the fixture %s and serves all of its data', async (name) => {
    const folder = join(import.meta.dirname, format, name)
    const expected = JSON.parse(await readFile(join(folder, 'expected.json'), 'utf8')) as Expected
    const dataDir = await scratchDir()
    await cp(join(folder, 'data'), dataDir, { recursive: true })
    // The second start reads what the first one made of it.
    for (const forceNewCluster of [name === 'of-three', false]) {
      const server = await startServer({ dataDir, name: 'm1', forceNewCluster })
      onTestFinished(() => server.stop())
      expect(server.memberId).toBe(expected.memberId)
      for (const [path, answer] of Object.entries(expected.answers)) {
        const reply = await fetch(server.url + path, { headers: { authorization: ROOT } })
        expect(lasting(await reply.json()), path).toEqual(lasting(answer))
      }
      await server.stop()
    }
    await using lock = new ClassicLevel(join(dataDir, 'db'), { valueEncoding: 'hex' })
    expect(await lock.get('f')).toBe('00000004')
  })
})

/** An answer without how long a TTL still lasts. */
function lasting(answer: unknown): unknown {
  return JSON.parse(JSON.stringify(answer, (key, value: unknown) => (key === 'ttl' ? undefined : value)))
}
