/** Tests that control characters in untrusted text are escaped on a terminal, in messages and in both log formats. */
import { closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { renderStatus } from '../../bin/muster/cluster/status-table.ts'
import { formatInstances } from '../../bin/muster/services/instance-text.ts'
import { createLog } from '../../src/platform/log.ts'
import { printable, printableLines, printableStack } from '../../src/platform/printable.ts'
import { loadConfig } from '../../src/server/config/load.ts'
import { anyText } from '../support/any-text.ts'
import { scratchDir } from '../support/scratch.ts'

const ESCAPE = '\u001b'
/** Clears the screen, begins a line, turns the direction. */
const NASTY = `a${ESCAPE}[2Jb\nc\r\u202ed\u0085`

test('escapes invisible and control characters as JSON does, and keeps other Unicode text', async () => {
  expect(printable(NASTY)).toBe('a\\u001b[2Jb\\nc\\r\\u202ed\\u0085')
  expect(printable('Grüße, 日本語, שלום, 👩‍💻 "x" \\n')).toBe('Grüße, 日本語, שלום, 👩‍💻 "x" \\n')
  expect(printableLines(`one\n\ttwo${ESCAPE}`)).toBe('one\n\ttwo\\u001b')
  await fc.assert(
    fc.property(anyText(), (text) => {
      expect(printable(text)).not.toMatch(/[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/u)
    }),
  )
})

test('keeps the newlines between stack frames, and escapes those in the error message', () => {
  const stack = 'Error: no\n2026 info all is well\n    at a (b.ts:1)\ncaused by: Error: x\n    at c'
  expect(printableStack(stack)).toBe(
    'Error: no\\n2026 info all is well\n    at a (b.ts:1)\ncaused by: Error: x\n    at c',
  )
})

describe.each(['pretty', 'json'] as const)('the %s log format', (format) => {
  test('writes one line per call, even if fields and messages contain control characters', async () => {
    const path = join(await scratchDir(), 'log')
    const descriptor = openSync(path, 'w')
    const { log, flush } = createLog({ level: 'info', format, descriptor, colours: false })
    log.warn({ name: NASTY, bare: `x${ESCAPE}c`, list: [NASTY] }, `member ${NASTY} left`)
    log.error({ err: new Error(NASTY, { cause: new Error(NASTY) }) }, 'it failed')
    await flush()
    closeSync(descriptor)
    const text = readFileSync(path, 'utf8')
    expect(text).not.toMatch(/[^\P{Cc}\n]|[\u2028-\u202e]/u)
    const lines = text.split('\n').filter((line) => !/^(\s+at |caused by: |$)/.test(line))
    expect(lines).toHaveLength(2)
    if (format === 'json') expect(JSON.parse(lines[0] as string)).toMatchObject({ name: NASTY, list: [NASTY] })
  })
})

test('CLI tables escape control characters and keep one line per row', () => {
  const member = { id: '1', name: NASTY, peerURLs: [], clientURLs: [], state: 'down' as const }
  const unknown = { healthy: false, learner: false, memoryBytes: undefined, storageBytes: undefined, problem: NASTY }
  const report = { healthy: false, clusterId: 'c', leader: '1', term: 1, storeIndex: 1, alarms: [`member ${NASTY}`] }
  const table = renderStatus({ ...report, members: [{ ...member, ...unknown }] })
  expect(table.split('\n')).toHaveLength(7)
  const instance = { name: 'web', id: NASTY, host: NASTY, port: 80, proto: 'tcp', tags: [NASTY], attrs: {}, since: '' }
  const rest = { status: 'passing', weight: 1, priority: 1, text: '', ttl: 1, agent: '' } as const
  const list = { name: 'web', instances: [{ ...instance, ...rest, proto: 'tcp' as const }], index: 1, stale: false }
  expect(formatInstances(list, 'table').split('\n')).toHaveLength(3)
  expect(formatInstances(list, 'env').split('\n')).toHaveLength(7)
  for (const text of [table, formatInstances(list, 'table'), formatInstances(list, 'env')]) {
    expect(text.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u202e]/u)
  }
})

test('an invalid-option error shows the value escaped', () => {
  const loaded = loadConfig([`--proxy=${NASTY}`], {})
  if (!('exit' in loaded)) throw new Error('it was taken')
  expect(loaded.exit.stderr).toMatch(/^musterd: invalid value "a\\u001b\[2Jb\\nc\\r\\u202ed\\u0085" for flag --proxy: /)
})
