/** Tests that YAML written in parts is the same text as YAML written at once, and that checks of the whole file still hold. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { KEYS_MAX, QUOTED_CHARS_MAX } from '../../../src/agents/apply/limits.ts'
import { readText } from '../../../src/agents/apply/source.ts'
import { writeDocument } from '../../../src/agents/apply/write.ts'
import { writeYaml } from '../../../src/agents/apply/write-yaml.ts'
import { checkYamlLimits } from '../../../src/agents/apply/yaml.ts'
import { collection, type DocumentNode, scalar } from '../../../src/document/node.ts'
import { typeInYaml } from '../../../src/document/scalars.ts'
import { yamlOf } from '../../../src/document/yaml.ts'
import { cases } from '../../support/search.ts'

const ODD_TEXTS = ['', 'a', '1.10', 'no', '<<', '---', '...', '- a', '? a', '#', '"', '\t', '\u2028', 'k'.repeat(1030)]
const MULTILINE_TEXTS = ['a\nb', 'a\n', 'a\n\n\n', ' a\nb', '\n', '\n\na', 'a\n---\nb', 'a\r\nb', ' \n', 'a\n ']
const text = fc.oneof(fc.constantFrom(...ODD_TEXTS, ...MULTILINE_TEXTS), fc.string({ unit: 'grapheme', maxLength: 4 }))
const leaf = fc.tuple(text, fc.boolean()).map(([one, isTyped]) => scalar('', isTyped ? typeInYaml(one) : 'text', one))

function collectionsOf(child: fc.Arbitrary<DocumentNode>, maxLength: number): fc.Arbitrary<DocumentNode> {
  const fields = fc.uniqueArray(fc.tuple(text, child), { selector: ([name]) => name, maxLength, size: 'max' })
  return fc.tuple(fc.constantFrom('map', 'list'), fields).map(([type, all]) =>
    collection(
      '',
      type,
      all.map(([name, node]) => ({ ...node, name })),
    ),
  )
}

const manyKeys = (count: number, value = 'x'): DocumentNode[] =>
  Array.from({ length: count }, (_, at) => scalar(`k${at}`, 'text', value))
const write = (children: readonly DocumentNode[]) => writeDocument('/app', collection('', 'map', children), 'yaml')

/** The text that one call of the library gives, with block scalars if they are read back unchanged. */
function writeAtOnce(top: DocumentNode): string | undefined {
  const expected = yamlOf(top, false)
  return [yamlOf(top, true), expected].find((file) => {
    try {
      return yamlOf(readText(file, { format: 'yaml' }) as DocumentNode, false) === expected
    } catch {
      return false
    }
  })
}

test('the parts of any document join to the text that is written at once', async () => {
  const inner = fc.oneof(leaf, collectionsOf(fc.oneof(leaf, collectionsOf(leaf, 4)), 4))
  const property = fc.property(collectionsOf(inner, 6), fc.integer({ min: 85, max: 100 }), (node, before) => {
    // The keys in front move the seam through the random node.
    const children = [...manyKeys(before), { ...node, name: 'random' }]
    const expected = writeAtOnce(collection('', 'map', children))
    if (expected === undefined) expect(() => write(children)).toThrow('without loss')
    else expect(write(children).join('')).toBe(expected)
  })
  await fc.assert(property, { numRuns: cases(500) })
})

test('a large document is written in parts, and an empty one in one', () => {
  expect(write(manyKeys(1000))).toHaveLength(11)
  expect(write([])).toEqual(['{}\n'])
})

test('a file may have more parts than a YAML file may have documents', () => {
  expect(() => checkYamlLimits(['a:\n', ...Array.from({ length: 1001 }, () => '  - x\n')])).not.toThrow()
})

test('refuses a name that occurs twice in different parts', () => {
  const map = collection('inner', 'map', [...manyKeys(300), scalar('k0', 'text', 'again')])
  expect(() => write([map])).toThrow('without loss')
})

test('refuses a file that exceeds a limit of muster apply, although no part does', () => {
  const quoted = '\x7f'.padEnd(QUOTED_CHARS_MAX / 500, 'x')
  // Reading so much quoted text back would take seconds.
  const writeUnread = (count: number) => writeYaml(collection('', 'map', manyKeys(count, quoted)), () => true)
  expect(writeUnread(490)).toHaveLength(5)
  expect(writeUnread(510)).toBeUndefined()
  expect(() => write(manyKeys(KEYS_MAX + 1))).toThrow('without loss')
})
