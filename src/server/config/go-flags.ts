/**
 * Accepts flags in the syntax of Go's `flag` package, so that old command lines work: `-name x`, `-name=x`, `--name x`, `--name=x`.
 *
 * They are normalized to one form that commander parses: `--flag=value`, or `--flag` alone.
 */
import { parseSwitch } from './switch.ts'

/** Whether a flag takes an argument. `value` takes the next argument when there is no `=`, and `switch` (a boolean flag) never does. */
export type FlagArity = 'value' | 'switch' | 'unknown'

/** `positional` is the first argument that is not a flag, where Go stops parsing. `syntaxError` is the message for a malformed flag. */
export interface GoFlags {
  readonly args: readonly string[]
  readonly positional: string | undefined
  readonly syntaxError: string | undefined
}

/** Normalizes `argv` (without the program name). Switches become `--flag=true` or `--flag=false`. */
export function normalizeGoFlags(argv: readonly string[], arityOf: (flag: string) => FlagArity): GoFlags {
  const args: string[] = []
  for (let at = 0; at < argv.length; at++) {
    const arg = argv[at] ?? ''
    if (arg === '--') return { args, positional: argv[at + 1], syntaxError: undefined }
    if (arg.length < 2 || !arg.startsWith('-')) return { args, positional: arg, syntaxError: undefined }

    const [, flag, equals] = /^--?([^-=][^=]*)(=)?/s.exec(arg) ?? []
    if (flag === undefined) return { args, positional: undefined, syntaxError: `bad flag syntax: ${arg}` }
    const inlineValue = equals === undefined ? undefined : arg.slice(arg.indexOf('=') + 1)

    const arity = arityOf(flag)
    if (arity === 'unknown') return { args: [...args, `--${flag}`], positional: undefined, syntaxError: undefined }
    if (arity === 'switch') {
      const isOn = inlineValue === undefined ? true : parseSwitch(inlineValue)
      if (isOn === undefined)
        return { args, positional: undefined, syntaxError: `invalid boolean value "${inlineValue}" for --${flag}` }
      args.push(`--${flag}=${isOn}`)
      continue
    }
    const value = inlineValue ?? argv[++at]
    if (value === undefined) return { args, positional: undefined, syntaxError: `flag needs an argument: --${flag}` }
    args.push(`--${flag}=${value}`)
  }
  return { args, positional: undefined, syntaxError: undefined }
}
