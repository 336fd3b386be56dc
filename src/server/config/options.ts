/**
 * The option table, with one row for each option. It is the only definition of a flag, its default, its bounds and its help text.
 *
 * The command line, the environment variables, `--help` and `docs/options.md` are generated from it, so they cannot drift apart.
 */

import type { Option, OptionGroup } from './option.ts'
import { ACCESS_ROWS } from './rows/access.ts'
import { CLUSTER_ROWS } from './rows/cluster.ts'
import { DISCOVERY_ROWS } from './rows/discovery.ts'
import { DNS_ROWS } from './rows/dns.ts'
import { LIMIT_ROWS } from './rows/limits.ts'
import { LOG_ROWS } from './rows/log.ts'
import { MEMBER_ROWS } from './rows/member.ts'
import { PROXY_ROWS } from './rows/proxy.ts'
import { CLIENT_TLS_ROWS, PEER_TLS_ROWS } from './rows/security.ts'
import { SERVICE_ROWS } from './rows/services.ts'
import { HISTORY_ROWS, TIMING_ROWS } from './rows/timing.ts'
import { parseSwitch } from './switch.ts'

export const OPTIONS = {
  ...MEMBER_ROWS,
  ...CLUSTER_ROWS,
  ...DISCOVERY_ROWS,
  ...ACCESS_ROWS,
  ...CLIENT_TLS_ROWS,
  ...PEER_TLS_ROWS,
  ...PROXY_ROWS,
  ...SERVICE_ROWS,
  ...DNS_ROWS,
  ...TIMING_ROWS,
  ...HISTORY_ROWS,
  ...LIMIT_ROWS,
  ...LOG_ROWS,
} as const

export type OptionKey = keyof typeof OPTIONS

/** The rows with their keys, in the order of the table. */
export const OPTION_ROWS: readonly (readonly [OptionKey, Option])[] = Object.entries(OPTIONS) as [OptionKey, Option][]

/** The ports of etcd before 2.0. The default listeners also bind them if they are free. */
export const OPTIONAL_CLIENT_URL = 'http://localhost:4001'
export const OPTIONAL_PEER_URL = 'http://localhost:7001'

const SECURITY_GROUPS: readonly OptionGroup[] = ['Access', 'Client TLS', 'Peer TLS']

/** Whether this value restricts access, and so must never be ignored. */
export function isSecuritySetting(flag: string, text: string): boolean {
  if (text === '' || flag === 'allow-insecure-urls') return false
  if (flag === 'proxy') return text === 'readonly'
  if (flag === 'console') return text !== 'on'
  if (flag === 'host-whitelist') return text !== '*'
  if (flag === 'tls-min-version') return text !== 'TLS1.2'
  if (flag === 'ca-file' || flag === 'peer-ca-file') return true
  const isInSecurityGroup = OPTION_ROWS.some(([, row]) => row.flag === flag && SECURITY_GROUPS.includes(row.group))
  return isInSecurityGroup && parseSwitch(text) !== false
}
