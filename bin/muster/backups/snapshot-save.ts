/**
 * `muster snapshot save`: once, or on a schedule for as long as it runs.
 *
 * Owns: its flags, when the next one is due, how many are kept, telling the cluster that there is one, what is printed meanwhile. Leaves to
 * others: the file (`src/disk/backup/save.ts`), pipes (`src/disk/backup/pipe.ts`).
 */
import { existsSync, statSync } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import process from 'node:process'
import { type Command, InvalidArgumentError } from 'commander'
import { MusterClient } from '../../../src/client/client.ts'
import { ApiError } from '../../../src/client/errors.ts'
import { type SnapshotContents, summarize } from '../../../src/disk/backup/contents.ts'
import { keepEarlierClusters, newestMs, prune, snapshotName } from '../../../src/disk/backup/folder.ts'
import { type FormerCopy, formerCopyText } from '../../../src/disk/backup/former-copy.ts'
import { LAST_SNAPSHOT_KEY, type LastSnapshotRecord } from '../../../src/disk/backup/last-snapshot.ts'
import { openStreamOutput, pipeSnapshot, type StreamOutput } from '../../../src/disk/backup/pipe.ts'
import { saveTo } from '../../../src/disk/backup/save.ts'
import { isStandardOutput, isStream } from '../../../src/disk/backup/streams.ts'
import { pause } from '../../../src/platform/backoff.ts'
import { printable } from '../../../src/platform/printable.ts'
import { TIMER_MS_MAX } from '../../../src/platform/sleeper.ts'
import { type ConnectionFlags, connectionOf, wholeNumber } from '../cli/connection.ts'
import { EXIT, failureText, say } from '../cli/exit.ts'
import { timeMs } from '../cli/go-values.ts'
import { printLine } from '../cli/output.ts'
import { group } from '../cli/progress.ts'
import { bytesText } from './snapshot-text.ts'

/** After a failure the next attempt comes so soon, or when the next snapshot is due if that is sooner. Milliseconds. */
const RETRY_MS = 60_000
/** How long the cluster may take to note that there is a snapshot: nobody waits for it. Milliseconds. */
const TELL_MS_MAX = 30_000
/** How often progress is shown on a terminal, and elsewhere. Milliseconds. */
const TERMINAL_MS = 200
const LINES_MS = 5_000

/** What members answer when they cannot make certain that they have everything. */
const RAFT_INTERNAL = 300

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

/** Adds the command. */
export function addSave(snapshot: Command): void {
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
  const ms = timeMs(text)
  if (ms >= 1000 && ms <= TIMER_MS_MAX) return ms
  throw new InvalidArgumentError('expected 1s to 596h')
}

async function run(place: string, flags: SaveFlags): Promise<number> {
  const over = new AbortController()
  const stop = (): void => over.abort(new Error('interrupted'))
  let client: MusterClient | undefined
  try {
    if (isStream(place)) {
      const wrong = wrongForStream(place, flags)
      if (wrong !== undefined) {
        say(wrong)
        return EXIT.usageError
      }
      // Signals end it at once: there is nothing to clean up, and a write to a pipe that nobody reads cannot be called back.
      client = await connect(flags)
      await saveToStream(client, place, flags, over.signal)
      return EXIT.done
    }
    process.on('SIGINT', stop).on('SIGTERM', stop)
    client = await connect(flags)
    const isFolder =
      flags.every !== undefined || flags.keep !== undefined || isThereFolder(place) || place.endsWith('/')
    if (isFolder) await mkdir(place, { recursive: true, mode: 0o700 })
    if (flags.every !== undefined) {
      await repeat(client, place, flags.every, flags, over.signal)
      return EXIT.done
    }
    await saveOnce(client, isFolder ? join(place, snapshotName(Date.now())) : place, flags, over.signal)
    if (isFolder) await tidy(place, flags)
    return EXIT.done
  } catch (error) {
    if (!(error instanceof Error)) throw error
    say(over.signal.aborted ? 'interrupted: no file was written' : sentenceOf(error))
    return over.signal.aborted ? EXIT.interrupted : EXIT.failed
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop)
    await client?.close()
  }
}

function wrongForStream(place: string, { every, keep }: SaveFlags): string | undefined {
  if (every !== undefined || keep !== undefined) return `--every and --keep need a folder, and ${place} is not one`
  if (!isStandardOutput(place) || process.stdout.isTTY !== true) return undefined
  return 'a snapshot is binary, and standard output is a terminal: pipe it into a program, or name a file'
}

function isThereFolder(place: string): boolean {
  return existsSync(place) && statSync(place).isDirectory()
}

