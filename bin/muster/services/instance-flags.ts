/** The flags that describe one instance, for `muster run` and `muster register`. */
import { type Command, InvalidArgumentError } from 'commander'
import type { CheckOptions } from '../../../src/agents/register/checks/check.ts'
import type { ServiceOptions } from '../../../src/agents/register/service.ts'
import { RegisterError } from '../../../src/catalog/errors.ts'
import { wholeNumber } from '../cli/connection.ts'
import { collectRepeated } from '../cli/go-values.ts'
import type { AgentFlags } from './agent-flags.ts'

const WEIGHT_MAX = 65_535

export interface InstanceFlags {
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
}

export function addInstanceOptions(command: Command): Command {
  return command
    .option('--port <PORT>', 'port of the service', wholeNumber(1, 65_535))
    .option('--host <ADDRESS>', "address that clients connect to (default: this machine's first address)")
    .option('--ip <ADDRESS>', 'the same as --host')
    .option('--id <ID>', 'unique within the service (default: HOSTNAME:NAME:PORT)')
    .option('--proto <tcp|udp>', 'protocol of the port (default: tcp)')
    .option('--tag <TAG>', 'a tag; may be repeated', collectRepeated)
    .option('--tags <TAGS>', 'tags, separated by commas')
    .option('--attr <KEY=VALUE>', 'metadata; may be repeated', collectPair)
    .option('--weight <N>', 'share of the load (default: 100)', wholeNumber(0, WEIGHT_MAX))
    .option(
      '--priority <N>',
      'instances with the lowest priority are used first (default: 10)',
      wholeNumber(0, WEIGHT_MAX),
    )
}

export function serviceOptionsOf(
  name: string,
  flags: InstanceFlags & AgentFlags,
  check: CheckOptions | undefined,
): ServiceOptions {
  const { port = 0, host = flags.ip, id, proto, tag = [], tags = '', attr, weight, priority } = flags
  if (proto !== undefined && proto !== 'tcp' && proto !== 'udp') {
    throw new RegisterError('MUSTER_REGISTER_BAD_INSTANCE', `--proto is "${proto}": expected tcp or udp`)
  }
  return {
    name,
    port,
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

function collectPair(text: string, before: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('Expected KEY=VALUE.')
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) }
}
