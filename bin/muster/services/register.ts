/**
 * `muster register`: announces a service of this machine, or a file of them, beside a command or alone.
 *
 * Owns: its flags and what they describe. Leaves to others: the life of the agent (`agent-run.ts`), the announcing (`src/agents/register/`).
 */

import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import type { CheckOptions } from '../../../src/agents/register/checks/check.ts'
import { type Service, type ServiceOptions, settleService } from '../../../src/agents/register/service.ts'
import { readServices } from '../../../src/agents/register/services-file.ts'
import { RegisterError } from '../../../src/catalog/errors.ts'
import { keysOf } from '../../../src/catalog/layouts/keys.ts'
import { formatAddress } from '../../../src/catalog/names.ts'
import type { AnnounceSettings } from '../../../src/catalog/settings.ts'
import { withArgumentRules } from '../cli/arguments.ts'
import { startChildCommand } from '../cli/child-command.ts'
import { connectionOf, wholeNumber } from '../cli/connection.ts'
import { collect, spanMs } from '../cli/go-values.ts'
import { type CommandLog, withLog } from '../cli/log.ts'
import { type AgentFlags, addAgentOptions, announcingOf } from './agent-flags.ts'
import { type AgentParts, type Feed, runAgent } from './agent-run.ts'
import { addCheckOptions, type CheckFlags, checkOf } from './check-flags.ts'
import { FileServices } from './file-services.ts'

interface RegisterFlags extends AgentFlags, CheckFlags {
  readonly port?: number
  readonly host?: string
  readonly ip?: string
  readonly id?: string
  readonly proto?: string
  readonly tag?: readonly string[]
  readonly tags?: string
  readonly attr?: Readonly<Record<string, string>>
  readonly weight?: number
  readonly priority?: number
  readonly file?: string
  readonly linger: number
}

const HELP = `
With a COMMAND, the address is removed from the store before the command is stopped, and the exit status is that of
the command. TERM and INT stop both. QUIT removes the address, and is then passed on. Other signals are passed on at
once, but with --file, HUP reads the file again.
Without a COMMAND, HUP reads --file again, USR1 compares with the store, and USR2 logs the status.

CHECK is http://…, /path, tcp, tcp://HOST:PORT or cmd:COMMAND. With --check-server-name, --check-ca or
--check-skip-verify, /path is requested over HTTPS.

To take the service out of use without stopping it: muster drain NAME

Examples:
  muster register web --port 8080 --check /health -- node server.js
  muster register db --port 5432 --host 10.0.0.7 --tags primary,eu --check tcp
  muster register --file services.yaml
  muster register web --port 8080 --layout registrator,skydns2 --domain cluster.local`

const WEIGHT_MAX = 65_535

/** Adds the command. */
export function addRegister(program: Command): void {
  const command = program
    .command('register')
    .description('register a service of this machine while it is healthy')
    .argument('[NAME]', 'name of the service')
    .argument('[COMMAND...]', 'program to run and register; after --')
    .option('--port <PORT>', 'port of the service', wholeNumber(1, 65_535))
    .option('--host <ADDRESS>', "address that clients connect to (default: this machine's first address)")
    .option('--ip <ADDRESS>', 'the same as --host')
    .option('--id <ID>', 'unique within the service (default: HOSTNAME:NAME:PORT)')
    .option('--proto <tcp|udp>', 'protocol of the port (default: tcp)')
    .option('--tag <TAG>', 'a tag; may be repeated', collect)
    .option('--tags <TAGS>', 'tags, separated by commas')
    .option('--attr <KEY=VALUE>', 'metadata; may be repeated', collectPair)
    .option('--weight <N>', 'share of the load (default: 100)', wholeNumber(0, WEIGHT_MAX))
    .option(
      '--priority <N>',
      'instances with the lowest priority are used first (default: 10)',
      wholeNumber(0, WEIGHT_MAX),
    )
  addCheckOptions(command)
    .option('--file <FILE>', 'register the services in this file: YAML, TOML or JSON')
    .option('--linger <DURATION>', 'how long to wait between removing the address and stopping the command', spanMs, 0)
  withArgumentRules(addAgentOptions(command), { takesDashes: false })
    .addHelpText('after', HELP)
    .action(async (name: string | undefined, rest: readonly string[], _options: object, self: Command) => {
      const flags: RegisterFlags = self.optsWithGlobals()
      if (flags.file === undefined && (name === undefined || flags.port === undefined)) {
        self.error('error: expected a NAME with --port, or --file')
      }
      if (flags.once === true && (rest.length > 0 || (flags.file !== undefined && name !== undefined)))
        self.error('error: --once cannot run a COMMAND')
      process.exitCode = await withLog(flags, (log) => run(name ?? '', rest, flags, log))
    })
}

