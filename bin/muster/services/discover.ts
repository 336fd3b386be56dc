/**
 * `muster discover`: a service's instances, now or as they change.
 *
 * Owns: its words, signals, exit status, and saying that the store cannot be asked. Leaves to others: what instances there are
 * (`src/catalog/`), how they look (instance-text).
 */
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import { discover, discoverNow, type InstanceList } from '../../../src/catalog/discover.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { type ConnectionFlags, connectionOf } from '../cli/connection.ts'
import { failureText, say } from '../cli/exit.ts'
import { INSTANCE_FORMS, type InstanceForm, instanceText } from './instance-text.ts'
import { addLookupOptions, type LookupFlags, lookupOf } from './lookup-flags.ts'

/** Exit statuses; 4 as of etcdctl for a key that is not there. */
const EXIT = { done: 0, failed: 1, nobody: 4 } as const

interface DiscoverFlags extends ConnectionFlags, LookupFlags {
  readonly output?: string
  readonly follow?: boolean
  readonly all?: boolean
}

const HELP = `
It lists healthy instances; --all includes those that are critical or draining. --follow prints the whole list now and
after each change: JSON on one line, other formats followed by an empty line. If no server answers, the last list
stays valid. Standard error says so, and JSON is printed again with "stale":true.

Exit status: 0 done; 1 no server answered; 4 no instance (without --follow).

Examples:
  muster discover web
  muster discover web --follow -o json | while read -r list; do …; done
  eval "$(muster discover db -o env)"; psql -h $DB_1_HOST -p $DB_1_PORT`

/** Adds the command. */
export function addDiscover(program: Command): void {
  const command = program
    .command('discover')
    .description('list the instances of a service, now or after each change')
    .argument('<NAME>', 'name of the service')
    .option('-o, --output <FORMAT>', 'table, json or env (default: table)', formOf)
    .option('-f, --follow', 'keep running, and print the list after each change')
    .option('--all', 'include instances that are critical or draining')
  addLookupOptions(command)
    .addHelpText('after', HELP)
    .action(async (name: string, _options: object, self: Command) => {
      process.exitCode = await run(name, self.optsWithGlobals())
    })
}

/** Words before the command's name reach us as they are; `simple` and `extended` are the general ones for a table. */
function formOf(text: string): InstanceForm {
  if (text === 'simple' || text === 'extended') return 'table'
  const form = INSTANCE_FORMS.find((each) => each === text)
  if (form === undefined) throw new InvalidArgumentError(`Expected one of ${INSTANCE_FORMS.join(', ')}.`)
  return form
}

async function run(name: string, flags: DiscoverFlags): Promise<number> {
  const over = new AbortController()
  const stop = (): void => over.abort()
  process.on('SIGINT', stop).on('SIGTERM', stop)
  const options = { ...lookupOf(flags), healthyOnly: flags.all !== true, signal: over.signal }
  try {
    const form = formOf(flags.output ?? 'table')
    const shown = new Shown(form)
    await using client = new MusterClient({
      ...(await connectionOf(flags)),
      ...(flags.follow === true ? { hooks: { retry: ({ error }) => shown.failed(error) } } : {}),
    })
    if (flags.follow !== true) {
      const list = await discoverNow(client, name, options)
      process.stdout.write(instanceText(list, form))
      return list.instances.length === 0 ? EXIT.nobody : EXIT.done
    }
    for await (const list of discover(client, name, options)) shown.show(list)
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
    process.stdout.write(`${text}${this.#form === 'json' ? '' : '\n'}`)
  }

  #away(why: string): void {
    if (this.#isAway) return
    this.#isAway = true
    say(why)
  }
}
