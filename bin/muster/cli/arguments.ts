/**
 * Parses a command line as etcdctl does: `-name value`, `--name=value`, options of all commands in any place.
 *
 * Owns: which command is meant, which argument belongs to which option, and the one form that commander then parses. Leaves to
 * others: the options (each command's file), reporting a usage error (dispatch).
 *
 * As in Go one dash is as good as two, and short options are not joined. Unlike there an option may also stand after the
 * positional arguments.
 */
import { isDeepStrictEqual } from 'node:util'
import { type Command, InvalidArgumentError, type Option } from 'commander'
import { parseSwitch } from '../../../src/server/config/switch.ts'

/** What a command line asks for. */
export type Reading =
  /** Arguments for commander: options of the program, the command, its options, `--`, its arguments. */
  | { readonly kind: 'run'; readonly words: readonly string[]; readonly overridden: readonly string[] }
  | { readonly kind: 'help'; readonly command: Command }
  | { readonly kind: 'version' }
  /** No command has this name. */
  | { readonly kind: 'unknown'; readonly word: string; readonly group: Command }
  /** A usage error, in etcdctl's wording. */
  | { readonly kind: 'wrong'; readonly command: Command; readonly problem: string; readonly flag: BadFlag | undefined }

/** A flag that is unknown, or whose value was refused. */
export interface BadFlag {
  /** As typed, without dashes. */
  readonly name: string
  readonly refused?: { readonly option: Option; readonly value: string }
}

/** How a command takes what it does not know. */
export interface ArgumentRules {
  /** After the first argument, one with a dash is positional when no option has that name, as in `set /key -5`. */
  readonly takesDashes?: boolean
  /** For a command that declares no arguments to commander. */
  readonly argumentsMax?: number
  /** A `--` behind the first argument is an argument. */
  readonly keepsSeparator?: boolean
}

/** Of the `--output` that all commands share. */
const FORMATS: readonly string[] = ['simple', 'extended', 'json']

const RULES = new WeakMap<Command, ArgumentRules>()

/** Says how a command parses its arguments. Returns the command. */
export function withArgumentRules(command: Command, rules: ArgumentRules): Command {
  RULES.set(command, rules)
  return command
}

/** Reads the arguments after the program's name. */
export function readArguments(program: Command, argv: readonly string[]): Reading {
  return new ArgumentReader(program, argv).read()
}

interface Given {
  readonly option: Option
  readonly owner: Command
  /** Undefined for a switch. */
  readonly value: string | undefined
}

class ArgumentReader {
  readonly #argv: readonly string[]
  #at = 0
  #command: Command
  readonly #path: string[] = []
  #given: Given[] = []
  /** Flags of which a later value has replaced an earlier one. */
  readonly #overridden: string[] = []
  readonly #args: string[] = []
  /** The first argument that looks like a flag. */
  #unknownFlag: string | undefined

  constructor(program: Command, argv: readonly string[]) {
    this.#command = program
    this.#argv = argv
  }

