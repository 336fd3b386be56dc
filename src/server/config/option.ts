/**
 * The type of a row in the option table, and the naming of environment variables. The rows are in `rows/`, and the table is in
 * `options.ts`.
 */

/** Selects the parser for an option's value in `values.ts`. A `switch` is a boolean, and an `output` is a log destination. */
export type OptionKind = 'name' | 'text' | 'output' | 'list' | 'integer' | 'switch' | 'choice' | 'urls' | 'cluster'

/** The groups of options, with their titles in `--help`. */
export const GROUP_TITLES = {
  Member: 'This member:',
  Cluster: 'The cluster:',
  Discovery: 'Finding the other members at the first start:',
  Access: 'Authentication:',
  'Client TLS': 'TLS towards clients:',
  'Peer TLS': 'TLS between members:',
  Proxy: 'A proxy in place of a member:',
  Services: 'Registered services:',
  DNS: 'Registered services as names:',
  Timing: 'Timing (the same on all members):',
  History: 'Log and history:',
  Limits: 'Limits:',
  Log: 'Logging:',
} as const
export type OptionGroup = keyof typeof GROUP_TITLES

/** One option. `defaultValue` is the default as a user would type it, and is parsed like any other value. */
export interface Option {
  /** Without dashes. The environment variables derive from it: `MUSTER_` or `ETCD_`, then upper case with underscores. */
  readonly flag: string
  readonly kind: OptionKind
  readonly group: OptionGroup
  /** The text that `--help` shows in place of the value. */
  readonly placeholder: string
  /** Unit of a number. */
  readonly unit?: 'milliseconds' | 'entries' | 'events' | 'bytes' | 'connections' | 'watchers' | 'requests'
  /** The default value. Empty means not set. */
  readonly defaultValue: string
  /** Shown instead of `defaultValue` if the default depends on other options. */
  readonly defaultNote?: string
  /** The inclusive bounds of a number. */
  readonly min?: number
  readonly max?: number
  readonly choices?: readonly string[]
  /** Alternative spellings of choices, accepted for old command lines. */
  readonly aliases?: Readonly<Record<string, string>>
  /** All members must agree, and the peer handshake refuses those that do not. */
  readonly isClusterWide?: true
  /** The purpose of the option, and the effects of a value that is too low or too high. Full sentences. */
  readonly help: string
}

/** Puts each row into `group`. */
export function optionGroup<const Rows extends Record<string, Omit<Option, 'group'>>>(group: OptionGroup, rows: Rows) {
  const grouped = Object.entries(rows).map(([key, row]) => [key, { ...row, group }])
  return Object.fromEntries(grouped) as { readonly [Key in keyof Rows]: Rows[Key] & Pick<Option, 'group'> }
}

/** The environment variable of a flag under one of the two prefixes. */
export function environmentVariableOf(flag: string, prefix: 'MUSTER_' | 'ETCD_'): string {
  return prefix + flag.toUpperCase().replaceAll('-', '_')
}
