/**
 * `muster watch` prints the changes of a key as they happen, and `muster exec-watch` runs a command for each.
 *
 * A single change is awaited with a long poll, as in etcdctl. `--forever` and `exec-watch` use the client library's watch, which survives
 * broken connections and failing members, where etcdctl exits. `exec-pool.ts` runs the commands.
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
import { printNotice } from '../cli/exit.ts'
import { parseGoInteger } from '../cli/go-values.ts'
import { print, printNames } from '../cli/output.ts'
import { EtcdctlCluster } from '../etcdctl/cluster.ts'
import { addEtcdctlCommand, etcdctlAction, formatExamples } from '../etcdctl/command.ts'
import { CommandFailed, ETCDCTL_EXIT, keyCommandError, RequestFailed } from '../etcdctl/failures.ts'
import { keyUrl } from '../etcdctl/go-url.ts'
import { printEvent } from '../etcdctl/print.ts'
import { ExecPool, PARALLEL_COMMANDS_MAX } from './exec-pool.ts'
import { formatKeyError, parseEvent } from './keys.ts'
import { watchWithResync } from './resyncing-watch.ts'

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

const UNAUTHORIZED_MESSAGE = '110: The request requires user authentication (Insufficient credentials) [0]'
const AFTER_INDEX = ['--after-index <INDEX>', 'start with the first change after this index', parseGoInteger] as const

const WATCH_HELP = `
With --forever the watch survives the failure of members. If it was disconnected for so long that changes were lost, it says
so on standard error, and -o json prints {"action":"resync","index":INDEX}. Read the keys again when that happens.`

const EXEC_HELP = `
The command finds the change in ETCD_WATCH_ACTION, ETCD_WATCH_KEY, ETCD_WATCH_VALUE and ETCD_WATCH_MODIFIED_INDEX. It runs once
for each change, in order and one at a time. If changes were lost, it runs for each key that differs now, as "set" or "delete".`

export function addWatchCommands(program: Command): void {
  addEtcdctlCommand(program, 'watch', 'print the next change of a key, or every change', '<key>')
    .option('-f, --forever', 'print every change, until Ctrl-C')
    .option(...AFTER_INDEX)
    .option('-r, --recursive', 'include the keys below it')
    .addHelpText('after', WATCH_HELP)
    .addHelpText('after', formatExamples('watch /a', 'watch / -r -f -o json', 'watch /a --after-index 1234'))
    .action(etcdctlAction(watch))
  addEtcdctlCommand(program, 'exec-watch', 'run a command for each change of a key', '<key> -- <command> [args...]', {
    keepsSeparator: true,
  })
    .option(...AFTER_INDEX)
    .option('-r, --recursive', 'include the keys below it')
    .option(
      '--parallel <COUNT>',
      'run so many at a time; an older change may then finish last',
      wholeNumber(1, PARALLEL_COMMANDS_MAX),
      1,
    )
    .option('--no-value', 'leave ETCD_WATCH_VALUE out, for values that are large or secret')
    .addHelpText('after', EXEC_HELP)
    .addHelpText('after', formatExamples("exec-watch -r /services -- sh -c 'echo $ETCD_WATCH_KEY'"))
    .action(etcdctlAction(execWatch))
}

async function watch(cmd: Command): Promise<void> {
  const flags: WatchFlags = cmd.optsWithGlobals()
  await using cluster = await EtcdctlCluster.open(flags)
  const [key] = cmd.args
  if (key === undefined) throw new CommandFailed(ETCDCTL_EXIT.error, 'Error:  key required')
  process.once('SIGINT', () => process.exit(0))
  if (flags.forever !== true) {
    await printNext(cluster, key, flags)
    return
  }
  const { afterIndex = 0, recursive = false } = flags
  await withWatchClient(cluster, async (client) => {
    for await (const item of client.watch(key, { recursive, from: afterIndex > 0 ? afterIndex + 1 : 0 })) {
      if (item.kind === 'resync') {
        printNotice(`resync: changes up to index ${item.index} may be lost, read the keys again`)
        if (flags.output === 'json') print(JSON.stringify({ action: 'resync', index: item.index }))
      } else if (item.event.node.dir !== true) printChange(item.event, item.index, flags)
      if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain')
    }
  })
}

/** Waits for one change of a key and prints it. Changes to directories are skipped. */
async function printNext(cluster: EtcdctlCluster, key: string, flags: WatchFlags): Promise<void> {
  const { afterIndex = 0, recursive = false } = flags
  let waitIndex = afterIndex > 0 ? afterIndex + 1 : 0
  try {
    for (;;) {
      const target = keyUrl(key, { wait: true, waitIndex, recursive })
      const response = await cluster.send({ method: 'GET', target, isLongPoll: true })
      const { status, index, text } = response
      if (status !== 200) throw new RequestFailed(formatKeyError(response))
      if (text.trim() === '') {
        // A member that shuts down ends the response without an event. Resume from its index, so that no later change is missed.
        waitIndex = Math.max(waitIndex, index + 1)
        continue
      }
      const event = parseEvent(text)
      waitIndex = (event.node.modifiedIndex ?? 0) + 1
      if (event.node.dir === true) continue
      printChange(event, index, flags)
      return
    }
  } catch (error) {
    throw keyCommandError(ETCDCTL_EXIT.refused, error)
  }
}

