/**
 * `muster --help`: the few commands that a newcomer needs, the names of all by job, and the flags that all of them take.
 *
 * Owns: the groups and their order. commander's own layout would begin with the flags. Leaves to others: each command's own help.
 */
import type { Command } from 'commander'

type Row = readonly [term: string, text: string]

/** In the order in which a newcomer meets them. */
const FIRST = ['set', 'get', 'ls', 'run', 'discover', 'apply', 'status', 'console', 'init']

/** Everyday jobs first. `docs/commands.md` has the same order. A test checks that every command is listed once. */
export const JOBS: readonly (readonly [string, readonly string[]])[] = [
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

/** The text, for a program that has all its commands. */
export function overview(program: Command): string {
  const described = new Map(program.commands.map((command) => [command.name(), command.description()]))
  const first = FIRST.map((name): Row => [name, described.get(name) ?? ''])
  const all = JOBS.map(([job, names]): Row => [job, names.join(', ')])
  const options = program.createHelp().visibleOptions(program)
  const shared = options.map(({ flags, description }): Row => [flags, description])
  const parts = [
    `Usage: muster ${program.usage()}`,
    program.description(),
    section('Start with these', first),
    section('All commands', all),
    section('Options of every command', shared),
    'Run "muster COMMAND --help" for what a command does, with options and examples. docs/commands.md has them all.',
  ]
  return `${parts.join('\n\n')}\n`
}

function section(title: string, rows: readonly Row[]): string {
  const width = Math.max(...rows.map(([term]) => term.length))
  return `${title}:\n${rows.map(([term, text]) => `  ${term.padEnd(width)}  ${text}`).join('\n')}`
}
