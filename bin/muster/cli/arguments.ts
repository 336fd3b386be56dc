/**
 * Parses a command line as etcdctl does: `-name value`, `--name=value`, and global options in any position.
 *
 * The parser finds the command, assigns values to options, and produces a normalized argument list for commander. Each command's file
 * declares its options, and `dispatch.ts` reports usage errors.
 *
 * As in Go, one dash is equivalent to two, and short options cannot be combined. Unlike in Go, an option may also follow the positional
 * arguments.
 */
import { isDeepStrictEqual } from 'node:util'
import { type Command, InvalidArgumentError, type Option } from 'commander'
import { parseSwitch } from '../../../src/server/config/switch.ts'

/** The result of parsing a command line. */
export type ParsedCommandLine =
  /** `commanderArgs` is the normalized list for commander: global options, the command, its options, `--`, its positional arguments. */
  | { readonly kind: 'run'; readonly commanderArgs: readonly string[]; readonly overriddenFlags: readonly string[] }
  | { readonly kind: 'help'; readonly command: Command }
  | { readonly kind: 'version' }
  /** No command has this name. */
  | { readonly kind: 'unknown'; readonly word: string; readonly group: Command }
  /** A usage error, in etcdctl's wording. */
  | {
      readonly kind: 'usageError'
      readonly command: Command
      readonly problem: string
      readonly flag: BadFlag | undefined
    }

/** A flag that is unknown, or whose value was refused. */
export interface BadFlag {
  /** As typed, without dashes. */
  readonly name: string
  readonly rejectedValue?: { readonly option: Option; readonly value: string }
}

/** Per-command settings for parsing positional arguments. */
export interface ArgumentRules {
  /** After the first argument, a word that starts with a dash is positional if no option has that name, as in `set /key -5`. */
  readonly allowsDashArguments?: boolean
  /** The maximum number of positional arguments, for a command that declares none to commander. */
  readonly argumentsMax?: number
  /** A `--` after the first argument is kept as an argument. */
  readonly keepsSeparator?: boolean
}

/** The valid values of the global `--output` option. */
const FORMATS: readonly string[] = ['simple', 'extended', 'json']

const RULES = new WeakMap<Command, ArgumentRules>()

/** Sets how a command's arguments are parsed. Returns the command. */
export function withArgumentRules(command: Command, rules: ArgumentRules): Command {
  RULES.set(command, rules)
  return command
}

/** Parses the arguments that follow the program name. */
export function parseCommandLine(program: Command, argv: readonly string[]): ParsedCommandLine {
  return new ArgumentParser(program, argv).parse()
}

interface ParsedOption {
  readonly option: Option
  readonly owner: Command
  /** Undefined for a boolean flag. */
  readonly value: string | undefined
}

class ArgumentParser {
  readonly #argv: readonly string[]
  #position = 0
  #command: Command
  readonly #commandPath: string[] = []
  #options: ParsedOption[] = []
  /** Flags whose earlier value was overridden by a later one. */
  readonly #overriddenFlags: string[] = []
  readonly #args: string[] = []
  /** The first argument that looks like a flag. */
  #unknownFlag: string | undefined

  constructor(program: Command, argv: readonly string[]) {
    this.#command = program
    this.#argv = argv
  }

