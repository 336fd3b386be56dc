/**
 * `muster history` shows who changed which keys and when. `muster revert` undoes a change.
 *
 * This file has their flags and output. The member looks up the changes and performs the revert. Shape keys, which store a document's
 * lists, order and types, are not counted as changes.
 */
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import type { KeyDifference } from '../../../src/agents/apply/plan.ts'
import { checkRevertPath } from '../../../src/agents/apply/revert-path.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import type { Keys } from '../../../src/client/keys/keys.ts'
import { isRemoval, newestChange } from '../../../src/client/keys/newest-change.ts'
import type { ChangeJson } from '../../../src/client/keys/node.ts'
import { eventIndexOf } from '../../../src/client/watch/watch.ts'
import { printable } from '../../../src/platform/printable.ts'
import { keyPath, wholeNumber } from '../cli/connection.ts'
import { EXIT, printNotice } from '../cli/exit.ts'
import { collectPaths } from '../programs/program-flags.ts'
import { differenceLines } from './difference-text.ts'
import { previewRevert, type RevertFlags } from './revert-preview.ts'
import { revertTo } from './revert-to.ts'
import { addWaitOptions, RolloutWait } from './rollout-wait.ts'
import { formatTime, isInteractive, printLines, withClient } from './shared.ts'
import { addValuesOptions } from './values-option.ts'

const PAGE_EVENTS_MAX = 1000

interface HistoryFlags {
  readonly limit: number
  readonly before?: number
  readonly values: boolean
  readonly json?: boolean
}

const HISTORY_HELP = `
Newest first. Each change or transaction begins with its index, its time, its author and its note.

Examples:
  muster history /app
  muster history /app/db/host --limit 3`

const REVERT_HELP = `
The old values are written as a new transaction, which can be reverted too. A transaction is always reverted completely.
With a PATH it takes the newest change of configuration at or below that path, shows it, and asks on a terminal. Keys
with a TTL, such as locks and registrations, are not configuration. A pipe or a log gets only the names of keys, unless you
give --values.

With --to it takes back all changes of configuration below the paths after that index, in one transaction. Keys outside the
paths stay as they are, even if the same transaction wrote them. muster rollout status shows this command for a stopped rollout.

Exit status: 0 done; 1 failed; 2 usage error; 4 the keys have changed since, and nothing was written;
5 with --wait, its rollout failed, or did not end in time.

Examples:
  muster revert 42
  muster revert /app --yes --wait
  muster revert /app --dry-run
  muster revert /app /shared --to 42`

