/**
 * Runs the command that a command line asks for, or reports why there is none.
 *
 * Owns: help, version, and the exit statuses and messages of usage errors, which are etcdctl's for its commands. Leaves to
 * others: parsing (arguments), hints (usage-hints), the commands.
 */
import process from 'node:process'
import type { Command } from 'commander'
import { printable } from '../../../src/platform/printable.ts'
import { readArguments } from './arguments.ts'
import { hint } from './hints.ts'

/** Exit statuses of usage errors. */
const USAGE_ERROR = 2
const USAGE_ERROR_ETCDCTL = 1
const NO_SUCH_COMMAND = 3
/** As the shell shows a program that SIGPIPE ended. */
const READER_GONE = 141

const LIKE_ETCDCTL = new WeakSet<Command>()

/** Marks a command whose usage errors are reported as etcdctl reports them. Returns it. */
export function likeEtcdctl(command: Command): Command {
  LIKE_ETCDCTL.add(command)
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
 * Runs what the arguments ask for. Resolves when the command is over; the exit status is set.
 * @param makeProgram A program without commands.
 */
export async function dispatch(
  makeProgram: () => Command,
  files: readonly CommandFile[],
  argv: readonly string[],
): Promise<void> {
  // Whoever reads a part of the output and goes, as `head` does, ends this.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? READER_GONE : 1))
  let program = makeProgram()
  // The first such word: later ones may belong to a program, as in `muster run shop -- env ./shop`.
  const [asked] = argv.flatMap((word) => files.filter(({ commands }) => commands.includes(word)))
  await asked?.add(program)
  let reading = readArguments(program, argv)
  const isAboutAll = (reading.kind === 'help' || reading.kind === 'wrong') && reading.command === program
  if (isAboutAll || reading.kind === 'unknown') {
    // Help lists every command; and an option's value may be a command's name too.
    program = await withAllCommands(makeProgram(), files)
    reading = readArguments(program, argv)
  }
  switch (reading.kind) {
    case 'run':
      // No error: scripts override a flag of their wrapper this way.
      for (const name of reading.overridden) hint(`--${name} was given more than once: only its last value counts`)
      pointToHelp(program)
      await program.parseAsync([...reading.words], { from: 'user' })
      return
    case 'help':
      await printHelp(reading.command)
      return
    case 'version': {
      const { packageVersion } = await import('../../../src/platform/package-version.ts')
      process.stdout.write(`muster ${packageVersion()}\nAPI version: 2\n`)
      return
    }
    case 'unknown':
      process.stderr.write(`No help topic for '${printable(reading.word)}'\n`)
      hint((await import('./usage-hints.ts')).adviceOnCommand(reading.group, reading.word))
      process.exitCode = NO_SUCH_COMMAND
      return
    case 'wrong':
      await reportUsageError(program, reading.command, printable(reading.problem))
      if (reading.flag !== undefined)
        hint((await import('./usage-hints.ts')).adviceOnFlag(reading.command, reading.flag))
  }
}

async function reportUsageError(program: Command, command: Command, problem: string): Promise<void> {
  if (command === program || LIKE_ETCDCTL.has(command)) {
    // On both outputs, as scripts that keep only one of them know it.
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
    process.stdout.write((await import('./overview.ts')).overview(command))
    return
  }
  command.outputHelp()
  process.stdout.write('\nOptions of every command, such as --endpoints and --username: muster --help\n')
}

/** Makes the usage errors that commander finds itself end as ours do. */
function pointToHelp(command: Command): void {
  command.showHelpAfterError(helpPointer(command))
  for (const below of command.commands) pointToHelp(below)
}

function helpPointer(command: Command): string {
  const names: string[] = []
  for (let at: Command | null = command; at !== null; at = at.parent) names.unshift(at.name())
  return `Run "${names.join(' ')} --help" for usage.`
}
