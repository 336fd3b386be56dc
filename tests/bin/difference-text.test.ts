/** A diff shows every change, however long the value. */
import { expect, test } from 'vitest'
import { differenceLines } from '../../bin/muster/config/difference-text.ts'

const shown = (before, after) => differenceLines([{ key: '/a', kind: 'changed', before, after }], true).join('\n')

test('of a long line it shows the places that differ, and little else', () => {
  const line = (...words) => ['', ...words, ''].join('x'.repeat(5000))
  const text = shown(line('pool=10', 'on'), line('pool=99', 'off'))
  expect(text).toMatch(/-x.*pool=10x.*xonx.*\n +\+x.*pool=99x.*xoffx/)
  expect(text.length).toBeLessThan(600)
})

test('of many long lines it shows the end of the last', () => {
  const lines = (word) => Array.from({ length: 100 }, (_, at) => `${'x'.repeat(300)}${word}${at}`).join('\n')
  expect(shown(lines('old'), lines('new'))).toMatch(/old99.*new99/s)
})
