/**
 * `muster discover`: the services, or the instances of one, now or as they change.
 *
 * Owns: its flags, signals, exit status, and saying that the store cannot be asked. Leaves to others: what instances there are
 * (`src/catalog/`), how they look (instance-text).
 */

import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import { type DiscoverOptions, discover, type InstanceList } from '../../../src/catalog/discover.ts'
import { instancesIn, resolveLookup, servicesRootOf } from '../../../src/catalog/instance-list.ts'
import { readAllServices, readService, readValues } from '../../../src/catalog/reading.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { type ConnectionFlags, connectionOf } from '../cli/connection.ts'
import { failureText, say } from '../cli/exit.ts'
import { collect } from '../cli/go-values.ts'
import { write } from '../cli/output.ts'
import { reportStale } from '../cli/stale.ts'
import { INSTANCE_FORMS, type InstanceForm, instanceText, servicesText } from './instance-text.ts'
import { addLookupOptions, type LookupFlags, lookupOf } from './lookup-flags.ts'

/** Exit statuses; 4 as of etcdctl for a key that is not there. */
const EXIT = { done: 0, failed: 1, nobody: 4 } as const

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

/** Adds the command. */
export function addDiscover(program: Command): void {
  const command = program
    .command('discover')
    .description('list the services, or the instances of one')
    .argument('[NAME]', 'name of the service')
    .option('-o, --output <FORMAT>', 'table, json or env (default: table)', formOf)
    .option('-f, --follow', 'keep running, and print the list after each change')
    .option('--all', 'include instances that are critical or draining')
    .option('--tag <TAG>', 'only instances with this tag; may be repeated', collect)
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

/** Flags before the command's name reach us as they are; `simple` and `extended` are the general ones for a table. */
function formOf(text: string): InstanceForm {
  if (text === 'simple' || text === 'extended') return 'table'
  const form = INSTANCE_FORMS.find((each) => each === text)
  if (form === undefined) throw new InvalidArgumentError(`Expected one of ${INSTANCE_FORMS.join(', ')}.`)
  return form
}

async function run(name: string | undefined, flags: DiscoverFlags): Promise<number> {
  const over = new AbortController()
  const stop = (): void => over.abort()
  process.on('SIGINT', stop).on('SIGTERM', stop)
  const tags = flags.tag === undefined ? {} : { tags: flags.tag }
  const options = { ...lookupOf(flags), ...tags, healthyOnly: flags.all !== true, signal: over.signal }
  try {
    const form = formOf(flags.output ?? 'table')
    const shown = new Shown(form)
    await using client = new MusterClient({
      ...(await connectionOf(flags)),
      ...(flags.follow === true ? { hooks: { retry: ({ error }) => shown.failed(error) } } : {}),
    })
    if (name === undefined || flags.follow !== true) {
      const { status, isStale } = await (name === undefined
        ? listServices(client, options, form === 'json' ? form : 'table')
        : listInstances(client, name, options, form))
      return (isStale && reportStale(flags)) || status
    }
    let isFirst = true
    for await (const list of discover(client, name, options)) {
      shown.show(list)
      if (isFirst && list.instances.length === 0) await sayIfUnknown(client, name, options)
      isFirst = false
    }
    return EXIT.done
  } catch (error) {
    if (over.signal.aborted) return EXIT.done
    if (!(error instanceof Error)) throw error
    say(failureText(error))
    return EXIT.failed
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop)
  }
}

/** It is only a hint, so a store that has gone away meanwhile does not end the command. */
async function sayIfUnknown(client: MusterClient, name: string, options: DiscoverOptions): Promise<void> {
  const place = resolveLookup(name, options)
  const read = await readValues(client, place.directory, options).catch(() => undefined)
  if (read?.isThere === false)
    say(`there is no service "${place.name}" below ${servicesRootOf(options)} yet: waiting for it`)
}

interface Listed {
  readonly status: number
  readonly isStale: boolean
}

async function listServices(client: MusterClient, options: DiscoverOptions, form: 'table' | 'json'): Promise<Listed> {
  const { services, isStale } = await readAllServices(client, options, options)
  write(servicesText(services, form))
  return { status: EXIT.done, isStale }
}

async function listInstances(
  client: MusterClient,
  name: string,
  options: DiscoverOptions,
  form: InstanceForm,
): Promise<Listed> {
  const place = resolveLookup(name, options)
  const { addresses, records, index, isKnown, isStale } = await readService(client, place, options)
  const instances = instancesIn(place, addresses, records)
  write(instanceText({ name: place.name, instances, index, stale: isStale }, form))
  if (instances.length > 0) return { status: EXIT.done, isStale }
  if (!isKnown)
    say(`there is no service "${place.name}" below ${servicesRootOf(options)}: "muster discover" lists the services`)
  else if (instancesIn({ ...place, healthyOnly: false }, addresses, records).length > 0) {
    say(`no instance of "${place.name}" is healthy: --all says why`)
  }
  return { status: EXIT.nobody, isStale }
}

/** What was printed, and whether it is said that it may be old. */
class Shown {
  readonly #form: InstanceForm
  #text: string | undefined
  #isAway = false

  constructor(form: InstanceForm) {
    this.#form = form
  }

  /** A request is sent again. Once there is a list, only the list tells whether anybody answers. */
  failed(error: Error): void {
    if (this.#text === undefined) this.#away(`${error.message}: waiting for a server to answer`)
  }

  show(list: InstanceList): void {
    if (list.stale) this.#away('no server answers: using the last known instances')
    else if (this.#isAway) {
      this.#isAway = false
      say('a server answers again')
    }
    const text = instanceText(list, this.#form)
    if (text === this.#text) return
    this.#text = text
    write(`${text}${this.#form === 'json' ? '' : '\n'}`)
  }

  #away(why: string): void {
    if (this.#isAway) return
    this.#isAway = true
    say(why)
  }
}
