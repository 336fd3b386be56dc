/**
 * `muster discover`: lists the services or the instances of one service, once or after each change.
 *
 * This file has the flags, signals, exit status and outage messages. `src/catalog/` reads the instances, and `instance-text.ts` formats
 * them.
 */

import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import { type DiscoverOptions, discover, type InstanceList } from '../../../src/catalog/discover.ts'
import { instancesIn, resolveLookup, servicesRootOf } from '../../../src/catalog/instance-list.ts'
import { readAllServices, readService, readValues } from '../../../src/catalog/read-services.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { type ConnectionFlags, resolveClientOptions } from '../cli/connection.ts'
import { formatError, printNotice } from '../cli/exit.ts'
import { collectRepeated } from '../cli/go-values.ts'
import { write } from '../cli/output.ts'
import { reportStale } from '../cli/stale.ts'
import { formatInstances, formatServices, INSTANCE_FORMATS, type InstanceFormat } from './instance-text.ts'
import { addLookupOptions, type LookupFlags, lookupOptionsOf } from './lookup-flags.ts'

/** Exit statuses. 4 is etcdctl's status for a missing key. */
const EXIT = { done: 0, failed: 1, notFound: 4 } as const

interface DiscoverFlags extends ConnectionFlags, LookupFlags {
  readonly output?: string
  readonly follow?: boolean
  readonly all?: boolean
  readonly tag?: readonly string[]
}

const HELP = `
Without a NAME it lists the services, and counts their instances. With one it lists the healthy instances; --all
includes those that are critical or draining, and says why they are.

--follow prints the whole list now and after each change: JSON on one line, other formats followed by an empty line.
If no server answers, the last list stays valid. Standard error says so, and JSON is printed again with "stale":true.

Exit status: 0 done; 1 no server answered; 4 no instance; 5 the list may be stale. With --follow, 4 and 5 do not occur.

Examples:
  muster discover
  muster discover web --tag v2
  muster discover web --follow -o json | while read -r list; do …; done
  eval "$(muster discover db -o env)"; psql -h $DB_1_HOST -p $DB_1_PORT`

export function addDiscover(program: Command): void {
  const command = program
    .command('discover')
    .description('list the services, or the instances of one')
    .argument('[NAME]', 'name of the service')
    .option('-o, --output <FORMAT>', 'table, json or env (default: table)', parseFormat)
    .option('-f, --follow', 'keep running, and print the list after each change')
    .option('--all', 'include instances that are critical or draining')
    .option('--tag <TAG>', 'only instances with this tag; may be repeated', collectRepeated)
  addLookupOptions(command)
    .addHelpText('after', HELP)
    .action(async (name: string | undefined, _options: object, self: Command) => {
      const flags: DiscoverFlags = self.optsWithGlobals()
      if (name === undefined && (flags.follow === true || flags.output === 'env')) {
        self.error('error: --follow and --output env need the NAME of a service')
      }
      process.exitCode = await run(name, flags)
    })
}

/** A global `--output` before the command name is passed through unchanged, so its values `simple` and `extended` select the table. */
function parseFormat(text: string): InstanceFormat {
  if (text === 'simple' || text === 'extended') return 'table'
  const format = INSTANCE_FORMATS.find((each) => each === text)
  if (format === undefined) throw new InvalidArgumentError(`Expected one of ${INSTANCE_FORMATS.join(', ')}.`)
  return format
}

async function run(name: string | undefined, flags: DiscoverFlags): Promise<number> {
  const abortController = new AbortController()
  const stop = (): void => abortController.abort()
  process.on('SIGINT', stop).on('SIGTERM', stop)
  const tags = flags.tag === undefined ? {} : { tags: flags.tag }
  const options = {
    ...lookupOptionsOf(flags),
    ...tags,
    healthyOnly: flags.all !== true,
    signal: abortController.signal,
  }
  try {
    const format = parseFormat(flags.output ?? 'table')
    const printer = new ListPrinter(format)
    await using client = new MusterClient({
      ...(await resolveClientOptions(flags)),
      ...(flags.follow === true ? { hooks: { retry: ({ error }) => printer.onRetry(error) } } : {}),
    })
    if (name === undefined || flags.follow !== true) {
      const { status, isStale } = await (name === undefined
        ? listServices(client, options, format === 'json' ? format : 'table')
        : listInstances(client, name, options, format))
      return (isStale && reportStale(flags)) || status
    }
    let isFirst = true
    for await (const list of discover(client, name, options)) {
      printer.print(list)
      if (isFirst && list.instances.length === 0) await warnIfUnknown(client, name, options)
      isFirst = false
    }
    return EXIT.done
  } catch (error) {
    if (abortController.signal.aborted) return EXIT.done
    if (!(error instanceof Error)) throw error
    printNotice(formatError(error))
    return EXIT.failed
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop)
  }
}

/** This is only a hint, so a failure to read from the store is ignored. */
async function warnIfUnknown(client: MusterClient, name: string, options: DiscoverOptions): Promise<void> {
  const location = resolveLookup(name, options)
  const read = await readValues(client, location.directory, options).catch(() => undefined)
  if (read?.exists === false)
    printNotice(`there is no service "${location.name}" below ${servicesRootOf(options)} yet: waiting for it`)
}

interface ListResult {
  readonly status: number
  readonly isStale: boolean
}

async function listServices(
  client: MusterClient,
  options: DiscoverOptions,
  format: 'table' | 'json',
): Promise<ListResult> {
  const { services, isStale } = await readAllServices(client, options, options)
  write(formatServices(services, format))
  return { status: EXIT.done, isStale }
}

async function listInstances(
  client: MusterClient,
  name: string,
  options: DiscoverOptions,
  format: InstanceFormat,
): Promise<ListResult> {
  const location = resolveLookup(name, options)
  const { addresses, records, index, directoryExists, isStale } = await readService(client, location, options)
  const instances = instancesIn(location, addresses, records)
  write(formatInstances({ name: location.name, instances, index, stale: isStale }, format))
  if (instances.length > 0) return { status: EXIT.done, isStale }
  if (!directoryExists)
    printNotice(
      `there is no service "${location.name}" below ${servicesRootOf(options)}: "muster discover" lists the services`,
    )
  else if (instancesIn({ ...location, healthyOnly: false }, addresses, records).length > 0) {
    printNotice(`no instance of "${location.name}" is healthy: --all says why`)
  }
  return { status: EXIT.notFound, isStale }
}

/** Prints each list that differs from the previous one, and reports each outage and recovery once. */
class ListPrinter {
  readonly #format: InstanceFormat
  #lastText: string | undefined
  #isInOutage = false

  constructor(format: InstanceFormat) {
    this.#format = format
  }

  /** Called when a request is retried. After the first list, outages are detected from the list's `stale` flag instead. */
  onRetry(error: Error): void {
    if (this.#lastText === undefined) this.#reportOutage(`${error.message}: waiting for a server to answer`)
  }

  print(list: InstanceList): void {
    if (list.stale) this.#reportOutage('no server answers: using the last known instances')
    else if (this.#isInOutage) {
      this.#isInOutage = false
      printNotice('a server answers again')
    }
    const text = formatInstances(list, this.#format)
    if (text === this.#lastText) return
    this.#lastText = text
    write(`${text}${this.#format === 'json' ? '' : '\n'}`)
  }

  #reportOutage(message: string): void {
    if (this.#isInOutage) return
    this.#isInOutage = true
    printNotice(message)
  }
}
