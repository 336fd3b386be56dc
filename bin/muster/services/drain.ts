/**
 * `muster drain` takes an instance out of service from any machine, and `muster undrain` puts it back.
 *
 * Both find the instance, write or delete the key that marks it as drained, and wait until its registration agent has applied the change.
 * The key is defined in `src/catalog/drain.ts`.
 */

import process from 'node:process'
import { type Command, Option } from 'commander'
import { isCrashed } from '../../../src/catalog/crash.ts'
import { discover } from '../../../src/catalog/discover.ts'
import { drainDirectory, drainRefusal, LOCAL_DRAIN_REASON } from '../../../src/catalog/drain.ts'
import { instancesIn, resolveLookup, type ServiceLookup } from '../../../src/catalog/instance-list.ts'
import { instanceId } from '../../../src/catalog/names.ts'
import { readService, readValues } from '../../../src/catalog/read-services.ts'
import { REASON_CHARS_MAX, type ServiceInstance } from '../../../src/catalog/record.ts'
import { resolveRegistrationOptions } from '../../../src/catalog/settings.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { type ConnectionFlags, resolveClientOptions } from '../cli/connection.ts'
import { parseTimeUpToDayMs } from '../cli/go-values.ts'
import { print } from '../cli/output.ts'
import { findInstance, matchesIdOrAddress, requireSingleId, runInstanceCommand } from './named-instance.ts'

/** Longer than the polling interval of an agent that has no watch stream. */
const WAIT_MS_DEFAULT = 15_000

interface DrainFlags extends ConnectionFlags {
  readonly reason?: string
  readonly prefix?: string
  /** Milliseconds. */
  readonly wait: number
}

/** The state of one invocation of either command. */
interface DrainContext {
  readonly client: MusterClient
  readonly name: string
  readonly prefix: string
  readonly flags: DrainFlags
  readonly instances: readonly ServiceInstance[]
  /** The normalized path of the directory that holds the service's drain keys. */
  readonly directory: string
}

const HELP = `
It works from any machine. The drain is kept in the store until muster undrain, even if the agent or its machine restarts.

Exit status: 0 the agent has applied it; 1 it has not, or no server answered; 4 there is no such instance.

Examples:
  muster drain web host1:web:8080 --reason 'kernel upgrade'
  muster undrain web host1:web:8080`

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
          .argParser(parseTimeUpToDayMs)
          .default(WAIT_MS_DEFAULT, '15s'),
      )
      .addHelpText('after', HELP)
      .action(async (name: string, id: string | undefined, _options: object, self: Command) => {
        process.exitCode = await runInstanceCommand(() =>
          run(name, self.optsWithGlobals(), (candidate) => work(candidate, id)),
        )
      })
  add('drain', 'take an instance out of service without stopping it', drain).option(
    '--reason <TEXT>',
    'reason, shown wherever the instance is listed',
  )
  add('undrain', 'put a drained instance back into service', undrain)
}

async function run(given: string, flags: DrainFlags, work: (run: DrainContext) => Promise<void>): Promise<void> {
  const { prefix } = resolveRegistrationOptions(flags.prefix === undefined ? {} : { prefix: flags.prefix })
  const location = resolveLookup(given, { prefix, healthyOnly: false })
  await using client = new MusterClient(await resolveClientOptions(flags))
  const { addresses, records } = await readService(client, location, { quorum: true })
  const { name } = location
  const instances = instancesIn(location, addresses, records).filter((one) => !isCrashed(one))
  await work({ client, name, prefix, flags, instances, directory: drainDirectory(prefix, name) })
}

async function drain(run: DrainContext, given: string | undefined): Promise<void> {
  const { client, name, instances, directory, flags } = run
  const { reason = '' } = flags
  if (reason.length > REASON_CHARS_MAX) throw new Error(`--reason has more than ${REASON_CHARS_MAX} characters`)
  const found = findInstance(instances, name, given)
  const { id } = found
  const refusal = drainRefusal(id, found)
  if (refusal !== undefined) throw new Error(refusal)
  await client.set(`${directory}/${instanceId(id, { asWritten: true })}`, reason)
  const isDone = (instance: ServiceInstance | undefined): boolean =>
    instance === undefined || (instance.status === 'draining' && (instance.reason ?? '') === reason)
  await waitForAgent(run, id, isDone, 'the drain is stored, and stays until "muster undrain"')
}

async function undrain(run: DrainContext, given: string | undefined): Promise<void> {
  const { client, name, instances, directory } = run
  const { values: drains } = await readValues(client, directory, { quorum: true })
  const isSelected = (id: string): boolean =>
    given === undefined ||
    given === id ||
    instances.some((candidate) => candidate.id === id && matchesIdOrAddress(candidate, given))
  const drainedIds = [...drains.keys()].filter(isSelected)
  // Undraining twice is not an error.
  const ids = drainedIds.length > 0 ? drainedIds : instances.map(({ id }) => id).filter(isSelected)
  const id = requireSingleId(
    ids,
    `instance${given === undefined ? '' : ` "${given}"`} of "${name}"`,
    'nothing is drained',
  )
  if (drains.has(id)) await client.delete(`${directory}/${id}`)
  const isDone = (instance: ServiceInstance | undefined): boolean => {
    // A listed instance may be missing briefly, between the updates of its record and its address.
    if (instance === undefined) return !instances.some((candidate) => candidate.id === id)
    if (instance.reason !== LOCAL_DRAIN_REASON) return instance.status !== 'draining'
    throw new Error(
      `"${id}" was ${LOCAL_DRAIN_REASON}: run this there: ${commandLine(['muster', 'agent', 'undrain', name])}`,
    )
  }
  await waitForAgent(run, id, isDone, 'the drain is gone from the store')
}

/**
 * Prints the instance's status once `isDone` accepts it. @param stateText Describes the state of the store, for the error if the agent does
 * not react.
 */
async function waitForAgent(
  { client, name, prefix, flags }: DrainContext,
  id: string,
  isDone: (instance: ServiceInstance | undefined) => boolean,
  stateText: string,
): Promise<void> {
  if (flags.wait === 0) return
  const signal = AbortSignal.timeout(Math.ceil(flags.wait))
  for await (const { instances } of discover(client, name, { prefix, healthyOnly: false, signal })) {
    const instance = instances.find((candidate) => candidate.id === id)
    // Addresses and records arrive on separate streams, so an instance that has just lost its address may be missing briefly.
    if (instance === undefined && (await isListed(client, resolveLookup(name, { prefix, healthyOnly: false }), id)))
      continue
    if (isDone(instance)) return print(`${printable(id)}: ${instance?.status ?? 'not listed'}`)
  }
  throw new Error(
    `${stateText}, but the agent of "${id}" has not followed. It may be down, or without the right to read the service`,
  )
}

async function isListed(client: DrainContext['client'], location: ServiceLookup, id: string): Promise<boolean> {
  const { addresses, records } = await readService(client, location, { quorum: true })
  return instancesIn(location, addresses, records).some((candidate) => candidate.id === id)
}