  parse(): ParsedCommandLine {
    for (; this.#position < this.#argv.length; this.#position += 1) {
      const word = this.#argv[this.#position] as string
      if (word === '--' && this.#isCommandGroup) continue
      if (word === '--') {
        const keep = this.#args.length > 0 && RULES.get(this.#command)?.keepsSeparator === true
        this.#args.push(...this.#argv.slice(this.#position + (keep ? 0 : 1)))
        break
      }
      const result = word.length > 1 && word.startsWith('-') ? this.#takeOption(word) : this.#takeArgument(word)
      if (result !== undefined) return result
    }
    if (this.#isCommandGroup) return { kind: 'help', command: this.#command }
    const surplus = this.#checkSurplusArguments()
    if (surplus !== undefined) return surplus
    const commandOptions = this.#options.filter(({ owner }) => owner === this.#command)
    const globalOptions = this.#options.filter(({ owner }) => owner !== this.#command)
    const format = globalOptions.findLast(({ option }) => option.name() === 'output')?.value
    // A command that declares its own `--output` validates the value itself.
    if (format !== undefined && !FORMATS.includes(format) && this.#findOption('output')?.owner !== this.#command)
      return this.#usageError(`Unsupported output format: ${format}. Expected one of ${FORMATS.join(', ')}`)
    const commanderArgs = [
      ...globalOptions.map(toArgument),
      ...this.#commandPath,
      ...commandOptions.map(toArgument),
      '--',
      ...this.#args,
    ]
    return { kind: 'run', commanderArgs, overriddenFlags: this.#overriddenFlags }
  }

  get #isCommandGroup(): boolean {
    return this.#command.parent === null || this.#command.commands.length > 0
  }

  /** Returns a usage error if there are too many arguments. The error does not quote them, because they may be part of a secret. */
  #checkSurplusArguments(): ParsedCommandLine | undefined {
    const declared = this.#command.registeredArguments
    const max = RULES.get(this.#command)?.argumentsMax ?? (declared.at(-1)?.variadic ? Infinity : declared.length)
    if (this.#args.length <= max) return undefined
    const name = this.#unknownFlag
    if (name !== undefined) return this.#usageError(`flag provided but not defined: -${name}`, { name })
    const limitText = max === 0 ? 'none' : `at most ${max}. Quote an argument that contains spaces`
    return this.#usageError(`too many arguments: ${this.#commandPath.join(' ')} takes ${limitText}`)
  }

  #takeArgument(word: string): ParsedCommandLine | undefined {
    if (!this.#isCommandGroup) {
      this.#args.push(word)
      return undefined
    }
    if (word === 'help' || word === 'h') return this.#helpFor(this.#argv.slice(this.#position + 1))
    const found = findSubcommand(this.#command, word)
    if (found === undefined) return { kind: 'unknown', word, group: this.#command }
    this.#command = found
    this.#commandPath.push(found.name())
    return undefined
  }

  #helpFor(names: readonly string[]): ParsedCommandLine {
    let command = this.#command
    for (const name of names) {
      const found = findSubcommand(command, name)
      if (found === undefined) return { kind: 'unknown', word: name, group: command }
      command = found
    }
    return { kind: 'help', command }
  }

  #takeOption(word: string): ParsedCommandLine | undefined {
    const [, name, equals] = /^--?([^-=][^=]*)(=)?/s.exec(word) ?? []
    if (name === undefined) return this.#usageError(`bad flag syntax: ${word}`)
    const inlineValue = equals === undefined ? undefined : word.slice(word.indexOf('=') + 1)
    if (name === 'help' || name === 'h') return this.#takeHelp(inlineValue)
    const declaredOption = this.#findOption(name)
    if (declaredOption === undefined) return this.#takeUnknown(word, name)
    const { option, owner } = declaredOption
    if (!option.required && (!option.optional || inlineValue === undefined))
      return this.#takeBooleanFlag(name, option, owner, inlineValue)
    if (inlineValue === undefined) this.#position += 1
    const value = inlineValue ?? this.#argv[this.#position]
    if (value === undefined) return this.#usageError(`flag needs an argument: -${name}`)
    try {
      const parseValue = (text: string, before?: unknown): unknown => option.parseArg?.(text, before) ?? text
      const parsedValue = parseValue(value)
      const isOverridden = ({ option: earlierOption, value: earlier = value }: ParsedOption): boolean =>
        earlierOption === option &&
        earlier !== value &&
        isDeepStrictEqual(parseValue(value, parseValue(earlier)), parsedValue)
      if (this.#options.some(isOverridden)) this.#overriddenFlags.push(option.name())
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error
      return this.#usageError(`invalid value ${JSON.stringify(value)} for flag -${name}: ${error.message}`, {
        name,
        rejectedValue: { option, value },
      })
    }
    this.#options.push({ option, owner, value })
    return undefined
  }

  #takeHelp(inlineValue: string | undefined): ParsedCommandLine | undefined {
    const isEnabled = inlineValue === undefined ? true : parseSwitch(inlineValue)
    if (isEnabled === undefined)
      return this.#usageError(`invalid boolean value ${JSON.stringify(inlineValue)} for -help: parse error`)
    return isEnabled ? { kind: 'help', command: this.#command } : undefined
  }

  #takeBooleanFlag(
    name: string,
    option: Option,
    owner: Command,
    inlineValue: string | undefined,
  ): ParsedCommandLine | undefined {
    const isEnabled = inlineValue === undefined ? true : parseSwitch(inlineValue)
    if (isEnabled === undefined)
      return this.#usageError(`invalid boolean value ${JSON.stringify(inlineValue)} for -${name}: parse error`)
    if (isEnabled && option.name() === 'version') return { kind: 'version' }
    // The last occurrence wins.
    this.#options = this.#options.filter((before) => before.option !== option)
    if (isEnabled) this.#options.push({ option, owner, value: undefined })
    return undefined
  }

  #takeUnknown(word: string, name: string): ParsedCommandLine | undefined {
    if (this.#args.length === 0 || RULES.get(this.#command)?.allowsDashArguments !== true) {
      return this.#usageError(`flag provided but not defined: -${name}`, { name })
    }
    if (/^[a-z][\w-]*$/i.test(name)) this.#unknownFlag ??= name
    this.#args.push(word)
    return undefined
  }

  /** The command's own options take precedence over global ones. For example, `export --output` names a file. */
  #findOption(name: string): { readonly option: Option; readonly owner: Command } | undefined {
    for (let owner: Command | null = this.#command; owner !== null; owner = owner.parent) {
      const option = owner.options.find(({ short, long }) => long === `--${name}` || matchesShortFlag(short, name))
      if (option !== undefined) return { option, owner }
    }
    return undefined
  }

  #usageError(problem: string, flag?: BadFlag): ParsedCommandLine {
    return { kind: 'usageError', command: this.#command, problem, flag }
  }
}

/** Finds a subcommand by its name or an alias. */
function findSubcommand(group: Command, word: string): Command | undefined {
  return group.commands.find((command) => command.name() === word || command.aliases().includes(word))
}

/** When an option has two long names, commander stores one as `short`, so `short` may have two dashes. */
function matchesShortFlag(short: string | undefined, name: string): boolean {
  return short === `-${name}` || short === `--${name}`
}

function toArgument({ option, value }: ParsedOption): string {
  const name = option.long ?? (option.short as string)
  return value === undefined ? name : `${name}=${value}`
}