async function run(name: string, rest: readonly string[], flags: RegisterFlags, log: CommandLog): Promise<number> {
  const settings = announcingOf(flags)
  const { file } = flags
  const check = checkOf(flags)
  const command = file === undefined || name === '' ? rest : [name, ...rest]
  const read = (): Promise<readonly Service[]> =>
    file === undefined
      ? Promise.resolve([settleService(serviceOf(name, flags, check), settings.ttl, flags.hostname)])
      : readServices(file, settings.ttl, flags.hostname, flags)
  // Mistakes are told before anything is started.
  const services = await read()
  if (flags.dryRun === true) {
    printKeys(services, settings)
    return 0
  }
  const [program, ...args] = command
  return runAgent({
    log,
    flags,
    settings,
    connection: await connectionOf(flags),
    feed: (parts) => fileFeed(parts, services, file === undefined ? undefined : read),
    beside: program === undefined ? undefined : () => startChildCommand(program, args, besideEnvironment(services)),
    lingerMs: flags.linger,
    // A command starts anew with its agent, and has to prove its health again.
    takesOver: program === undefined,
  })
}

/** @param read reads the file again; undefined: there is none. */
function fileFeed(
  { agent, log }: AgentParts,
  services: readonly Service[],
  read: (() => Promise<readonly Service[]>) | undefined,
): Feed {
  const listed = new FileServices(agent, log)
  return {
    begin: async () => listed.replace(services),
    reload: read === undefined ? undefined : () => void listed.reload(read),
    resync: () => {},
    end: async () => listed.end(),
    release: async () => {},
  }
}

function serviceOf(name: string, flags: RegisterFlags, check: CheckOptions | undefined): ServiceOptions {
  const { port = 0, host = flags.ip, id, proto, tag = [], tags = '', attr, weight, priority } = flags
  if (proto !== undefined && proto !== 'tcp' && proto !== 'udp') {
    throw new RegisterError('MUSTER_REGISTER_BAD_INSTANCE', `--proto is "${proto}": expected tcp or udp`)
  }
  return {
    ...{ name, port },
    ...(host === undefined ? {} : { host }),
    ...(flags.interface === undefined ? {} : { interface: flags.interface }),
    ...(flags.subnet === undefined ? {} : { subnet: flags.subnet }),
    ...(id === undefined ? {} : { id }),
    ...(proto === undefined ? {} : { proto }),
    tags: [...tags.split(','), ...tag].filter((each) => each !== ''),
    ...(attr === undefined ? {} : { attrs: attr }),
    ...(weight === undefined ? {} : { weight }),
    ...(priority === undefined ? {} : { priority }),
    ...(check === undefined ? {} : { check }),
  }
}

/** Prints path, value and TTL of every key, in the order of writing. */
export function printKeys(services: readonly Service[], settings: AnnounceSettings): void {
  for (const { instance, exposedPort } of services) {
    for (const { path, value, kind } of keysOf(instance, settings.layouts, { ...settings, exposedPort })) {
      const ttl = kind === 'shared' || kind === 'inside' ? '' : ` ttl=${settings.ttl}`
      process.stdout.write(`${path}${ttl}${value === '' ? '' : ` ${value}`}\n`)
    }
  }
}

/** What the command is told of the one service that it is. */
function besideEnvironment(services: readonly Service[]): NodeJS.ProcessEnv {
  const [only] = services
  if (only === undefined || services.length > 1) return {}
  const { name, id, port } = only.instance
  return {
    MUSTER_SERVICE_NAME: name,
    MUSTER_SERVICE_ID: id,
    MUSTER_SERVICE_PORT: String(port),
    MUSTER_SERVICE_ADDRESS: formatAddress(only.instance),
  }
}

function collectPair(text: string, before: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('Expected KEY=VALUE.')
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) }
}
