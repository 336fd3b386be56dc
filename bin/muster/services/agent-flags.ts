/** The flags that the registration agents (`muster register` and `muster registrator`) share. */

import { type Command, Option } from 'commander'
import { parseLayouts } from '../../../src/catalog/layouts/keys.ts'
import type { LayoutName } from '../../../src/catalog/layouts/layout.ts'
import { type RegistrationSettingsWithTtl, resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import type { ConnectionFlags } from '../cli/connection.ts'
import { wholeSeconds } from '../cli/connection.ts'
import { parseTimeUpToDayMs } from '../cli/go-values.ts'

export const RESYNC_S_DEFAULT = 60
const SHUTDOWN_MS_DEFAULT = 5_000
const DAY_S = 86_400

export interface AgentFlags extends ConnectionFlags {
  readonly ttl?: number
  readonly ttlRefresh?: number
  /** The interval at which the registered keys are checked and repaired, in seconds. 0 means never. */
  readonly resync: number
  readonly layout?: string
  readonly prefix?: string
  readonly domain?: string
  readonly hostname?: string
  readonly interface?: string
  readonly subnet?: string
  /** Milliseconds. */
  readonly shutdownTimeout: number
  readonly deregisterOnExit: boolean
  readonly statusFile?: string
  readonly metricsAddr?: string
  readonly logFormat?: string
  readonly once?: boolean
  readonly dryRun?: boolean
}

/** Adds the shared options. @param parseSeconds Replaces the parser for times, for a caller that validates them later. */
export function addAgentOptions(command: Command, parseSeconds?: (text: string) => number): Command {
  return addRegistrationOptions(command, parseSeconds)
    .option('--no-deregister-on-exit', 'on exit, leave the keys to their TTL, so that a new agent can take over')
    .option('--once', 'register once and exit; the TTL removes the keys')
    .option('--dry-run', 'print the keys instead of writing them')
}

/** Adds the registration options that `muster run` has too. */
export function addRegistrationOptions(command: Command, parseSeconds?: (text: string) => number): Command {
  return command
    .option(
      '--ttl <SECONDS>',
      'TTL of the registration; at least three times --ttl-refresh (default: 30)',
      parseSeconds ?? wholeSeconds(1, DAY_S),
    )
    .option(
      '--ttl-refresh <SECONDS>',
      'how often the TTL is renewed (default: a third of --ttl)',
      parseSeconds ?? wholeSeconds(1, DAY_S),
    )
    .option(
      '--resync <SECONDS>',
      'how often to check the registered keys and repair them; 0: never',
      parseSeconds ?? wholeSeconds(0, DAY_S),
      RESYNC_S_DEFAULT,
    )
    .option(
      '--layout <NAMES>',
      'which keys to write, separated by commas: registrator, json, skydns2, skydns2-plain, backends, vulcand, traefik1 (default: registrator)',
    )
    .option('--prefix <PATH>', 'directory of the services (default: /services)')
    .option('--domain <DOMAIN>', 'domain for skydns2 (default: skydns.local)')
    .option('--interface <NAME>', "register this machine's address on that interface, such as eth1")
    .option('--subnet <CIDR>', "register this machine's address in that subnet, such as 10.1.0.0/16")
    .option('--hostname <NAME>', "host name to use in ids (default: this machine's)")
    .addOption(
      new Option('--shutdown-timeout <DURATION>', 'how long removing the keys may take')
        .argParser(parseTimeUpToDayMs)
        .default(SHUTDOWN_MS_DEFAULT, '5s'),
    )
    .option('--status-file <FILE>', 'write the status to this file, as JSON')
    .option('--metrics-addr <ADDR>', 'serve /metrics and /status at this address, for example :9180')
    .option('--log-format <FORMAT>', 'pretty or json')
}

/** @param layouts Replaces the default layout. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function registrationSettingsOf(
  flags: AgentFlags,
  {
    layouts,
    prefix,
    domain,
  }: { layouts?: readonly LayoutName[]; prefix?: string | undefined; domain?: string | undefined } = {},
): RegistrationSettingsWithTtl {
  const { ttl, ttlRefresh, resync } = flags
  const chosenLayouts = flags.layout === undefined ? layouts : parseLayouts(flags.layout)
  const location = { prefix: flags.prefix ?? prefix, domain: flags.domain ?? domain }
  return resolveRegistrationOptions({
    resync,
    ...(ttl === undefined ? {} : { ttl }),
    ...(ttlRefresh === undefined ? {} : { refresh: ttlRefresh }),
    ...(chosenLayouts === undefined ? {} : { layouts: chosenLayouts }),
    ...(location.prefix === undefined ? {} : { prefix: location.prefix }),
    ...(location.domain === undefined ? {} : { domain: location.domain }),
  })
}
