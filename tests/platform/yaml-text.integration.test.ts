/** Tests the limits on YAML input. Oversized or deeply nested documents are rejected before they are processed. */

import { truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { readServices } from '../../src/agents/register/services-file.ts'
import { readYaml, readYamlToEdit } from '../../src/platform/yaml-text.ts'
import { loadConfig } from '../../src/server/config/load.ts'
import { cpuMs } from '../support/cpu-time.ts'
import { scratchDir } from '../support/scratch.ts'

const many = (count: number, line: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => line(at)).join('')

test.each([
  ['a: 1\nb: 2\na: 3\n', 'line 3: "a" is there twice'],
  ['a: 1\rb: 2\ra: 3\r', 'line 3: "a" is there twice'],
  ['a: 1\nb: [\n', /^line \d: /],
  [`a: ${'['.repeat(20_000)}`, 'line 1: lists or maps are nested too deeply'],
  [`[${'a,'.repeat(10_001)}]`, 'line 1: a list has more than 10000 items; is it the right file?'],
  ['a: &a [*a]', 'line 1: lists or maps are nested too deeply'],
  ['a: 1\nb: *c', 'line 2: this alias has no anchor'],
  [`- &a [${'x,'.repeat(2_000)}]\n${'- *a\n'.repeat(500)}`, 'stands for more than 1000000 values'],
  [`- &a ${'x'.repeat(100_000)}\n${'- *a\n'.repeat(200)}`, 'stands for more than 16777216 characters'],
  [`a:\n${many(1_001, (at) => `  k${at}: v\n`)}`, 'line 1002: a map has more than 1000 keys; is it the right file?'],
  [`{${many(1_001, (at) => `k${at}: v, `)}}`, 'line 1: a map has more than 1000 keys; is it the right file?'],
  [many(10_001, (at) => `- ${at}\n`), 'line 10001: a list has more than 10000 items; is it the right file?'],
])('rejects invalid or oversized YAML with a one-sentence error: %.20j…', (text, sentence) => {
  expect(() => readYaml(text)).toThrow(expect.objectContaining({ message: expect.stringMatching(sentence) }))
})

test('applies the key limit to each map, not to the whole document', () => {
  const text = `services:\n${many(2_000, (at) => `  - name: a${at}\n    port: 1\n    attrs:\n      zone: b\n`)}last: 1\n`
  expect(readYaml(text).toJS()).toMatchObject({ last: 1, services: expect.objectContaining({ length: 2_000 }) })
})

test('an alias resolves to the most recent anchor with that name', () => {
  const text = '- &list [&a 1, *a]\n- &a 2\n- *list\n- *a\n'
  expect(readYaml(text).toJS()).toEqual([[1, 1], 2, [1, 1], 2])
})

test('a document opened for editing keeps its aliases', () => {
  const text = 'a: &a 1\nb: *a\n'
  expect(String(readYamlToEdit(text, {}))).toBe(text)
})

describe('CPU time for oversized files', () => {
  const keys = many(100_000, (at) => `k${at}: v\n`)

  test.each(['options', 'services'])(
    'stays under a second when rejecting a file of %s with 100 MB or 100,000 keys in one map',
    async (kind) => {
      const path = join(await scratchDir(), 'file.yaml')
      const refusal = async (): Promise<string> => {
        const beganMs = cpuMs()
        const sentence =
          kind === 'services'
            ? await readServices(path, 30, 'h').then(() => '', String)
            : JSON.stringify(loadConfig(['--config-file', path], {}))
        expect(cpuMs() - beganMs).toBeLessThan(1_000)
        return sentence
      }
      await writeFile(path, `services:\n  - name: a\n    port: 1\n    attrs:\n${keys.replace(/^/gm, '      ')}`)
      expect(await refusal()).toMatch(/a map has more than 1000 keys|262144 at most/)
      await truncate(path, 100_000_000)
      expect(await refusal()).toMatch(/has 100000000 bytes, and 4194304 are the most that is read/)
    },
  )
})
