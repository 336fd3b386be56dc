/**
 * Runs the command that a command line names, or prints the help, the version or a usage error.
 *
 * For etcdctl's commands, usage errors have etcdctl's messages and exit statuses. Parsing is in `arguments.ts`, and the hints are in
 * `usage-hints.ts`.
 */
import process from 'node:process'
import type { Command } from 'commander'
import { printable } from '../../../src/platform/printable.ts'
import { parseCommandLine } from './arguments.ts'
import { printHint } from './hints.ts'

/** Exit statuses of usage errors. */
const USAGE_ERROR = 2
const USAGE_ERROR_ETCDCTL = 1
const NO_SUCH_COMMAND = 3
/** The exit status that a shell reports for a program killed by SIGPIPE. */
const BROKEN_PIPE = 141

const ETCDCTL_COMMANDS = new WeakSet<Command>()

/** Marks a command whose usage errors are reported as etcdctl reports them. Returns it. */
export function markEtcdctlCompatible(command: Command): Command {
  ETCDCTL_COMMANDS.add(command)
  return command
}

/** A file that adds commands. */
export interface CommandFile {
  readonly commands: readonly string[]
  add(program: Command): Promise<void>
}

/** Adds every command to a program. Returns it. */
export async function withAllCommands(program: Command, files: readonly CommandFile[]): Promise<Command> {
  for (const file of files) await file.add(program)
  return program
}

/**
 * Runs the command in `argv`. Resolves when the command has finished and the exit status is set.
 * @param makeProgram Creates a program without commands.
 */
export async function dispatch(
  makeProgram: () => Command,
  files: readonly CommandFile[],
  argv: readonly string[],
): Promise<void> {
  // Exit when the reader closes the pipe early, as `head` does.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? BROKEN_PIPE : 1))
  let program = makeProgram()
  // Use the first word that is a command name. Later ones may belong to a child program, as in `muster run shop -- env ./shop`.
  const [commandFile] = argv.flatMap((word) => files.filter(({ commands }) => commands.includes(word)))
  await commandFile?.add(program)
  let parsed = parseCommandLine(program, argv)
  const needsAllCommands = (parsed.kind === 'help' || parsed.kind === 'usageError') && parsed.command === program
  if (needsAllCommands || parsed.kind === 'unknown') {
    // The help lists every command. The guess above may also be wrong, because an option's value can equal a command name.
    program = await withAllCommands(makeProgram(), files)
    parsed = parseCommandLine(program, argv)
  }
  switch (parsed.kind) {
    case 'run':
      // This is not an error, because scripts override a flag of their wrapper this way.
      for (const name of parsed.overriddenFlags)
        printHint(`--${name} was given more than once: only its last value counts`)
      addHelpPointers(program)
      await program.parseAsync([...parsed.commanderArgs], { from: 'user' })
      return
    case 'help':
      await printHelp(parsed.command)
      return
    case 'version': {
      const { packageVersion } = await import('../../../src/platform/package-version.ts')
      process.stdout.write(`muster ${packageVersion()}\nAPI version: 2\n`)
      return
    }
    case 'unknown':
      process.stderr.write(`No help topic for '${printable(parsed.word)}'\n`)
      printHint((await import('./usage-hints.ts')).hintForCommand(parsed.group, parsed.word))
      process.exitCode = NO_SUCH_COMMAND
      return
    case 'usageError':
      await reportUsageError(program, parsed.command, printable(parsed.problem))
      if (parsed.flag !== undefined)
        printHint((await import('./usage-hints.ts')).hintForFlag(parsed.command, parsed.flag))
  }
}

async function reportUsageError(program: Command, command: Command, problem: string): Promise<void> {
  if (command === program || ETCDCTL_COMMANDS.has(command)) {
    // Print to both standard output and standard error, as etcdctl does, because a script may capture only one of them.
    process.stdout.write(`Incorrect Usage${command === program ? '.' : ':'} ${problem}\n\n`)
    await printHelp(command)
    process.stderr.write(`${problem}\n`)
    process.exitCode = USAGE_ERROR_ETCDCTL
    return
  }
  process.stderr.write(`error: ${problem}\n${helpPointer(command)}\n`)
  process.exitCode = USAGE_ERROR
}

async function printHelp(command: Command): Promise<void> {
  if (command.parent === null) {
    process.stdout.write((await import('./overview.ts')).formatOverview(command))
    return
  }
  command.outputHelp()
  process.stdout.write('\nOptions of every command, such as --endpoints and --username: muster --help\n')
}

/** Appends the "Run … --help" line to usage errors that commander detects itself. */
function addHelpPointers(command: Command): void {
  command.showHelpAfterError(helpPointer(command))
  for (const subcommand of command.commands) addHelpPointers(subcommand)
}

function helpPointer(command: Command): string {
  const names: string[] = []
  for (let at: Command | null = command; at !== null; at = at.parent) names.unshift(at.name())
  return `Run "${names.join(' ')} --help" for usage.`
}
