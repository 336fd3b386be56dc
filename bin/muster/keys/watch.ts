/**
 * `muster watch` and `muster exec-watch`: changes of a key as they happen.
 *
 * Owns: their flags, one change or all of them, what is printed or run for each, the mark where changes were lost. Leaves to
 * others: resuming (the client), running commands (exec-pool).
 *
 * One change is waited for as etcdctl waits. With --forever, and in exec-watch, broken connections and failing members are
 * passed over: etcdctl ends there.
 */
import { once } from 'node:events'
import process from 'node:process'
import type { Command } from 'commander'
import { MusterClient } from '../../../src/client/client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import type { EventJson } from '../../../src/client/keys/node.ts'
import type { ClientHooks } from '../../../src/client/options.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import { type ConnectionFlags, wholeNumber } from '../cli/connection.ts'
import { say } from '../cli/exit.ts'
import { integer } from '../cli/go-values.ts'
import { print, printNames } from '../cli/output.ts'
import { Cluster } from '../etcdctl/cluster.ts'
import { acting, command, examples } from '../etcdctl/command.ts'
import { AskFailed, CommandFailed, reported, STATUS } from '../etcdctl/failures.ts'
import { keyUrl } from '../etcdctl/go-url.ts'
import { printEvent } from '../etcdctl/print.ts'
import { changesOf } from './caught-up-watch.ts'
import { ExecPool, RUNNING_MAX } from './exec-pool.ts'
import { eventOf, refusal } from './keys.ts'

interface WatchFlags extends ConnectionFlags {
  readonly forever?: boolean
  readonly afterIndex?: number
  readonly recursive?: boolean
}

interface ExecFlags extends WatchFlags {
  readonly parallel: number
  /** False with `--no-value`. */
  readonly value: boolean
}

const NO_LOGIN = '110: The request requires user authentication (Insufficient credentials) [0]'
const AFTER_INDEX = ['--after-index <INDEX>', 'start with the first change after this index', integer] as const

const WATCH_HELP = `
With --forever the watch survives the failure of members. If it was disconnected for so long that changes were lost, it says
so on standard error, and -o json prints {"action":"resync","index":INDEX}. Read the keys again when that happens.`

const EXEC_HELP = `
The command finds the change in ETCD_WATCH_ACTION, ETCD_WATCH_KEY, ETCD_WATCH_VALUE and ETCD_WATCH_MODIFIED_INDEX. It runs once
for each change, in order and one at a time. If changes were lost, it runs for each key that differs now, as "set" or "delete".`

/** Adds the commands. */
export function addWatchCommands(program: Command): void {
  command(program, 'watch', 'print the next change of a key, or every change', '<key>')
    .option('-f, --forever', 'print every change, until Ctrl-C')
    .option(...AFTER_INDEX)
    .option('-r, --recursive', 'include the keys below it')
    .addHelpText('after', WATCH_HELP)
    .addHelpText('after', examples('watch /a', 'watch / -r -f -o json', 'watch /a --after-index 1234'))
    .action(acting(watch))
  command(program, 'exec-watch', 'run a command for each change of a key', '<key> -- <command> [args...]', {
    keepsSeparator: true,
  })
    .option(...AFTER_INDEX)
    .option('-r, --recursive', 'include the keys below it')
    .option(
      '--parallel <COUNT>',
      'run so many at a time; an older change may then finish last',
      wholeNumber(1, RUNNING_MAX),
      1,
    )
    .option('--no-value', 'leave ETCD_WATCH_VALUE out, for values that are large or secret')
    .addHelpText('after', EXEC_HELP)
    .addHelpText('after', examples("exec-watch -r /services -- sh -c 'echo $ETCD_WATCH_KEY'"))
    .action(acting(execWatch))
}

async function watch(made: Command): Promise<void> {
  const flags: WatchFlags = made.optsWithGlobals()
  await using cluster = await Cluster.open(flags)
  const [key] = made.args
  if (key === undefined) throw new CommandFailed(STATUS.wrong, 'Error:  key required')
  process.once('SIGINT', () => process.exit(0))
  if (flags.forever !== true) {
    await printNext(cluster, key, flags)
    return
  }
  const { afterIndex = 0, recursive = false } = flags
  await following(cluster, async (client) => {
    for await (const seen of client.watch(key, { recursive, from: afterIndex > 0 ? afterIndex + 1 : 0 })) {
      if (seen.kind === 'resync') {
        say(`resync: changes up to index ${seen.index} may be lost, read the keys again`)
        if (flags.output === 'json') print(JSON.stringify({ action: 'resync', index: seen.index }))
      } else if (seen.event.node.dir !== true) printChange(seen.event, seen.index, flags)
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain')
    }
  })
}

