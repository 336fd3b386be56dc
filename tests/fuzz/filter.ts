/** Fuzzes Consul filter expressions. A valid expression selects what its syntax tree specifies, and any other text gives a 400 error. */
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { parseFilters } from '../../src/http/consul/filter.ts'
import { HttpError } from '../../src/http/routing/errors.ts'
import { damaged, type Properties, pumped, soup } from './target.ts'

const WORDS = [
  'a',
  'ab',
  'A',
  '',
  '7',
  'a-b',
  'a/b',
  'a b',
  'é',
  '"',
  '\\',
  '`',
  ']',
  ')',
  '\n',
  '__proto__',
  'constructor',
]
const KEYWORDS = ['and', 'or', 'not', 'in', 'contains']
const PIECES = [
  ...KEYWORDS.map((one) => ` ${one} `),
  ...[
    'Service.',
    'Node.',
    'ServiceID',
    'ServiceTags',
    'ServiceMeta',
    'Meta',
    '==',
    '!=',
    'ServiceID==a',
    '\\u00',
    '\\"',
  ],
  ...'()[]"`\\.=! \n\0a7é\ud800',
]

const word = fc.constantFrom(...WORDS, ...KEYWORDS)
const blank = fc.constantFrom(' ', '  ', '\t', '\n')
const instance = fc.record({
  name: word,
  id: word,
  address: fc.constant('10.0.0.1'),
  tags: fc.array(word, { maxLength: 4 }),
  attrs: fc.array(fc.tuple(word, word), { maxLength: 6 }).map(Object.fromEntries),
})

/** A value, and one of the ways to write it. */
const literal = (mayBeBare: boolean) =>
  fc.tuple(word, fc.nat(2)).map(([value, way]) => {
    if (way === 1 && !value.includes('`')) return { value, text: `\`${value}\`` }
    const isBare = way === 2 && mayBeBare && /^[\w/-]+$/.test(value) && !KEYWORDS.includes(value)
    return { value, text: isBare ? value : JSON.stringify(value) }
  })

/** `of` gives a text, a list, or nothing. */
const selector = fc.oneof(
  fc.constantFrom('ServiceName', 'Service.Service').map((text) => ({ text, of: ({ name }) => name })),
  fc.constantFrom('ServiceID', 'Service.ID').map((text) => ({ text, of: ({ id }) => id })),
  fc.constantFrom('ServiceTags', 'Service.Tags').map((text) => ({ text, isList: true, of: ({ tags }) => tags })),
  fc
    .constantFrom('ServiceMeta', 'Service.Meta')
    .map((text) => ({ text, isList: true, of: ({ attrs }) => Object.keys(attrs) })),
  literal(true).map(({ text, value }) => ({
    text: text === value ? `Service.Meta.${text}` : `ServiceMeta[${text}]`,
    of: ({ attrs }) => new Map(Object.entries(attrs)).get(value),
  })),
)

/** `rank` says how tightly the text binds: 0 for `or`, 1 for `and`, 2 for the rest. */
const comparison = fc
  .tuple(selector, fc.constantFrom('==', 'in', 'contains'), fc.boolean(), literal(true), blank)
  .filter(([{ isList }, operator]) => !(isList && operator === '=='))
  .map(([field, operator, isNegated, { text, value }, gap]) => {
    const spelled = !isNegated ? operator : operator === '==' ? '!=' : `not${gap}${operator}`
    const found = (one) => (operator === '==' ? field.of(one) === value : (field.of(one)?.includes(value) ?? false))
    const parts = operator === 'in' ? [text, spelled, field.text] : [field.text, spelled, text]
    return { rank: 2, text: parts.join(gap), holds: (one) => found(one) !== isNegated }
  })

const within = (rank: number, part): string => (part.rank < rank ? `(${part.text})` : part.text)

const { expression } = fc.letrec((tie) => ({
  expression: fc.oneof(
    { maxDepth: 4 },
    comparison,
    tie('expression').map((a) => ({ rank: 2, text: `not ${within(2, a)}`, holds: (one) => !a.holds(one) })),
    fc.tuple(tie('expression'), tie('expression')).map(([a, b]) => ({
      rank: 1,
      text: `${within(1, a)} and ${within(1, b)}`,
      holds: (one) => a.holds(one) && b.holds(one),
    })),
    fc.tuple(tie('expression'), tie('expression')).map(([a, b]) => ({
      rank: 0,
      text: `${a.text} or ${b.text}`,
      holds: (one) => a.holds(one) || b.holds(one),
    })),
  ),
}))

function decidesOrRefuses(text: string): void {
  try {
    const matches = parseFilters([text])?.matches({
      name: 'a',
      id: 'a',
      address: '::1',
      tags: ['a'],
      attrs: { a: 'a' },
    })
    assert.equal(typeof matches, text === '' ? 'undefined' : 'boolean')
  } catch (error) {
    if (!(error instanceof HttpError)) throw error
    assert.match(error.message, /^muster cannot use this "filter": .{10,400}$/s)
  }
}

const texts = expression.map(({ text }) => text)

export const properties: Properties = {
  'an expression selects what its tree does': fc.property(
    expression,
    fc.array(instance, { minLength: 4, maxLength: 4 }),
    ({ text, holds }, all) => assert.deepEqual(all.map(parseFilters([text]).matches), all.map(holds)),
  ),
  'any text is a filter or is refused': fc.property(
    fc.oneof(soup(PIECES, 12), damaged(texts, PIECES)),
    decidesOrRefuses,
  ),
  'the longest text takes little time': pumped(PIECES, 4096, decidesOrRefuses),
}