function printChange(event: EventJson, index: number, { recursive, output }: WatchFlags): void {
  if (recursive === true) printNames([`[${event.action}] ${event.node.key ?? ''}`])
  printEvent(event, index, output)
}

async function execWatch(cmd: Command): Promise<void> {
  const flags: ExecFlags = cmd.optsWithGlobals()
  await using cluster = await EtcdctlCluster.open(flags)
  const { key, argv } = keyAndCommand(cmd.args)
  process.once('SIGINT', () => process.exit(0))
  const execPool = new ExecPool(argv, flags.parallel)
  await withWatchClient(cluster, async (client) => {
    for await (const { action, node } of watchWithResync(client, key, flags)) {
      const { key: changedKey = '', value = '', modifiedIndex = 0 } = node
      if (node.dir === true) process.stderr.write(`Ignored dir ${printable(changedKey)} change\n`)
      else {
        await execPool.start(changedKey, {
          ETCD_WATCH_ACTION: action,
          ETCD_WATCH_MODIFIED_INDEX: `${modifiedIndex}`,
          ETCD_WATCH_KEY: changedKey,
          ETCD_WATCH_VALUE: flags.value ? value : undefined,
        })
      }
    }
  })
}

/** Accepts `KEY -- COMMAND…`, or etcdctl's form without the dashes: `COMMAND… KEY`. */
function keyAndCommand(args: readonly string[]): { readonly key: string; readonly argv: readonly string[] } {
  const [first, second] = args
  if (first === undefined || second === undefined || (second === '--' && args.length === 2)) {
    throw new CommandFailed(ETCDCTL_EXIT.error, 'Error:  key and command to exec required')
  }
  if (second === '--') return { key: first, argv: args.slice(2) }
  if (args.indexOf('--') > 1)
    throw new CommandFailed(ETCDCTL_EXIT.error, 'Error:  too many arguments: exec-watch takes one key')
  return { key: args.at(-1) as string, argv: args.slice(0, -1) }
}

/** Runs `loop` with a client that fails over between members. */
async function withWatchClient(cluster: EtcdctlCluster, loop: (client: MusterClient) => Promise<void>): Promise<void> {
  await using client = new MusterClient({ ...cluster.options, hooks: outageHooks(cluster) })
  // Fetch the member list now. The client would do so only after a second, and will retry then if this fails.
  if (cluster.hasAdvertisedUrls) await client.sync().catch(() => {})
  try {
    await loop(client)
  } catch (error) {
    // Use etcdctl's wording.
    if (error instanceof ApiError && error.status === 401)
      throw keyCommandError(ETCDCTL_EXIT.refused, new RequestFailed(UNAUTHORIZED_MESSAGE))
    throw keyCommandError(ETCDCTL_EXIT.refused, error)
  }
}

/** Client hooks that print one message when no server responds, and one when a server responds again. */
function outageHooks(cluster: EtcdctlCluster): ClientHooks {
  let isInOutage = false
  return {
    request: ({ method, target, endpoint, status }) => {
      cluster.debugLog(`cURL Command: ${commandLine(['curl', '-X', method, endpoint + target])}`)
      if (!isInOutage || status === 0 || status >= 500) return
      isInOutage = false
      printNotice(`going on with ${endpoint}`)
    },
    retry: ({ error }) => {
      if (isInOutage) return
      isInOutage = true
      printNotice(`${error.message}; trying again`)
    },
  }
}
