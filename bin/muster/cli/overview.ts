/**
 * `muster --help`: the commands grouped by job, then the flags that all of them take.
 *
 * Owns: the groups and their order. commander's own layout would begin with the flags. Leaves to others: each command's own help.
 */
import type { Command } from 'commander'

/** Everyday jobs first. A test checks that every command is listed once. */
const JOBS: readonly (readonly [string, readonly string[]])[] = [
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
  const help = program.createHelp()
  const section = (title: string, rows: readonly (readonly [string, string])[], width: number): string =>
    `${title}:\n${rows.map(([term, text]) => `  ${term.padEnd(width)}  ${text}`).join('\n')}`
  const described = new Map(program.commands.map((command) => [command.name(), command.description()]))
  const nameWidth = Math.max(...[...described.keys()].map((name) => name.length))
  const flags = help.visibleOptions(program).map(({ flags, description }) => [flags, description] as const)
  const parts = [
    `Usage: muster ${program.usage()}`,
    program.description(),
    ...JOBS.map(([job, names]) =>
      section(
        job,
        names.map((name) => [name, described.get(name) ?? '']),
        nameWidth,
      ),
    ),
    section('Options of every command', flags, Math.max(...flags.map(([term]) => term.length))),
    'Run "muster COMMAND --help" for the options of a command, with examples.',
  ]
  return `${parts.join('\n\n')}\n`
}
