/** The flags and help text of `muster run`. Most flags come from `register`, `env` and `render`, but have safe defaults here. */

import { type Command, InvalidArgumentError, Option } from 'commander'
import { listCheckForms } from '../../../src/agents/register/checks/kinds.ts'
import { type CacheFlags, cacheOption } from '../cli/cache-flag.ts'
import { type AgentFlags, addRegistrationOptions } from '../services/agent-flags.ts'
import { addInstanceOptions, type InstanceFlags } from '../services/instance-flags.ts'
import { addGroupOptions, type GroupFlags } from './group-flags.ts'
import {
  collectPaths,
  type EnvironmentFlags,
  environmentOptions,
  type KillFlags,
  killOptions,
  parseDurationFlag,
  parseSignalFlag,
} from './program-flags.ts'

/**
 * The delay between removing the address and stopping the program. Traefik applies at most one change in two seconds, and DNS answers are
 * cached for five.
 */
const LINGER_MS_DEFAULT = 5_000
const KILL_SECONDS_DEFAULT = 30
/** What `--dev` implies. The short wait only joins the writes of one script. */
const DEV_DEFAULTS = { group: false, linger: 0, wait: { minMs: 50, maxMs: 500 } }

export interface RunFlags
  extends AgentFlags,
    InstanceFlags,
    Omit<GroupFlags, 'group'>,
    KillFlags,
    CacheFlags,
    EnvironmentFlags {
  /** False for `--no-group`. */
  readonly group?: string | false
  readonly dev?: boolean
  readonly config?: readonly string[]
  readonly confdir?: string
  readonly reloadSignal?: NodeJS.Signals
  /** The delay between removing the instance's address and stopping the command, in milliseconds. */
  readonly linger: number
  /** The number of instances that must keep serving during a rollout. A value below 1 is a fraction. */
  readonly minHealthy: number
}

const HELP = `
It registers NAME, passes the keys below /config/NAME as variables, and restarts COMMAND when they change. A change
reaches one copy of the service first, as a canary, and then the others.
It needs the rights of "muster service add NAME". Without --port, the program is a worker and is not listed.

The address is listed once the check passes. To stop or restart COMMAND, muster removes the address, waits for --linger,
sends --kill-signal once, and waits for the exit.
CHECK is ${listCheckForms()}.
With a TCP port, the default is tcp.
Without --check, a program that has answered HTTP must also answer it after a change.

Signals: TERM and INT stop the program, and a further INT kills it. HUP, QUIT, USR1, USR2 and WINCH are passed on.
Exit status: that of COMMAND, or 128 plus the signal's number if a signal ended it; 126 or 127 if it cannot be started.

Examples:
  muster run shop --port 8080 --check /health -- ./shop
  muster run mailer -- ./mailer
  muster run shop --dev --port 8080 -- npm start
  muster run edge --port 80 --confdir ./confd --reload-signal HUP --kill-signal QUIT -- nginx -g 'daemon off;'`

export function addRunOptions(command: Command): Command {
  addInstanceOptions(command)
  const options = [
    new Option('--dev', 'for local development: no waits, no group, and your variables override keys').implies(
      DEV_DEFAULTS,
    ),
    new Option(
      '--config <PREFIX>',
      'keys to pass as variables; may be repeated, and later ones win (default: /config/NAME, if it exists)',
    ).argParser(collectPaths),
    ...environmentOptions(),
    new Option('--confdir <DIR>', 'also write files, from the conf.d and templates in this directory'),
    new Option('--reload-signal <SIGNAL>', 'when a file has changed, send this instead of restarting').argParser(
      parseSignalFlag,
    ),
    cacheOption(),
    new Option('--linger <DURATION>', 'how long to wait between removing the address and stopping COMMAND')
      .argParser(parseDurationFlag)
      .default(LINGER_MS_DEFAULT, '5s'),
    ...killOptions(KILL_SECONDS_DEFAULT),
    new Option('--min-healthy <N|PERCENT>', 'how many copies must keep serving during a rollout')
      .argParser(parseMinHealthy)
      .default(0.5, '50%'),
  ]
  for (const option of options) command.addOption(option)
  addGroupOptions(command, 'its instance id, or HOST:PID for a worker')
  command.option('--no-group', 'restart at each change, without a rollout; this works with etcd too')
  return addRegistrationOptions(command).addHelpText('after', HELP)
}

function parseMinHealthy(text: string): number {
  if (/^\d{1,2}%$/.test(text)) return Number.parseInt(text, 10) / 100
  if (/^\d{1,6}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('expected a number of copies, or a percentage below 100%')
}
