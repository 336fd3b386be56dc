/** Checks that only src/platform/replace-file.ts replaces files, so that syncs, modes, owners and symlinks are handled consistently. */
import { expect, test } from 'vitest'
import { parse, sources } from './sources.ts'

const WRITES = /^((rename|writeFile|copyFile|cp)(Sync)?|createWriteStream|promises|\*)$/

const ALLOWED = {
  'src/platform/replace-file.ts': 'the routine itself',
  'src/disk/data-directory.ts': 'the storage engine',
  'src/disk/formats/repair.ts': 'the storage engine',
  'src/disk/leveldb/copy.ts': 'the storage engine',
  'src/disk/wal/sync-mark.ts': 'the storage engine',
  'src/disk/backup/former-copy.ts': 'gives a finished file another name',
  'src/disk/backup/restore.ts': 'moves a folder',
  'src/disk/unused-data.ts': 'moves a folder',
  'src/server/recovery/quarantine.ts': 'moves a folder',
  'src/server/recovery/salvage.ts': 'moves a folder',
  'src/disk/backup/pipe.ts': 'writes to a pipe',
  'bin/muster/config/export-file.ts': 'writes to a pipe',
  'bin/muster/transfer/export.ts': 'streams into a pipe or a draft',
  'bin/muster/transfer/import.ts': 'writes a temporary file',
  'bin/loading/cached-scripts.ts': 'a disposable cache, written synchronously by the loader',
  'src/init/mark-founded.ts': 'creates a marker synchronously, since the command may exit next',
  'src/agents/supervisor/orphans.ts': 'a pid, which means nothing after a power cut',
  'bin/runtime/fetch.ts': 'runs on a Node.js that is too old for src/',
  'bin/runtime/launchers.ts': 'runs on a Node.js that is too old for src/',
}

const writesFiles = ({ imports, text }) =>
  /\bopen(Sync)?\([^\n]*, 'w\+?'/.test(text) ||
  imports.some(
    ({ specifier, names }) =>
      specifier.startsWith('node:fs') && names.some((name) => WRITES.test(name) || name === 'fs'),
  )

test('only allowlisted modules rename or overwrite files', () => {
  const found = sources('src', 'bin').filter(writesFiles)
  expect(found.map(({ path }) => path).sort()).toEqual(Object.keys(ALLOWED).sort())
})

test.each([
  "import { rename as move } from 'node:fs/promises'",
  "import fs from 'node:fs'",
  "await import('node:fs')",
  "await open(path, 'w')",
])('detects a file write in: %s', (text) => {
  expect(writesFiles(parse('src/a.ts', text))).toBe(true)
})