export function addHistoryCommands(program: Command): void {
  const history = program
    .command('history')
    .description('show who changed a key or a directory, when, and how')
    .argument('[KEY]', 'a key or a directory', keyPath, '/')
    .option('--limit <N>', 'how many changes or transactions to show', wholeNumber(1, 1_000_000), 20)
    .option('--before <INDEX>', 'show only changes before this index', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .option('--no-values', 'show only the names of keys')
    .option('--json', 'print one line of JSON for each event')
    .addHelpText('after', HISTORY_HELP)
    .action((key: string, flags: HistoryFlags) => withClient(history, (client) => showHistory(client, key, flags)))
  const revert = program
    .command('revert')
    .description('undo a change, a transaction, or all changes after an index')
    .argument('<INDEX|PATH>', 'an index that muster history shows, or a path', indexOrPath)
    .argument('[PATH...]', 'with --to, further paths', collectPaths)
    .option(
      '--to <INDEX>',
      'take back all changes below the paths after this index',
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
    )
    .option('--except <PATH>', 'with --to, leave the keys below this path alone; may be repeated', collectPaths)
    .option('--dry-run', 'only show what it would change')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--note <TEXT>', 'note for the history')
    .addHelpText('after', REVERT_HELP)
    .action((target: number | string, more: readonly string[], flags: RevertFlags) => {
      const { to: after, except } = flags
      if (after === undefined && (more.length > 0 || except !== undefined))
        return revert.error('error: several paths and --except need --to INDEX')
      if (after === undefined) return withClient(revert, (client) => revertChange(client, target, flags))
      if (typeof target === 'number') return revert.error('error: --to needs a path, as in: muster revert /app --to 42')
      return withClient(revert, (client) => revertTo(client, { paths: [target, ...more], except, after }, flags))
    })
  addValuesOptions(revert)
  addWaitOptions(revert)
}

function indexOrPath(text: string): number | string {
  if (text.startsWith('/')) return keyPath(text)
  if (/^[1-9]\d{0,15}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('Expected an index such as 42, or a path such as /app.')
}

async function showHistory(client: Keys, key: string, flags: HistoryFlags): Promise<number> {
  let count = 0
  for await (const change of changesOf(client, key, flags.before)) {
    if (count === flags.limit) {
      printNotice(`there are older ones: --before ${eventIndexOf(change.at(-1) as ChangeJson) + 1}`)
      break
    }
    if (flags.json === true)
      printLines(change.toReversed().map((event) => JSON.stringify(event, flags.values ? undefined : withoutValue)))
    else
      printLines([
        ...(count > 0 ? [''] : []),
        formatHeader(change[0] as ChangeJson),
        ...formatEvents(change, flags.values).map((line) => `  ${line}`),
      ])
    count += 1
  }
  if (count === 0) printNotice(`the history has no change of ${key}`)
  return EXIT.done
}

function withoutValue(name: string, field: unknown): unknown {
  return name === 'value' ? undefined : field
}

/** Yields the events of one change or transaction at a time, newest change first. The events within a change are in their original order. */
async function* changesOf(
  client: Keys,
  key: string,
  from: number | undefined,
): AsyncGenerator<readonly ChangeJson[], void, void> {
  let change: ChangeJson[] = []
  for (let before = from, more = true; more;) {
    const page = await client.history(key, { before, limit: PAGE_EVENTS_MAX, quorum: true })
    for (const event of page.events) {
      before = eventIndexOf(event)
      if (change[0] !== undefined && before < (change[0].transaction?.firstIndex ?? Number.POSITIVE_INFINITY)) {
        yield change.reverse()
        change = []
      }
      change.push(event)
    }
    more = page.more
  }
  if (change.length > 0) yield change.reverse()
}

function formatHeader(event: ChangeJson): string {
  const { time, author, transaction, action } = event
  const { firstIndex = eventIndexOf(event), lastIndex = firstIndex, note } = transaction ?? {}
  const parts = [
    firstIndex === lastIndex ? `${firstIndex}` : `${firstIndex}-${lastIndex}`,
    time === undefined ? 'time unknown' : formatTime(time),
    author ?? (action === 'expire' ? 'expired' : 'author unknown'),
    note === undefined ? undefined : `"${note}"`,
  ]
  return printable(parts.filter((part) => part !== undefined).join('  '))
}

function formatEvents(events: readonly ChangeJson[], showsValues: boolean): readonly string[] {
  const differences = events.flatMap((event): KeyDifference[] => {
    const { node, prevNode, removed = [] } = event
    const kind = isRemoval(event) ? 'removed' : prevNode === undefined ? 'added' : 'changed'
    const remark = node.ttl === undefined ? undefined : `TTL ${node.ttl} s`
    const removedChildren = removed.map(
      ({ key, value }): KeyDifference => ({ key, kind, before: value, after: undefined }),
    )
    return [{ key: node.key ?? '/', kind, before: prevNode?.value, after: node.value, remark }, ...removedChildren]
  })
  return differenceLines(differences, showsValues)
}

async function revertChange(client: ClusterClient, target: number | string, flags: RevertFlags): Promise<number> {
  const index = typeof target === 'number' ? target : await printNewestChange(client, target)
  const shouldConfirm = typeof target === 'string' && flags.yes !== true && isInteractive()
  if (flags.dryRun === true || shouldConfirm) {
    const exitStatus = await previewRevert(await client.planRevert(index), flags, shouldConfirm)
    if (exitStatus !== undefined) return exitStatus
  }
  const result = await client.revert(index, { note: flags.note })
  if (!shouldConfirm) printLines(formatEvents(result.events, flags.values))
  printLines([`Took back the change at index ${index}. To have it again: muster revert ${result.index}`])
  return new RolloutWait(client, flags).waitAfterRevert(result)
}

async function printNewestChange(client: Keys, path: string): Promise<number> {
  const event = await newestChange(client, path)
  if (event === undefined)
    throw new RangeError(`the history has no change of ${path} that is configuration; for any other, give its index`)
  process.stderr.write(`The newest change is ${formatHeader(event)}\n`)
  await checkRevertPath(client, path, event, printNotice)
  return eventIndexOf(event)
}
