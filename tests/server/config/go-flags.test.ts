/** Tests that all forms of Go-style flags are normalized to `--name=value`. */
import { describe, expect, test } from 'vitest'
import { type FlagArity, normalizeGoFlags } from '../../../src/server/config/go-flags.ts'

const ARITIES: Readonly<Record<string, FlagArity>> = { name: 'value', 'data-dir': 'value', debug: 'switch' }

function reduce(...argv: string[]) {
  return normalizeGoFlags(argv, (flag) => ARITIES[flag] ?? 'unknown')
}

describe('normalizeGoFlags', () => {
  test.each([[['-name', 'x']], [['--name', 'x']], [['-name=x']], [['--name=x']]])(
    'normalizes %j to --name=x',
    (argv) => {
      expect(reduce(...argv)).toEqual({ args: ['--name=x'], positional: undefined, syntaxError: undefined })
    },
  )

  test('accepts a value that looks like a flag, contains equal signs or is empty', () => {
    expect(reduce('-name', '-debug').args).toEqual(['--name=-debug'])
    expect(reduce('--name=a=b', '-data-dir=').args).toEqual(['--name=a=b', '--data-dir='])
    expect(reduce('--name', '').args).toEqual(['--name='])
  })

  test('a boolean flag never consumes the next argument', () => {
    expect(reduce('-debug', 'x')).toEqual({ args: ['--debug=true'], positional: 'x', syntaxError: undefined })
    expect(reduce('--debug=F', '-name=x').args).toEqual(['--debug=false', '--name=x'])
    expect(reduce('--debug=maybe').syntaxError).toBe('invalid boolean value "maybe" for --debug')
  })

  test('stops parsing at the first non-flag argument or after --', () => {
    expect(reduce('-name=x', 'extra', '-debug')).toEqual({
      args: ['--name=x'],
      positional: 'extra',
      syntaxError: undefined,
    })
    expect(reduce('--', '-debug')).toEqual({ args: [], positional: '-debug', syntaxError: undefined })
    expect(reduce('-name=x', '--')).toEqual({ args: ['--name=x'], positional: undefined, syntaxError: undefined })
    expect(reduce('-').positional).toBe('-')
  })

  test('reports a missing value or bad flag syntax', () => {
    expect(reduce('--name').syntaxError).toBe('flag needs an argument: --name')
    expect(reduce('---name').syntaxError).toBe('bad flag syntax: ---name')
    expect(reduce('-=x').syntaxError).toBe('bad flag syntax: -=x')
  })

  test('stops at an unknown flag and passes it on without its value', () => {
    expect(reduce('-nane=x', '-debug')).toEqual({ args: ['--nane'], positional: undefined, syntaxError: undefined })
  })
})
