/** Tests that all forms of Go-style flags are normalized to `--name=value`. */
import { describe, expect, test } from 'vitest'
import { type FlagArity, normalizeGoFlags } from '../../../src/server/config/go-flags.ts'

const ARITIES: Readonly<Record<string, FlagArity>> = { name: 'value', 'data-dir': 'value', debug: 'switch' }

function reduce(...argv: string[]) {
  return normalizeGoFlags(argv, (flag) => ARITIES[flag] ?? 'unknown')
}

describe('reduceGoFlags', () => {
  test.each([[['-name', 'x']], [['--name', 'x']], [['-name=x']], [['--name=x']]])(
    'normalizes %j to --name=x',
    (argv) => {
      expect(reduce(...argv)).toEqual({ words: ['--name=x'], stray: undefined, problem: undefined })
    },
  )

  test('accepts a value that looks like a flag, contains equal signs or is empty', () => {
    expect(reduce('-name', '-debug').words).toEqual(['--name=-debug'])
    expect(reduce('--name=a=b', '-data-dir=').words).toEqual(['--name=a=b', '--data-dir='])
    expect(reduce('--name', '').words).toEqual(['--name='])
  })

  test('a boolean flag never consumes the next argument', () => {
    expect(reduce('-debug', 'x')).toEqual({ words: ['--debug=true'], stray: 'x', problem: undefined })
    expect(reduce('--debug=F', '-name=x').words).toEqual(['--debug=false', '--name=x'])
    expect(reduce('--debug=maybe').problem).toBe('invalid boolean value "maybe" for --debug')
  })

  test('stops parsing at the first non-flag argument or after --', () => {
    expect(reduce('-name=x', 'extra', '-debug')).toEqual({ words: ['--name=x'], stray: 'extra', problem: undefined })
    expect(reduce('--', '-debug')).toEqual({ words: [], stray: '-debug', problem: undefined })
    expect(reduce('-name=x', '--')).toEqual({ words: ['--name=x'], stray: undefined, problem: undefined })
    expect(reduce('-').stray).toBe('-')
  })

  test('reports a missing value or bad flag syntax', () => {
    expect(reduce('--name').problem).toBe('flag needs an argument: --name')
    expect(reduce('---name').problem).toBe('bad flag syntax: ---name')
    expect(reduce('-=x').problem).toBe('bad flag syntax: -=x')
  })

  test('stops at an unknown flag and passes it on without its value', () => {
    expect(reduce('-nane=x', '-debug')).toEqual({ words: ['--nane'], stray: undefined, problem: undefined })
  })
})