  read(): Reading {
    for (; this.#at < this.#argv.length; this.#at += 1) {
      const word = this.#argv[this.#at] as string
      if (word === '--' && this.#isGroup) continue
      if (word === '--') {
        const keep = this.#args.length > 0 && RULES.get(this.#command)?.keepsSeparator === true
        this.#args.push(...this.#argv.slice(this.#at + (keep ? 0 : 1)))
        break
      }
      const end = word.length > 1 && word.startsWith('-') ? this.#takeOption(word) : this.#takeArgument(word)
      if (end !== undefined) return end
    }
    if (this.#isGroup) return { kind: 'help', command: this.#command }
    const surplus = this.#surplus()
    if (surplus !== undefined) return surplus
    const own = this.#given.filter(({ owner }) => owner === this.#command)
    const shared = this.#given.filter(({ owner }) => owner !== this.#command)
    const format = shared.findLast(({ option }) => option.name() === 'output')?.value
    // A command with an `--output` of its own gets the value, and checks it.
    if (format !== undefined && !FORMATS.includes(format) && this.#find('output')?.owner !== this.#command)
      return this.#wrong(`Unsupported output format: ${format}. Expected one of ${FORMATS.join(', ')}`)
    const words = [...shared.map(asWord), ...this.#path, ...own.map(asWord), '--', ...this.#args]
    return { kind: 'run', words, overridden: this.#overridden }
  }

  get #isGroup(): boolean {
    return this.#command.parent === null || this.#command.commands.length > 0
  }

  /** The arguments are not shown: they may be the rest of a secret. */
  #surplus(): Reading | undefined {
    const declared = this.#command.registeredArguments
    const max = RULES.get(this.#command)?.argumentsMax ?? (declared.at(-1)?.variadic ? Infinity : declared.length)
    if (this.#args.length <= max) return undefined
    const name = this.#unknownFlag
    if (name !== undefined) return this.#wrong(`flag provided but not defined: -${name}`, { name })
    const takes = max === 0 ? 'none' : `at most ${max}. Quote an argument that contains spaces`
    return this.#wrong(`too many arguments: ${this.#path.join(' ')} takes ${takes}`)
  }

  #takeArgument(word: string): Reading | undefined {
    if (!this.#isGroup) {
      this.#args.push(word)
      return undefined
    }
    if (word === 'help' || word === 'h') return this.#helpAbout(this.#argv.slice(this.#at + 1))
    const found = subcommand(this.#command, word)
    if (found === undefined) return { kind: 'unknown', word, group: this.#command }
    this.#command = found
    this.#path.push(found.name())
    return undefined
  }

  #helpAbout(names: readonly string[]): Reading {
    let command = this.#command
    for (const name of names) {
      const found = subcommand(command, name)
      if (found === undefined) return { kind: 'unknown', word: name, group: command }
      command = found
    }
    return { kind: 'help', command }
  }

  #takeOption(word: string): Reading | undefined {
    const [, name, equals] = /^--?([^-=][^=]*)(=)?/s.exec(word) ?? []
    if (name === undefined) return this.#wrong(`bad flag syntax: ${word}`)
    const given = equals === undefined ? undefined : word.slice(word.indexOf('=') + 1)
    if (name === 'help' || name === 'h') return this.#takeHelp(given)
    const known = this.#find(name)
    if (known === undefined) return this.#takeUnknown(word, name)
    const { option, owner } = known
    if (!option.required && (!option.optional || given === undefined))
      return this.#takeSwitch(name, option, owner, given)
    if (given === undefined) this.#at += 1
    const value = given ?? this.#argv[this.#at]
    if (value === undefined) return this.#wrong(`flag needs an argument: -${name}`)
    try {
      const parse = (text: string, before?: unknown): unknown => option.parseArg?.(text, before) ?? text
      const alone = parse(value)
      const isLost = ({ option: same, value: earlier = value }: Given): boolean =>
        same === option && earlier !== value && isDeepStrictEqual(parse(value, parse(earlier)), alone)
      if (this.#given.some(isLost)) this.#overridden.push(option.name())
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error
      return this.#wrong(`invalid value ${JSON.stringify(value)} for flag -${name}: ${error.message}`, {
        name,
        refused: { option, value },
      })
    }
    this.#given.push({ option, owner, value })
    return undefined
  }

  #takeHelp(given: string | undefined): Reading | undefined {
    const on = given === undefined ? true : parseSwitch(given)
    if (on === undefined) return this.#wrong(`invalid boolean value ${JSON.stringify(given)} for -help: parse error`)
    return on ? { kind: 'help', command: this.#command } : undefined
  }

  #takeSwitch(name: string, option: Option, owner: Command, given: string | undefined): Reading | undefined {
    const on = given === undefined ? true : parseSwitch(given)
    if (on === undefined) return this.#wrong(`invalid boolean value ${JSON.stringify(given)} for -${name}: parse error`)
    if (on && option.name() === 'version') return { kind: 'version' }
    // The last one counts.
    this.#given = this.#given.filter((before) => before.option !== option)
    if (on) this.#given.push({ option, owner, value: undefined })
    return undefined
  }

  #takeUnknown(word: string, name: string): Reading | undefined {
    if (this.#args.length === 0 || RULES.get(this.#command)?.takesDashes !== true) {
      return this.#wrong(`flag provided but not defined: -${name}`, { name })
    }
    if (/^[a-z][\w-]*$/i.test(name)) this.#unknownFlag ??= name
    this.#args.push(word)
    return undefined
  }

  /** The command's own come first: `export --output` is a file. */
  #find(name: string): { readonly option: Option; readonly owner: Command } | undefined {
    for (let owner: Command | null = this.#command; owner !== null; owner = owner.parent) {
      const option = owner.options.find(({ short, long }) => long === `--${name}` || isShort(short, name))
      if (option !== undefined) return { option, owner: owner }
    }
    return undefined
  }

  #wrong(problem: string, flag?: BadFlag): Reading {
    return { kind: 'wrong', command: this.#command, problem, flag }
  }
}

/** A command may be asked for by any of its names. */
function subcommand(group: Command, word: string): Command | undefined {
  return group.commands.find((command) => command.name() === word || command.aliases().includes(word))
}

/** What commander calls short may have two dashes, where an option has two long names. */
function isShort(short: string | undefined, name: string): boolean {
  return short === `-${name}` || short === `--${name}`
}

function asWord({ option, value }: Given): string {
  const name = option.long ?? (option.short as string)
  return value === undefined ? name : `${name}=${value}`
}
