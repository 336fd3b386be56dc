/**
 * Checks that user-supplied files are read through src/platform/text-file.ts, which has a size limit. A wrong path may name a disk image or
 * /dev/zero.
 */
import { expect, test } from 'vitest'
import { parse, sources } from './sources.ts'

const READS = /^((readFile|read|readv)(Sync)?|createReadStream|openAsBlob|promises|\*)$/

const ALLOWED = {
  'src/platform/text-file.ts': 'the routine itself',
  'src/platform/replace-file.ts': 'streams its own draft',
  'src/platform/package-version.ts': 'a file that we ship',
  'src/http/muster/console.ts': 'files that we ship',
  'bin/loading/cached-scripts.ts': 'files that we ship, and their compiled form',
  'bin/runtime/launchers.ts': 'files that we ship',
  'bin/runtime/fetch.ts': 'runs on a Node.js that is too old for src/',
  'src/server/recovery/lost-password.ts': 'a file of the data directory',
  'src/agents/render/owners.ts': '/etc/passwd and /etc/group',
  'src/platform/supervisor/open-files-limit.ts': '/proc',
  'src/platform/process-table.ts': '/proc',
  'src/platform/supervisor/systemd-unit.ts': '/proc',
  'src/platform/supervisor/cgroup.ts': '/sys',
  'src/agents/transfer/file-tree.ts': 'streams an export, and bounds each line',
  'bin/muster/transfer/import.ts': 'streams an export from a pipe into a file',
  'bin/muster/keys/keys.ts': 'a value on standard input, which it bounds',
  'bin/muster/cli/password.ts': 'one line of standard input, which it bounds',
  'bin/muster/config/shared.ts': 'an answer on a terminal',
  'bin/muster/cli/exit.ts': 'waits for Enter on a terminal',
}

const readsFiles = ({ imports, text }) =>
  /\bprocess\.stdin\b|\.readFile\(/.test(text) ||
  imports.some(
    ({ specifier, names }) =>
      specifier.startsWith('node:fs') && names.some((name) => READS.test(name) || name === 'fs'),
  )

test('outside the storage engine, only allowlisted modules read files or standard input', () => {
  const found = sources('src', 'bin').filter((file) => !file.path.startsWith('src/disk/') && readsFiles(file))
  expect(found.map(({ path }) => path).sort(), 'use readTextFile, readBytes or readBytesAsync').toEqual(
    Object.keys(ALLOWED).sort(),
  )
})

test.each([
  "import { readFileSync as read } from 'node:fs'",
  "import fs from 'node:fs'",
  'await handle.readFile()',
  'await text(process.stdin)',
])('detects a file read in: %s', (text) => {
  expect(readsFiles(parse('src/a.ts', text))).toBe(true)
})
