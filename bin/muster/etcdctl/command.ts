/**
 * A command that etcdctl has too: how its arguments are parsed and how it fails.
 *
 * Owns: what all of them share. Leaves to others: what each does.
 */
import type { Command } from 'commander'
import { type ArgumentRules, withArgumentRules } from '../cli/arguments.ts'
import { likeEtcdctl } from '../cli/dispatch.ts'
import { concluding } from './failures.ts'

/** Adds a command to a group. @param args One word for each argument that it takes. It reports a missing one itself, in etcdctl's words. */
export function command(
  group: Command,
  name: string,
  description: string,
  args = '',
  rules: ArgumentRules = {},
): Command {
  const added = group.command(name).description(description).usage(`[options] ${args}`.trim())
  // For members, users and roles etcdctl refuses surplus arguments too, so those commands keep its words.
  const argumentsMax = group.parent !== null || args.includes('...') ? Infinity : (args.match(/\S+/g)?.length ?? 0)
  return likeEtcdctl(withArgumentRules(added, { takesDashes: true, argumentsMax, ...rules })).allowExcessArguments()
}

/** Adds a group of commands, e.g. `member`. */
export function group(program: Command, name: string, description: string): Command {
  return likeEtcdctl(program.command(name).description(description))
}

/** What commander calls for a command; failures of the work are printed and become the exit status. */
export function acting(work: (made: Command) => Promise<void>): (options: object, made: Command) => Promise<void> {
  return (_options, made) => concluding(() => work(made))
}

/** The end of a help text: one command line each. */
export function examples(...lines: readonly string[]): string {
  const shown = lines.map((line) => `  ${line.includes('muster ') ? line : `muster ${line}`}`)
  return `\nExamples:\n${shown.join('\n')}`
}