/** Waits for one change of a key; directories do not count. */
async function printNext(cluster: Cluster, key: string, flags: WatchFlags): Promise<void> {
  const { afterIndex = 0, recursive = false } = flags
  let waitIndex = afterIndex > 0 ? afterIndex + 1 : 0
  try {
    for (;;) {
      const target = keyUrl(key, { wait: true, waitIndex, recursive })
      const { status, index, text } = await cluster.ask({ method: 'GET', target, waits: true })
      if (status !== 200) throw new AskFailed(refusal(text))
      if (text.trim() === '') {
        // A member that stops ends the answer without an event. What came since then must not be missed.
        waitIndex = Math.max(waitIndex, index + 1)
        continue
      }
      const event = eventOf(text)
      waitIndex = (event.node.modifiedIndex ?? 0) + 1
      if (event.node.dir === true) continue
      printChange(event, index, flags)
      return
    }
  } catch (error) {
    throw reported(STATUS.refused, error)
  }
}

function printChange(event: EventJson, index: number, { recursive, output }: WatchFlags): void {
  if (recursive === true) printNames([`[${event.action}] ${event.node.key ?? ''}`])
  printEvent(event, index, output)
}

async function execWatch(made: Command): Promise<void> {
  const flags: ExecFlags = made.optsWithGlobals()
  await using cluster = await Cluster.open(flags)
  const { key, argv } = keyAndCommand(made.args)
  process.once('SIGINT', () => process.exit(0))
  const children = new ExecPool(argv, flags.parallel)
  await following(cluster, async (client) => {
    for await (const { action, node } of changesOf(client, key, flags)) {
      const { key: changed = '', value = '', modifiedIndex = 0 } = node
      if (node.dir === true) process.stderr.write(`Ignored dir ${printable(changed)} change\n`)
      else {
        await children.start(changed, {
          ETCD_WATCH_ACTION: action,
          ETCD_WATCH_MODIFIED_INDEX: `${modifiedIndex}`,
          ETCD_WATCH_KEY: changed,
          ETCD_WATCH_VALUE: flags.value ? value : undefined,
        })
      }
    }
  })
}

/** `KEY -- COMMAND…`, or as etcdctl takes it without the dashes: `COMMAND… KEY`. */
function keyAndCommand(args: readonly string[]): { readonly key: string; readonly argv: readonly string[] } {
  const [first, second] = args
  if (first === undefined || second === undefined || (second === '--' && args.length === 2)) {
    throw new CommandFailed(STATUS.wrong, 'Error:  key and command to exec required')
  }
  if (second === '--') return { key: first, argv: args.slice(2) }
  if (args.indexOf('--') > 1)
    throw new CommandFailed(STATUS.wrong, 'Error:  too many arguments: exec-watch takes one key')
  return { key: args.at(-1) as string, argv: args.slice(0, -1) }
}

/** Runs a loop that outlasts failures of members. */
async function following(cluster: Cluster, loop: (client: MusterClient) => Promise<void>): Promise<void> {
  await using client = new MusterClient({ ...cluster.options, hooks: outageNotes(cluster) })
  // The client would learn of the other members only a second later. If it fails now, it tries again then.
  if (cluster.hasAdvertisedUrls) await client.sync().catch(() => {})
  try {
    await loop(client)
  } catch (error) {
    // In the form in which etcdctl prints it.
    if (error instanceof ApiError && error.status === 401) throw reported(STATUS.refused, new AskFailed(NO_LOGIN))
    throw reported(STATUS.refused, error)
  }
}

/** Says once that nobody answers, and once that somebody does again. */
function outageNotes(cluster: Cluster): ClientHooks {
  let isOut = false
  return {
    request: ({ method, target, endpoint, status }) => {
      cluster.note(`cURL Command: ${commandLine(['curl', '-X', method, endpoint + target])}`)
      if (!isOut || status === 0 || status >= 500) return
      isOut = false
      say(`going on with ${endpoint}`)
    },
    retry: ({ error }) => {
      if (isOut) return
      isOut = true
      say(`${error.message}; trying again`)
    },
  }
}
