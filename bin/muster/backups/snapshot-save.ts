/**
 * `muster snapshot save`: saves one snapshot, or keeps running and saves snapshots on a schedule.
 *
 * This file has the flags, the scheduler, retention and progress output, and records each snapshot in the cluster.
 * `src/disk/backup/save.ts` writes files, and `src/disk/backup/pipe.ts` writes to pipes.
 *
 * A "former copy" is the last snapshot from before the cluster was recreated or its index went back. It is renamed to `*.former.snap`, and
 * is never replaced or pruned.
 */
import { existsSync, statSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import { MusterClient } from '../../../src/client/client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { type SnapshotContents, summarize } from '../../../src/disk/backup/contents.ts'
import {
  newestSnapshotMs,
  preserveEarlierClusterSnapshots,
  prune,
  snapshotName,
} from '../../../src/disk/backup/folder.ts'
import { type FormerCopy, formerCopyText } from '../../../src/disk/backup/former-copy.ts'
import { LAST_SNAPSHOT_KEY, type LastSnapshotRecord } from '../../../src/disk/backup/last-snapshot.ts'
import { openStreamOutput, pipeSnapshot, type StreamOutput } from '../../../src/disk/backup/pipe.ts'
import { saveSnapshotFile } from '../../../src/disk/backup/save.ts'
import { isStandardOutput, isStream } from '../../../src/disk/backup/streams.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { printable } from '../../../src/platform/printable.ts'
import { TIMER_MS_MAX } from '../../../src/platform/sleeper.ts'
import { type ConnectionFlags, resolveClientOptions, wholeNumber } from '../cli/connection.ts'
import { EXIT, formatError, printNotice } from '../cli/exit.ts'
import { parseTimeMs } from '../cli/go-values.ts'
import { printLine } from '../cli/output.ts'
import { formatCount } from '../cli/progress.ts'
import { formatBytes } from './snapshot-text.ts'

/** Delay before a failed snapshot is retried, unless the next snapshot is due sooner. */
const RETRY_MS = 60_000
/** Timeout for recording a finished snapshot in the cluster. It can be long, because the snapshot is already saved. */
const RECORD_TIMEOUT_MS = 30_000
/** How often progress is shown on a terminal, and when standard error is not a terminal. */
const TERMINAL_INTERVAL_MS = 200
const LOG_INTERVAL_MS = 5_000

/** The error code that a member returns when it cannot confirm that its data is current. */
const RAFT_INTERNAL_ERROR_CODE = 300

interface SaveFlags extends ConnectionFlags {
  readonly every?: number
  readonly keep?: number
  readonly local?: boolean
  readonly json?: boolean
}

const HELP = `
Any member can send a snapshot, and keeps serving meanwhile. With authentication, use the role muster:backup. The file gets its
name only when it is complete and verified. In a directory it is named after the time: muster-2026-11-21T17-25-00Z.snap.

With - the snapshot goes to standard output, and the result to standard error. Named pipes and devices are written directly. Their reader
gets the last bytes only after the snapshot was checked.

The last snapshot of a former cluster is never replaced, nor removed by --keep: if the cluster was recreated or its index went
back, that file is renamed to *.former.snap.

With --every it runs until it is stopped, and retries a minute after a failure. After a restart it keeps to the earlier schedule.
Every member reports the time of the last snapshot in the metric muster_last_snapshot_timestamp_seconds.

Examples:
  muster snapshot save backup.snap
  muster snapshot save /backups --every 1h --keep 24
  muster snapshot save - | gpg --encrypt --recipient ops >backup.snap.gpg
  muster snapshot save --connection backup.json backup.snap`

export function addSaveCommand(snapshot: Command): void {
  const command = snapshot
    .command('save')
    .description('save the complete state of a cluster to a file')
    .argument('<FILE>', 'a file, a directory or a pipe; - for standard output')
    .option('--every <DURATION>', 'keep running, and save to the directory at this interval, such as 1h', everyMs)
    .option(
      '--keep <N>',
      'how many snapshots to keep in the directory; older ones are removed',
      wholeNumber(1, 100_000),
    )
    .option('--local', 'save what the member has, without asking the leader; for when the majority is lost')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', HELP)
    .action(async (file: string) => {
      const flags: SaveFlags = command.optsWithGlobals()
      process.exitCode = await run(file, flags)
    })
}

function everyMs(text: string): number {
  const ms = parseTimeMs(text)
  if (ms >= 1000 && ms <= TIMER_MS_MAX) return ms
  throw new InvalidArgumentError('expected 1s to 596h')
}

async function run(target: string, flags: SaveFlags): Promise<number> {
  const abortController = new AbortController()
  const stop = (): void => abortController.abort(new Error('interrupted'))
  let client: MusterClient | undefined
  try {
    if (isStream(target)) {
      const usageError = streamUsageError(target, flags)
      if (usageError !== undefined) {
        printNotice(usageError)
        return EXIT.usageError
      }
      // No signal handlers, so a signal kills the process at once. There is nothing to clean up, and a write that is blocked on a pipe
      // cannot be cancelled.
      client = await createSnapshotClient(flags)
      await saveToStream(client, target, flags, abortController.signal)
      return EXIT.done
    }
    process.on('SIGINT', stop).on('SIGTERM', stop)
    client = await createSnapshotClient(flags)
    const isFolder =
      flags.every !== undefined || flags.keep !== undefined || isExistingFolder(target) || target.endsWith('/')
    if (isFolder) await mkdir(target, { recursive: true, mode: 0o700 })
    if (flags.every !== undefined) {
      await saveOnSchedule(client, target, flags.every, flags, abortController.signal)
      return EXIT.done
    }
    await saveOnce(client, isFolder ? join(target, snapshotName(Date.now())) : target, flags, abortController.signal)
    if (isFolder) await pruneOldSnapshots(target, flags)
    return EXIT.done
  } catch (error) {
    if (!(error instanceof Error)) throw error
    printNotice(abortController.signal.aborted ? 'interrupted: no file was written' : snapshotErrorMessage(error))
    return abortController.signal.aborted ? EXIT.interrupted : EXIT.failed
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop)
    await client?.close()
  }
}