/** Until the signal. A container that is started again and again does not push old snapshots out by new ones. */
async function repeat(
  client: MusterClient,
  folder: string,
  everyMs: number,
  flags: SaveFlags,
  signal: AbortSignal,
): Promise<void> {
  let pauseMs = Math.min(everyMs, Math.max(0, (await newestMs(folder)) + everyMs - Date.now()))
  while (await rested(pauseMs, signal)) {
    const beganMs = Date.now()
    try {
      await saveOnce(client, join(folder, snapshotName(beganMs)), flags, signal)
      await tidy(folder, flags)
      pauseMs = Math.max(0, everyMs - (Date.now() - beganMs))
    } catch (error) {
      if (signal.aborted) return
      if (!(error instanceof Error)) throw error
      pauseMs = Math.min(RETRY_MS, everyMs)
      say(`no snapshot was saved, the next attempt is in ${Math.ceil(pauseMs / 1000)} s: ${sentenceOf(error)}`)
    }
  }
}

/** False when the signal came. */
async function rested(ms: number, signal: AbortSignal): Promise<boolean> {
  await pause(ms, signal)
  return !signal.aborted
}

async function tidy(folder: string, { keep, json }: SaveFlags): Promise<void> {
  if (keep === undefined) return
  for (const former of await keepEarlierClusters(folder)) reportFormer(former)
  const gone = await prune(folder, keep, Date.now())
  if (gone.length > 0 && json !== true) say(`removed ${gone.join(', ')}`)
}

function reportFormer(former: FormerCopy): void {
  say(formerCopyText(former))
}

async function saveToStream(client: MusterClient, place: string, flags: SaveFlags, signal: AbortSignal): Promise<void> {
  // Before the member is asked: it would not wait long for a pipe to find its reader.
  const outlet = await openStreamOutput(place)
  try {
    await saveOnce(client, place, flags, signal, outlet)
  } finally {
    await outlet.close()
  }
}

/** @param outlet where the bytes go, if `file` is not to be made. */
async function saveOnce(
  client: MusterClient,
  file: string,
  flags: SaveFlags,
  signal: AbortSignal,
  outlet?: StreamOutput,
): Promise<void> {
  const { clusterId, bytes } = await client.openBackup({ signal, isLocal: flags.local === true })
  const progress = new Progress(flags.json === true)
  let contents: SnapshotContents
  try {
    const onBytes = (more: number): void => progress.add(more)
    contents = await (outlet === undefined
      ? saveTo({ file, bytes, signal, onBytes, onFormer: reportFormer })
      : pipeSnapshot({ output: outlet, bytes, onBytes }))
  } finally {
    progress.end()
  }
  const { head } = contents
  const summary = summarize(contents.store)
  const result =
    flags.json === true
      ? JSON.stringify({ file, ...head, ...summary, bytes: contents.bytes })
      : `${file}: ${group(summary.keys)} keys at index ${head.index}, ${bytesText(contents.bytes)}, digest ${summary.digest}`
  if (isStandardOutput(file)) process.stderr.write(`${printable(result)}\n`)
  else printLine(result)
  if (flags.local === true) return
  const note: LastSnapshotRecord = { clusterId, takenAt: head.takenAt, index: head.index }
  await client
    .set(LAST_SNAPSHOT_KEY, JSON.stringify(note), { signal, timeoutMs: TELL_MS_MAX })
    .catch((error: unknown) => {
      if (!(error instanceof Error)) throw error
      say(`the snapshot is complete, but it could not be recorded in the cluster's metrics: ${failureText(error)}`)
    })
}

export function sentenceOf(error: Error): string {
  if (error instanceof ApiError && error.status === 404) {
    return 'this server gives no snapshots: it is an etcd. muster export writes its keys'
  }
  if (error instanceof ApiError && error.status === 401)
    return `${error.message}. To get a login for backups: muster token add backup --role muster:backup --out backup.json`
  if (error instanceof ApiError && error.code === RAFT_INTERNAL) {
    return `no leader answers (${error.message}); with --local a member gives what it has, which may lack the latest changes`
  }
  return failureText(error)
}

/** How far it is: a line that rewrites itself on a terminal, one now and then elsewhere. */
class Progress {
  readonly #isTerminal = process.stderr.isTTY === true
  readonly #timer: NodeJS.Timeout | undefined
  #bytes = 0
  #isChecking = false

  constructor(isQuiet: boolean) {
    if (!isQuiet) this.#timer = setInterval(() => this.#show(), this.#isTerminal ? TERMINAL_MS : LINES_MS)
  }

  add(bytes: number): void {
    this.#bytes += bytes
    this.#isChecking = bytes === 0
  }

  end(): void {
    clearInterval(this.#timer)
    if (this.#isTerminal) process.stderr.write('\r\x1b[K')
  }

  #show(): void {
    const text = `${this.#isChecking ? 'checking' : 'saving'} ${bytesText(this.#bytes)}`
    process.stderr.write(this.#isTerminal ? `\r\x1b[K${text}` : `${text}\n`)
  }
}

/** `--local` means the member that was named, and no other. */
export async function connect(flags: ConnectionFlags & { readonly local?: boolean }): Promise<MusterClient> {
  return new MusterClient(await connectionOf(flags.local === true ? { ...flags, sync: false } : flags))
}
