/**
 * Tests worst-case input files within the size limits, with a 512 MiB heap. Each file is either parsed or rejected, and the process does
 * not crash.
 */
import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { NODE, ROOT } from '../../support/child.ts'
import { scratchDir } from '../../support/scratch.ts'
import { sized } from '../../support/search.ts'

const many = (count: number, line: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => line(at)).join('')
const service = (at: number): string =>
  `- name: s${at}\n  host: 10.0.0.1\n  port: 80\n  tags: *tags\n  attrs:\n    zone: a\n    version: 1.10\n  check:\n    http: /health\n    interval: 5s\n`
const deepKey = (at: number): string => `{"value": "", "key": "${at}${'x'.repeat(3000)}${'/a'.repeat(250)}"},`

const USUAL = [
  ['apply', 'escapes.properties', () => `a=${'\\n'.repeat(15e6)}`, 'characters in one value'],
  ['apply', 'values.env', () => many(3, (at) => `A${at}=${'x'.repeat(10e6)}\n`), 'accepted'],
  ['apply', 'escapes.env', () => `A="${'\\n'.repeat(15e6)}"`, 'escapes'],
  ['apply', 'layers.properties', () => many(50_000, (at) => `a${at >> 1}=1\n#---\n`), 'merge fewer documents'],
  ['apply', 'quotes.yaml', () => `a: '${"''".repeat(16e6)}'`, 'characters in quotes'],
  ['apply', 'escapes.toml', () => `a = "${'\\n'.repeat(16e6)}"`, 'escapes'],
  ['apply', 'paths.json', () => `[${many(200, deepKey)}{"key": "z", "value": ""}]`, 'characters in the paths'],
  ['access', 'deep.yaml', () => `a: ${'['.repeat(4e6)}`, 'nested too deeply'],
  ['access', 'list.yaml', () => `a: [${'a,'.repeat(2e6)}]`, 'tokens'],
  ['services', 'dots.toml', () => `${'a.'.repeat(2e6)}a = 1`, 'of the signs'],
  ['services', 'lists.json', () => `[${'[1],'.repeat(1e6)}1]`, 'tokens'],
  ['set', 'value.txt', () => 'x'.repeat(2 ** 24), 'accepted'],
  ['import', 'maps.jsonl', () => `["muster",${'{},'.repeat(22e6)}1]\n`, 'tokens'],
] as const

/** These come close to the end of the heap, which takes seconds. */
const COSTLY = [
  ['apply', 'most-escapes.env', () => `A="${'\\n'.repeat(4.9e6)}"`, 'accepted'],
  ['access', 'items.yaml', () => `a: [${'a , '.repeat(299_000)}]`, 'a list has more than'],
  ['access', 'mistakes.yaml', () => `a: [${'"" '.repeat(599_000)}]`, 'line 1'],
  ['services', 'most.yaml', () => `tags: &tags [a, b]\nservices:\n${many(10_000, service)}`, 'accepted'],
] as const

test.for(sized(USUAL, [...USUAL, ...COSTLY]))(
  'the %s reader parses or rejects the worst-case file %s within a 512 MiB heap',
  async ([kind, name, text, outcome], { signal }) => {
    const path = join(await scratchDir(), name)
    await writeFile(path, text())
    const words = ['--max-old-space-size=512', join(ROOT, 'tests/support/read-input.ts'), kind, path]
    const { stdout } = await promisify(execFile)(NODE, words, { signal })
    expect(stdout.replace(path, '')).toContain(outcome)
  },
)
