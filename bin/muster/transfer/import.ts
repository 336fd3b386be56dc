/**
 * `muster import`: copies keys into a cluster from a running cluster or from a file.
 *
 * This file has the flags, signals, exit status and result text. The import itself is in `src/agents/transfer/`.
 */

import { createReadStream, createWriteStream } from 'node:fs'
import { mkdtemp, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import process from 'node:process'
import type { Writable } from 'node:stream'
import { finished, pipeline } from 'node:stream/promises'
import { type Command, Option } from 'commander'
import { CutOver } from '../../../src/agents/transfer/cut-over.ts'
import { exportTree } from '../../../src/agents/transfer/export.ts'
import { assertNoExposure, type GuestReadPatterns } from '../../../src/agents/transfer/exposure.ts'
import type { ExportHeader } from '../../../src/agents/transfer/file-format.ts'
import { type ClusterImportResult, LiveImport } from '../../../src/agents/transfer/import.ts'
import { importFile } from '../../../src/agents/transfer/import-file.ts'
import { listsHidden } from '../../../src/agents/transfer/live-tree.ts'
import { newCounts, type TransferCounts } from '../../../src/agents/transfer/progress.ts'
import { readBarrier } from '../../../src/agents/transfer/quorum-reader.ts'
import { Retrier } from '../../../src/agents/transfer/retry.ts'
import { PathMap } from '../../../src/agents/transfer/tree.ts'
import { MusterClient } from '../../../src/client/client.ts'
import {
  addSourceOptions,
  type ConnectionFlags,
  keyPath,
  resolveClientOptions,
  resolveSourceClientOptions,
  type SourceClusterFlags,
  wholeNumber,
  wholeSeconds,
} from '../cli/connection.ts'
import { EXIT, EXIT_HELP, handleTransferSignals, reportTransferFailure } from '../cli/exit.ts'
import { setHintContext } from '../cli/hints.ts'
import { formatCount, ProgressDisplay } from '../cli/progress.ts'
import { fetchGuestAccess, fetchSourceGuestAccess } from './guest-access.ts'
import { isSnapshotFile, openSnapshotTree } from './snapshot-tree.ts'

/** How many differing or refused keys are listed. */
const NAMES_SHOWN = 10
/** Keys may be 4,096 bytes long, so names longer than this are truncated in the middle. `--json` shows them in full. */
const NAME_CHARS_SHOWN = 160

interface ImportFlags extends ConnectionFlags, SourceClusterFlags {
  readonly from?: string
  readonly fromDataDir?: string
  readonly walDir?: string
  readonly to?: string
  readonly prefix?: string
  readonly toPrefix?: string
  readonly hidden?: readonly string[]
  readonly once?: boolean
  readonly cutOver?: boolean
  readonly delete?: boolean
  readonly local?: boolean
  readonly allowPublic?: boolean
  readonly concurrency: number
  readonly retryTimeout: number
  readonly patience?: number
  readonly quietFor: number
  readonly json?: boolean
}

const HELP = `
Without --once or --cut-over it follows the source until Ctrl-C or SIGTERM. Then it catches up, verifies and exits.
SIGUSR1, or Enter on a terminal, acts like --cut-over. During the first copy, Ctrl-C stops it at once. You can run it
again at any time: it writes only what differs.

Keys that only the target has are kept, unless this run wrote them and the source then removed them. With --delete the
target becomes a mirror of the source. It is an error if nothing exists at --prefix, or if --delete would empty the target.

Both clusters are read with a quorum, so it fails while no majority answers.

A muster target raises its index to that of the source, so that keys created by POST stay in order. If it gets all
keys of another cluster, it also clears its event history: watches with an older index get error 401.

Hidden keys have names that begin with "_". From muster, all are copied. etcd does not list them, so only these are
found: keys below /_etcd and /_coreos.com, paths given with --hidden, and keys whose changes are still in etcd's history.

Users, roles and the authentication setting are NOT copied. muster snapshot restore restores them from a backup. So it
refuses to copy keys that the source protects into a cluster where anybody may read them, unless you give --allow-public.

Examples:
  muster import --from http://old:2379 --once
  muster import --from http://old1:2379,http://old2:2379 --to http://new:2379 --cut-over
  muster import --from http://old:4001 --prefix /services --to-prefix /old/services --once
  muster import --from http://old:2379 --hidden /_secrets --hidden /app/_state --cut-over
  muster import keys.jsonl
  muster import backup.snap --prefix /services
  muster import --from-data-dir /var/lib/etcd --to http://new:2379
  ssh old muster export | muster import -
${EXIT_HELP}`

export function addImport(program: Command): void {
  const command = program
    .command('import')
    .description('copy keys from a running etcd or muster, or from a file')
    .argument('[FILE]', 'a file from muster export or muster snapshot save; - reads standard input')
    .option('--from <URLS>', 'client URLs of the source cluster, separated by commas')
    .option('--from-data-dir <DIR>', 'read the data directory of a stopped etcd')
    .option('--wal-dir <DIR>', 'with --from-data-dir: the --wal-dir of that etcd, if it had one')
    .option('--to <URLS>', 'client URLs of the target cluster; the same as --endpoints')
    .option('--prefix <PATH>', 'copy only this directory or key', keyPath)
    .option('--to-prefix <PATH>', 'path in the target (default: the same as --prefix)', keyPath)
    .option('--hidden <PATH>', 'also copy this hidden path, such as /_state; may be repeated', collectKeyPaths)
    .option('--once', 'copy, catch up with changes made meanwhile, verify and exit')
    .option('--cut-over', 'follow the source until it is idle, then verify and exit')
    .option('--delete', 'remove keys from the target that the source does not have')
    .option('--local', 'copy what the member at --from has, without a quorum; for when the majority is lost')
    .option('--allow-public', 'copy protected keys even if anybody may read them at the target')
    .option('--concurrency <N>', 'parallel writes of single keys', wholeNumber(1, 1024), 32)
    .option('--retry-timeout <SECONDS>', 'how long to retry when a server does not answer', wholeSeconds(0, 86_400), 30)
    .addOption(
      new Option('--patience <SECONDS>', 'the same as --retry-timeout').argParser(wholeSeconds(0, 86_400)).hideHelp(),
    )
    .option('--quiet-for <SECONDS>', 'how long the source must be idle for --cut-over', wholeSeconds(0, 86_400), 2)
    .option('--json', 'print progress and result as JSON lines')
  addSourceOptions(command)
    .addHelpText('after', HELP)
    .action(async (file: string | undefined) => {
      const flags: ImportFlags = command.optsWithGlobals()
      if ([file, flags.from, flags.fromDataDir].filter((source) => source !== undefined).length !== 1) {
        command.error('error: give either --from URLS, --from-data-dir DIR or a FILE')
      }
      if (flags.once === true && flags.cutOver === true) command.error('error: give either --once or --cut-over')
      if (flags.local === true && flags.from === undefined) command.error('error: --local needs --from')
      process.exitCode = await run(file, flags)
    })
}

function collectKeyPaths(path: string, before: readonly string[] = []): readonly string[] {
  return [...before, keyPath(path)]
}

async function run(file: string | undefined, flags: ImportFlags): Promise<number> {
  const counts = newCounts()
  const display = new ProgressDisplay(counts, flags.json === true)
  const cutOver = new CutOver(flags.once === true ? 'now' : flags.cutOver === true ? 'quiet' : 'follow')
  const { signal, end } = handleTransferSignals(display, cutOver, flags.from !== undefined)
  const clients: MusterClient[] = []
  try {
    const { from, to } = flags
    setHintContext({ hasSourceCluster: from !== undefined })
    const targetOptions = await resolveClientOptions(to === undefined ? flags : { ...flags, endpoints: to })
    const target = new MusterClient(targetOptions)
    clients.push(target)
    const targetListsHidden = await listsHidden(target, { signal })
    const common = {
      target,
      targetListsHidden,
      mirror: flags.delete === true,
      concurrency: flags.concurrency,
      retryTimeoutMs: (flags.patience ?? flags.retryTimeout) * 1000,
      report: display,
      counts,
      signal,
    }
    const retrierFor = (side: 'source' | 'target'): Retrier =>
      new Retrier(side, common.retryTimeoutMs, signal, (error) =>
        display.note('waiting', `the ${side}: ${error.message}`),
      )
    const refuseIfKeysExposed = async (source: GuestReadPatterns, paths: PathMap): Promise<void> => {
      if (flags.allowPublic === true || source?.includes('*') === true) return
      const { guestRead } = await retrierFor('target').run(async () => {
        const { endpoint } = await readBarrier(target, signal)
        return fetchGuestAccess(target, targetOptions, { signal, endpoint })
      })
      assertNoExposure(source, guestRead, paths)
    }
    if (from === undefined) {
      const onChecked = (nodes: number, { guestRead }: ExportHeader, paths: PathMap): Promise<void> => {
        display.setTotal(nodes)
        return refuseIfKeysExposed(guestRead, paths)
      }
      const { prefix, toPrefix } = flags
      const importFrom = async (inputPath: string | undefined): Promise<number> =>
        withFile(await toExportFileSource(inputPath, flags, display, signal), async (path) =>
          reportResult(display, await importFile({ ...common, file: path, prefix, toPrefix, onChecked })),
        )
      return await (file === undefined ? importFrom(file) : withFile(await spoolIfPipe(file), importFrom))
    }
    const sourceOptions = await resolveSourceClientOptions(flags, from)
    const source = new MusterClient(sourceOptions)
    clients.push(source)
    const sourceListsHidden = await listsHidden(source, { signal })
    const { prefix = '/', local: isLocal = false } = flags
    const paths = new PathMap(prefix, flags.toPrefix ?? prefix)
    const { guestRead } = await retrierFor('source').run(async () => {
      const endpoint = isLocal ? undefined : (await readBarrier(source, signal)).endpoint
      return fetchSourceGuestAccess(source, sourceOptions, { signal, endpoint })
    })
    await refuseIfKeysExposed(guestRead, paths)
    const liveImport = new LiveImport({
      ...common,
      source,
      skipsSourceQuorum: isLocal,
      paths,
      sourceListsHidden,
      hiddenPaths: flags.hidden ?? [],
      quietMs: flags.quietFor * 1000,
      cutOver,
    })
    return reportResult(display, await liveImport.run())
  } catch (error) {
    return reportTransferFailure(display, error, signal, describePartialImport(counts))
  } finally {
    end()
    display.end()
    await Promise.all(clients.map((client) => client.close()))
  }
}

/** Describes what a failed import has changed, and how to continue. */
export function describePartialImport({ written, removed, events, advanced }: TransferCounts): string {
  const retryAdvice = 'Run the same command again to go on.'
  if (written + removed + events > 0) return `What was copied stays. ${retryAdvice}`
  return advanced > 0
    ? `No key was written, but the target's index was taken further. ${retryAdvice}`
    : 'Nothing was written.'
}

/** A file path, or a function that writes the file's contents. */
type FileSource = string | ((out: Writable) => Promise<void>)

/** Copies a pipe to a temporary file, because a pipe can be read only once and the import reads its input several times. */
async function spoolIfPipe(file: string): Promise<FileSource> {
  if (file === '-' || file === '/dev/stdin') return (out) => pipeline(process.stdin, out)
  const found = await stat(file).catch(() => undefined)
  return found?.isFIFO() === true ? (out) => pipeline(createReadStream(file), out) : file
}

async function toExportFileSource(
  file: string | undefined,
  flags: ImportFlags,
  display: ProgressDisplay,
  signal: AbortSignal,
): Promise<FileSource> {
  if (file !== undefined && !(await isSnapshotFile(file))) return file
  return async (out) => {
    const { fromDataDir = '', prefix = '/', walDir } = flags
    const source =
      file === undefined
        ? await (await import('./etcd-data.ts')).openEtcdData(fromDataDir, prefix, display, walDir)
        : await openSnapshotTree(file, prefix)
    const report = { phase: () => {}, note: () => {} }
    await exportTree({ ...source, prefix, out, report, counts: newCounts(), signal })
    out.end()
    await finished(out)
  }
}

/**
 * Calls `use` with a file path. Streamed input is first saved to a temporary file, so that no key is written before the input is complete.
 */
async function withFile(source: FileSource, use: (path: string) => Promise<number>): Promise<number> {
  if (typeof source === 'string') return use(source)
  const folder = await mkdtemp(join(tmpdir(), 'muster-import-'))
  try {
    const path = join(folder, 'input')
    await source(createWriteStream(path, { mode: 0o600 }))
    return await use(path)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** Shortens a key or a reason to fit on a line. */
function truncateMiddle(text: string): string {
  const half = NAME_CHARS_SHOWN / 2
  return text.length <= NAME_CHARS_SHOWN ? text : `${text.slice(0, half)}…${text.slice(-half)}`
}

/**
 * Prints the result and returns the exit status. `settled` counts nodes that differed during verification but were equal when compared
 * again, and `extras` counts nodes that only the target has.
 */
function reportResult(
  display: ProgressDisplay,
  { verification, index, refused, refusedCount }: ClusterImportResult,
): number {
  const { equal, sourceNodes, targetNodes, sourceDigest, targetDigest, differences, differenceCount, extras } =
    verification
  const lines: string[] = []
  if (refusedCount > 0) {
    lines.push(`refused by the target: ${formatCount(refusedCount)}`)
    for (const { path, reason } of refused.slice(0, NAMES_SHOWN))
      lines.push(`  ${truncateMiddle(path)}: ${truncateMiddle(reason)}`)
  }
  if (!equal) {
    lines.push(`the trees differ in ${formatCount(differenceCount)} nodes`)
    for (const { path, kind } of differences.slice(0, NAMES_SHOWN)) lines.push(`  ${kind}: ${truncateMiddle(path)}`)
    if (differenceCount > NAMES_SHOWN) lines.push(`  and ${formatCount(differenceCount - NAMES_SHOWN)} more`)
  }
  if (verification.settled > 0)
    lines.push(`${formatCount(verification.settled)} nodes were changing; compared by themselves they are equal`)
  if (extras > 0) {
    lines.push(`${formatCount(extras)} nodes are only at the target and were left as they are (--delete removes them)`)
    lines.push(`  for example ${verification.extraPaths.map(truncateMiddle).join(', ')}`)
  }
  lines.push(`source: ${formatCount(sourceNodes)} nodes, digest ${sourceDigest}`)
  lines.push(`target: ${formatCount(targetNodes)} nodes, digest ${targetDigest}`)
  if (index.target < index.inOrder) {
    lines.push(
      `keys that POST named go up to ${formatCount(index.inOrder)}; the target is at index ${formatCount(index.target)}:`,
    )
    lines.push('  its next ones sort before them, and fail when they reach them. See docs/copying.md')
  } else if (index.target < index.source) {
    lines.push(`the target is at index ${formatCount(index.target)}, the source at ${formatCount(index.source)}:`)
    lines.push('  watchers that come along and wait for an index of the source would wait long. See docs/copying.md')
  }
  if (equal) lines.push('equal')
  display.printResult(
    {
      equal,
      sourceNodes,
      targetNodes,
      sourceDigest,
      targetDigest,
      extras,
      settled: verification.settled,
      differenceCount,
      differences,
      refusedCount,
      refused,
      index,
    },
    lines,
  )
  return refusedCount > 0 ? EXIT.refused : equal ? EXIT.done : EXIT.differs
}
