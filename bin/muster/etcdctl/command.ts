/**
 * Helpers for declaring etcdctl-compatible commands, with etcdctl's argument parsing and error reporting.
 */
import type { Command } from 'commander'
import { type ArgumentRules, withArgumentRules } from '../cli/arguments.ts'
import { markEtcdctlCompatible } from '../cli/dispatch.ts'
import { runEtcdctlCommand } from './failures.ts'

/** Adds a command to a group. @param args One word for each argument. The command itself reports a missing argument, in etcdctl's wording. */
export function addEtcdctlCommand(
  group: Command,
  name: string,
  description: string,
  args = '',
  rules: ArgumentRules = {},
): Command {
  const added = group.command(name).description(description).usage(`[options] ${args}`.trim())
  // etcdctl also refuses surplus arguments to member, user and role commands, so those commands check for themselves and use its wording.
  const argumentsMax = group.parent !== null || args.includes('...') ? Infinity : (args.match(/\S+/g)?.length ?? 0)
  return markEtcdctlCompatible(
    withArgumentRules(added, { allowsDashArguments: true, argumentsMax, ...rules }),
  ).allowExcessArguments()
}

/** Adds a group of commands, e.g. `member`. */
export function addCommandGroup(program: Command, name: string, description: string): Command {
  return markEtcdctlCompatible(program.command(name).description(description))
}

/** Wraps `work` as a commander action. An error is printed and sets the exit status. */
export function etcdctlAction(work: (cmd: Command) => Promise<void>): (options: object, cmd: Command) => Promise<void> {
  return (_options, cmd) => runEtcdctlCommand(() => work(cmd))
}

/** Formats the examples at the end of a help text, one command line each. */
export function formatExamples(...lines: readonly string[]): string {
  const formatted = lines.map((line) => `  ${line.includes('muster ') ? line : `muster ${line}`}`)
  return `\nExamples:\n${formatted.join('\n')}`
}