function streamUsageError(target: string, { every, keep }: SaveFlags): string | undefined {
  if (every !== undefined || keep !== undefined) return `--every and --keep need a folder, and ${target} is not one`
  if (!isStandardOutput(target) || process.stdout.isTTY !== true) return undefined
  return 'a snapshot is binary, and standard output is a terminal: pipe it into a program, or name a file'
}

function isExistingFolder(target: string): boolean {
  return existsSync(target) && statSync(target).isDirectory()
}

/**
 * Saves snapshots until `signal` aborts. The schedule continues from the newest file, so a container in a restart loop does not displace
 * old snapshots with a burst of new ones.
 */
async function saveOnSchedule(
  client: MusterClient,
  folder: string,
  everyMs: number,
  flags: SaveFlags,
  signal: AbortSignal,
): Promise<void> {
  let pauseMs = Math.min(everyMs, Math.max(0, (await newestSnapshotMs(folder)) + everyMs - Date.now()))
  while (await sleepUnlessAborted(pauseMs, signal)) {
    const startedMs = Date.now()
    try {
      await saveOnce(client, join(folder, snapshotName(startedMs)), flags, signal)
      await pruneOldSnapshots(folder, flags)
      pauseMs = Math.max(0, everyMs - (Date.now() - startedMs))
    } catch (error) {
      if (signal.aborted) return
      if (!(error instanceof Error)) throw error
      pauseMs = Math.min(RETRY_MS, everyMs)
      printNotice(
        `no snapshot was saved, the next attempt is in ${Math.ceil(pauseMs / 1000)} s: ${snapshotErrorMessage(error)}`,
      )
    }
  }
}

/** Returns false if `signal` was aborted. */
async function sleepUnlessAborted(ms: number, signal: AbortSignal): Promise<boolean> {
  await pause(ms, signal)
  return !signal.aborted
}

async function pruneOldSnapshots(folder: string, { keep, json }: SaveFlags): Promise<void> {
  if (keep === undefined) return
  for (const former of await preserveEarlierClusterSnapshots(folder)) reportFormerCopy(former)
  const removed = await prune(folder, keep, Date.now())
  if (removed.length > 0 && json !== true) printNotice(`removed ${removed.join(', ')}`)
}

