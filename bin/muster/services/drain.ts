/**
 * `muster drain` and `muster undrain`: takes an instance out of use from any machine, and puts it back.
 *
 * Owns: their flags, finding the instance that is meant, and waiting until its agent has followed. Leaves to others: the key
 * (`src/catalog/drain.ts`).
 */

import process from 'node:process'
import { type Command, Option } from 'commander'
import { isCrashed } from '../../../src/catalog/crash.ts'
import { discover } from '../../../src/catalog/discover.ts'
import { drainDirectory, LOCAL_DRAIN } from '../../../src/catalog/drain.ts'
import { instancesIn, resolveLookup, type ServiceLookup } from '../../../src/catalog/instance-list.ts'
import { instanceId } from '../../../src/catalog/names.ts'
import { readService, readValues } from '../../../src/catalog/reading.ts'
import { REASON_CHARS_MAX, type ServiceInstance } from '../../../src/catalog/record.ts'
import { resolveAnnounceOptions } from '../../../src/catalog/settings.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { type ConnectionFlags, connectionOf } from '../cli/connection.ts'
import { spanMs } from '../cli/go-values.ts'
import { print } from '../cli/output.ts'
import { exitStatusOf, isNamed, namedInstance, onlyOne } from './named-instance.ts'

/** Longer than the time between two readings of an agent that has no stream. Milliseconds. */
const WAIT_MS_DEFAULT = 15_000

interface DrainFlags extends ConnectionFlags {
  readonly reason?: string
  readonly prefix?: string
  /** Milliseconds. */
  readonly wait: number
}

/** One run of either command. */
interface Run {
  readonly client: MusterClient
  readonly name: string
  readonly prefix: string
  readonly flags: DrainFlags
  readonly instances: readonly ServiceInstance[]
  /** Clean path of the service's drains. */
  readonly directory: string
}

const HELP = `
It works from any machine. The drain is kept in the store until muster undrain, even if the agent or its machine restarts.

Exit status: 0 the agent has applied it; 1 it has not, or no server answered; 4 there is no such instance.

Examples:
  muster drain web host1:web:8080 --reason 'kernel upgrade'
  muster undrain web host1:web:8080`

/** Adds both commands. */
export function addDrainCommands(program: Command): void {
  const add = (verb: string, description: string, work: typeof drain): Command =>
    program
      .command(verb)
      .description(description)
      .argument('<NAME>', 'name of the service')
      .argument('[ID]', 'id or HOST:PORT, if there are several')
      .option('--prefix <PATH>', 'directory of the services (default: /services)')
      .addOption(
        new Option('--wait <DURATION>', 'how long to wait for the agent; 0: not at all')
          .argParser(spanMs)
          .default(WAIT_MS_DEFAULT, '15s'),
      )
      .addHelpText('after', HELP)
      .action(async (name: string, id: string | undefined, _options: object, self: Command) => {
        process.exitCode = await exitStatusOf(() => run(name, self.optsWithGlobals(), (each) => work(each, id)))
      })
  add('drain', 'take an instance out of service without stopping it', drain).option(
    '--reason <TEXT>',
    'reason, shown wherever the instance is listed',
  )
  add('undrain', 'put a drained instance back into service', undrain)
}

async function run(given: string, flags: DrainFlags, work: (run: Run) => Promise<void>): Promise<void> {
  const { prefix } = resolveAnnounceOptions(flags.prefix === undefined ? {} : { prefix: flags.prefix })
  const place = resolveLookup(given, { prefix, healthyOnly: false })
  await using client = new MusterClient(await connectionOf(flags))
  const { addresses, records } = await readService(client, place, { quorum: true })
  const { name } = place
  const instances = instancesIn(place, addresses, records).filter((one) => !isCrashed(one))
  await work({ client, name, prefix, flags, instances, directory: drainDirectory(prefix, name) })
}

async function drain(run: Run, given: string | undefined): Promise<void> {
  const { client, name, instances, directory, flags } = run
  const { reason = '' } = flags
  if (reason.length > REASON_CHARS_MAX) throw new Error(`--reason has more than ${REASON_CHARS_MAX} characters`)
  const { id, ttl } = namedInstance(instances, name, given)
  // Only muster's agents write a TTL into the record.
  if (ttl === 0) throw new Error(`no agent of muster announces "${id}", so nobody would follow a drain`)
  await client.set(`${directory}/${instanceId(id, { asWritten: true })}`, reason)
  const isDone = (instance: ServiceInstance | undefined): boolean =>
    instance === undefined || (instance.status === 'draining' && (instance.reason ?? '') === reason)
  await report(run, id, isDone, 'the drain is stored, and stays until "muster undrain"')
}

async function undrain(run: Run, given: string | undefined): Promise<void> {
  const { client, name, instances, directory } = run
  const { values: drains } = await readValues(client, directory, { quorum: true })
  const isMeant = (id: string): boolean =>
    given === undefined || given === id || instances.some((each) => each.id === id && isNamed(each, given))
  const stored = [...drains.keys()].filter(isMeant)
  // Undraining twice is no mistake.
  const ids = stored.length > 0 ? stored : instances.map(({ id }) => id).filter(isMeant)
  const id = onlyOne(ids, `instance${given === undefined ? '' : ` "${given}"`} of "${name}"`, 'nothing is drained')
  if (drains.has(id)) await client.delete(`${directory}/${id}`)
  const isDone = (instance: ServiceInstance | undefined): boolean => {
    // One that was listed is missing for a moment, between its record and its address.
    if (instance === undefined) return !instances.some((each) => each.id === id)
    if (instance.reason !== LOCAL_DRAIN) return instance.status !== 'draining'
    throw new Error(`"${id}" was ${LOCAL_DRAIN}: run this there: ${commandLine(['muster', 'agent', 'undrain', name])}`)
  }
  await report(run, id, isDone, 'the drain is gone from the store')
}

/** Prints the instance's status once it is what was asked for. @param sofar What holds if the agent does not follow. */
async function report(
  { client, name, prefix, flags }: Run,
  id: string,
  isDone: (instance: ServiceInstance | undefined) => boolean,
  sofar: string,
): Promise<void> {
  if (flags.wait === 0) return
  const signal = AbortSignal.timeout(Math.ceil(flags.wait))
  for await (const { instances } of discover(client, name, { prefix, healthyOnly: false, signal })) {
    const instance = instances.find((each) => each.id === id)
    // Addresses and records come over two streams, so an instance that has just lost its address may be missing for a moment.
    if (instance === undefined && (await isListed(client, resolveLookup(name, { prefix, healthyOnly: false }), id)))
      continue
    if (isDone(instance)) return print(`${printable(id)}: ${instance?.status ?? 'not listed'}`)
  }
  throw new Error(
    `${sofar}, but the agent of "${id}" has not followed. It may be down, or without the right to read the service`,
  )
}

async function isListed(client: Run['client'], place: ServiceLookup, id: string): Promise<boolean> {
  const { addresses, records } = await readService(client, place, { quorum: true })
  return instancesIn(place, addresses, records).some((each) => each.id === id)
}
