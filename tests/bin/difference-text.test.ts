/** A diff shows every change, also in a long value. */
import { expect, test } from 'vitest'
import { differenceLines } from '../../bin/muster/config/difference-text.ts'

const shown = (before, after) => differenceLines([{ key: '/a', kind: 'changed', before, after }], true).join('\n')

test('shows only the changed parts of a long line, with a little context', () => {
  const line = (...words) => ['', ...words, ''].join('x'.repeat(5000))
  const text = shown(line('pool=10', 'on'), line('pool=99', 'off'))
  expect(text).toMatch(/-x.*pool=10x.*xonx.*\n +\+x.*pool=99x.*xoffx/)
  expect(text.length).toBeLessThan(600)
})

test('shows a change at the end of the last of 100 long lines', () => {
  const lines = (word) => Array.from({ length: 100 }, (_, at) => `${'x'.repeat(300)}${word}${at}`).join('\n')
  expect(shown(lines('old'), lines('new'))).toMatch(/old99.*new99/s)
})

test('shows a small change in a multi-megabyte value, and prints a notice if the changes span over 1 MiB', () => {
  const half = 'line\n'.repeat(500_000)
  expect(shown(`${half}pool=10\n${half}`, `${half}pool=99\n${half}`)).toMatch(/line\n +-pool=10\n +\+pool=99\n +line$/)
  expect(shown(`a${half}a`, `b${half}b`)).toContain('the changes span more than 1048576 characters')
})
