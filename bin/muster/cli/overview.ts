/**
 * The text of `muster --help`: the few commands that a new user needs, all commands grouped by task, and the global options.
 *
 * It replaces commander's layout, which would begin with the options.
 */
import type { Command } from 'commander'

type HelpRow = readonly [term: string, text: string]

/** In the order in which a new user is likely to need them. */
const STARTER_COMMANDS = ['set', 'get', 'ls', 'run', 'discover', 'apply', 'status', 'console', 'init']

/** The most common tasks come first. `docs/commands.md` has the same order. A test checks that every command is listed once. */
export const COMMAND_GROUPS: readonly (readonly [string, readonly string[]])[] = [
  ['Read and write keys', ['get', 'set', 'ls', 'rm', 'watch']],
  ['Find services', ['discover', 'dns', 'ambassador']],
  [
    'Run and register services',
    ['run', 'register', 'deregister', 'registrator', 'drain', 'undrain', 'expire', 'agent'],
  ],
  ['Manage configuration', ['apply', 'rollout', 'history', 'revert', 'render', 'env', 'exec-watch']],
  ['Operate the cluster', ['init', 'status', 'console', 'member', 'healthcheck', 'cluster-health', 'endpoint']],
  ['Back up and copy', ['snapshot', 'export', 'import', 'backup']],
  ['Control access', ['service', 'token', 'whoami', 'access', 'user', 'role', 'auth', 'purge']],
  ['Lock and elect', ['lock', 'elect']],
  ['More on keys and directories', ['mk', 'update', 'mkdir', 'setdir', 'updatedir', 'rmdir']],
  ['Set up the shell', ['completion']],
]

/** Returns the help text. `program` must have all commands loaded. */
export function formatOverview(program: Command): string {
  const descriptionByName = new Map(program.commands.map((command) => [command.name(), command.description()]))
  const starterRows = STARTER_COMMANDS.map((name): HelpRow => [name, descriptionByName.get(name) ?? ''])
  const groupRows = COMMAND_GROUPS.map(([title, names]): HelpRow => [title, names.join(', ')])
  const options = program.createHelp().visibleOptions(program)
  const globalOptionRows = options.map(({ flags, description }): HelpRow => [flags, description])
  const parts = [
    `Usage: muster ${program.usage()}`,
    program.description(),
    section('Start with these', starterRows),
    section('All commands', groupRows),
    section('Options of every command', globalOptionRows),
    'Run "muster COMMAND --help" for what a command does, with options and examples. docs/commands.md has them all.',
  ]
  return `${parts.join('\n\n')}\n`
}

function section(title: string, rows: readonly HelpRow[]): string {
  const width = Math.max(...rows.map(([term]) => term.length))
  return `${title}:\n${rows.map(([term, text]) => `  ${term.padEnd(width)}  ${text}`).join('\n')}`
}