function reportFormerCopy(former: FormerCopy): void {
  printNotice(formerCopyText(former))
}

async function saveToStream(
  client: MusterClient,
  target: string,
  flags: SaveFlags,
  signal: AbortSignal,
): Promise<void> {
  // Open the pipe before requesting the snapshot. Opening blocks until the pipe has a reader, and the member would time out.
  const streamOutput = await openStreamOutput(target)
  try {
    await saveOnce(client, target, flags, signal, streamOutput)
  } finally {
    await streamOutput.close()
  }
}

/** @param streamOutput If given, the snapshot is written to this stream and `file` is not created. */
async function saveOnce(
  client: MusterClient,
  file: string,
  flags: SaveFlags,
  signal: AbortSignal,
  streamOutput?: StreamOutput,
): Promise<void> {
  const { clusterId, bytes } = await client.openBackup({ signal, isLocal: flags.local === true })
  const progress = new SaveProgress(flags.json === true)
  let contents: SnapshotContents
  try {
    const onBytes = (byteCount: number): void => progress.add(byteCount)
    contents = await (streamOutput === undefined
      ? saveSnapshotFile({ file, bytes, signal, onBytes, onFormerCopyKept: reportFormerCopy })
      : pipeSnapshot({ output: streamOutput, bytes, onBytes }))
  } finally {
    progress.end()
  }
  const { header } = contents
  const summary = summarize(contents.store)
  const result =
    flags.json === true
      ? JSON.stringify({ file, ...header, ...summary, bytes: contents.bytes })
      : `${file}: ${formatCount(summary.keys)} keys at index ${header.index}, ${formatBytes(contents.bytes)}, digest ${summary.digest}`
  if (isStandardOutput(file)) process.stderr.write(`${printable(result)}\n`)
  else printLine(result)
  if (flags.local === true) return
  const lastSnapshot: LastSnapshotRecord = { clusterId, takenAt: header.takenAt, index: header.index }
  await client
    .set(LAST_SNAPSHOT_KEY, JSON.stringify(lastSnapshot), { signal, timeoutMs: RECORD_TIMEOUT_MS })
    .catch((error: unknown) => {
      if (!(error instanceof Error)) throw error
      printNotice(
        `the snapshot is complete, but it could not be recorded in the cluster's metrics: ${formatError(error)}`,
      )
    })
}

export function snapshotErrorMessage(error: Error): string {
  if (error instanceof ApiError && error.status === 404) {
    return 'this server gives no snapshots: it is an etcd. muster export writes its keys'
  }
  if (error instanceof ApiError && error.status === 401)
    return `${error.message}. To get a login for backups: muster token add backup --role muster:backup --out backup.json`
  if (error instanceof ApiError && error.code === RAFT_INTERNAL_ERROR_CODE) {
    return `no leader answers (${error.message}); with --local a member gives what it has, which may lack the latest changes`
  }
  return formatError(error)
}

/** Shows progress: one line that is updated in place on a terminal, otherwise a new line at intervals. */
class SaveProgress {
  readonly #isTerminal = process.stderr.isTTY === true
  readonly #timer: NodeJS.Timeout | undefined
  #bytes = 0
  #isVerifying = false

  constructor(isQuiet: boolean) {
    if (!isQuiet)
      this.#timer = setInterval(() => this.#render(), this.#isTerminal ? TERMINAL_INTERVAL_MS : LOG_INTERVAL_MS)
  }

  add(bytes: number): void {
    this.#bytes += bytes
    this.#isVerifying = bytes === 0
  }

  end(): void {
    clearInterval(this.#timer)
    if (this.#isTerminal) process.stderr.write('\r\x1b[K')
  }

  #render(): void {
    const text = `${this.#isVerifying ? 'checking' : 'saving'} ${formatBytes(this.#bytes)}`
    process.stderr.write(this.#isTerminal ? `\r\x1b[K${text}` : `${text}\n`)
  }
}

/** Creates the client. With `--local` it uses only the given endpoints and does not discover other members. */
export async function createSnapshotClient(
  flags: ConnectionFlags & { readonly local?: boolean },
): Promise<MusterClient> {
  return new MusterClient(await resolveClientOptions(flags.local === true ? { ...flags, sync: false } : flags))
}
