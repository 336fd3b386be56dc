/**
 * Parses the command line of `musterd` and generates its `--help`, with a commander program built from the option table. It never prints or
 * exits. The output is returned.
 */
import { Command, CommanderError, Option as CommanderOption } from 'commander'
import { type FlagArity, normalizeGoFlags } from './go-flags.ts'
import { OBSOLETE_FLAGS, obsoleteFlag } from './obsolete.ts'
import { GROUP_TITLES, type Option } from './option.ts'
import { OPTION_ROWS } from './options.ts'

/** The parsed command line. `flags` has the text of every flag that was given. If a flag is repeated the last value wins, as in Go. */
export type CommandLine =
  | { readonly kind: 'run'; readonly flags: ReadonlyMap<string, string>; readonly warnings: readonly string[] }
  | { readonly kind: 'help'; readonly text: string }
  | { readonly kind: 'version' }
  /** Status 2 for an invalid flag and 1 for a positional argument, as in etcd. */
  | { readonly kind: 'invalid'; readonly status: 1 | 2; readonly message: string }

const HELP_WIDTH = 110
/** Parses the arguments after the program's name. */
export function parseCommandLine(argv: readonly string[]): CommandLine {
  const { args, positional, syntaxError } = normalizeGoFlags(argv, arityOf)
  if (args.includes('--help=true') || args.includes('--h=true')) return { kind: 'help', text: helpText() }
  if (args.includes('--version=true')) return { kind: 'version' }

  const program = makeProgram()
    .exitOverride()
    .configureOutput({ writeErr: () => {} })
  try {
    program.parse(args, { from: 'user' })
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    return { kind: 'invalid', status: 2, message: error.message.replace(/^error: /, '').replace('\n', ' ') }
  }
  if (syntaxError !== undefined) return { kind: 'invalid', status: 2, message: syntaxError }
  if (positional !== undefined) return { kind: 'invalid', status: 1, message: `'${positional}' is not a valid flag` }

  const flags = new Map<string, string>()
  const values = program.opts<Record<string, string>>()
  for (const option of program.options) {
    const value = values[option.attributeName()]
    if (value !== undefined && option.long) flags.set(option.long.slice(2), value)
  }
  const warnings = [...flags]
    .filter(([flag, value]) => args.some((arg) => arg.startsWith(`--${flag}=`) && arg !== `--${flag}=${value}`))
    .map(([flag]) => `flag --${flag} was given more than once: only its last value counts`)
  return { kind: 'run', flags, warnings }
}

/** The text that `--help` prints. */
function helpText(): string {
  return makeProgram().configureHelp({ helpWidth: HELP_WIDTH }).helpInformation()
}

/** The default of an option as shown in `--help` and in the reference. */
export function formatDefault(option: Option): string {
  return option.defaultNote ?? (option.defaultValue === '' ? 'none' : option.defaultValue)
}

function arityOf(flag: string): FlagArity {
  if (flag === 'help' || flag === 'h' || flag === 'version') return 'switch'
  const obsolete = obsoleteFlag(flag)
  if (obsolete !== undefined) return obsolete.boolean ? 'switch' : 'value'
  const row = OPTION_ROWS.find(([, option]) => option.flag === flag)?.[1]
  if (row === undefined) return 'unknown'
  return row.kind === 'switch' ? 'switch' : 'value'
}

function makeProgram(): Command {
  const program = new Command('musterd')
    .usage('[options]')
    .description(
      'A distributed key-value store for service discovery that speaks the etcd v2 API.\n' +
        'Each option --some-flag can also be given as MUSTER_SOME_FLAG or ETCD_SOME_FLAG in the environment;\n' +
        'flags come before MUSTER_ variables, and those before ETCD_ variables.',
    )
    .helpOption(false)
  for (const [, option] of OPTION_ROWS) program.addOption(commanderOption(option))
  program.addOption(new CommanderOption('--version <bool>').hideHelp())
  program.addOption(new CommanderOption('--help <bool>').hideHelp())
  for (const { flag } of OBSOLETE_FLAGS) program.addOption(new CommanderOption(`--${flag} <value>`).hideHelp())
  program.addHelpText('after', '\n--help prints this text, --version the version.')
  return program
}

function commanderOption(option: Option): CommanderOption {
  const choices = option.choices === undefined ? '' : ` One of ${option.choices.join(', ')}.`
  const description = `${option.help}${choices} Default: ${formatDefault(option)}.`
  return new CommanderOption(`--${option.flag} <${option.placeholder}>`, description).helpGroup(
    GROUP_TITLES[option.group],
  )
}
