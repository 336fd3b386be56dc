/** The design pages name only code that exists. `docs.test.ts` checks the files that they name. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { listFiles, ROOT } from './sources.ts'

const CODE_SPAN = /```[\s\S]*?```|`[^`]+`/g
/** Identifiers of several words, and flags. A single word would be found in some comment anyway. */
const NAME = /\b[A-Za-z][a-z]+[A-Z]\w*|\b[A-Z]+_[A-Z_]+\b|(?<=--)[a-z][a-z\d-]+/g
/** Settings of systemd and of the tests. */
const FOREIGN_NAMES = ['NotifyAccess', 'WatchdogSec', 'RAFT_RUNS', 'TEST_SEED', 'UPDATE_SCRIPTS']

function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8')
}

test('every identifier and flag that ARCHITECTURE.md or a DESIGN.md names occurs in the sources', () => {
  const code = [...listFiles('src'), ...listFiles('bin')].map(read).join('\n')
  const known = new Set([FOREIGN_NAMES, code.match(/\w+/g), code.match(/\w[\w-]+/g)].flat())
  const pages = ['ARCHITECTURE.md', ...listFiles('src', 'DESIGN.md'), ...listFiles('bin', 'DESIGN.md')]
  const wrong = pages.flatMap((page) => {
    const names = read(page).match(CODE_SPAN)?.join(' ').match(NAME) ?? []
    return names.filter((name) => !known.has(name)).map((name) => `${page} names ${name}`)
  })
  expect(wrong, 'say what it is called now').toEqual([])
})
