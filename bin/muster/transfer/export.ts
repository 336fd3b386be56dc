/**
 * `muster export`: writes the keys of a cluster as JSON lines.
 *
 * Owns: its flags, the file that is there only when it is complete, exit status. Leaves to others: the work (`src/agents/transfer/`).
 */

import { createWriteStream } from 'node:fs'
import process from 'node:process'
import { finished } from 'node:stream/promises'
import { type Command, Option } from 'commander'
import type { ExportFormat } from '../../../src/agents/config/write.ts'
import { exportTree } from '../../../src/agents/transfer/export.ts'
import { HiddenPlaces, WELL_KNOWN } from '../../../src/agents/transfer/hidden.ts'
import { searchHidden } from '../../../src/agents/transfer/hidden-search.ts'
import { LiveTree, listsHidden, requireThere } from '../../../src/agents/transfer/live-tree.ts'
import { newCounts } from '../../../src/agents/transfer/progress.ts'
import { Retry } from '../../../src/agents/transfer/retry.ts'
import { PathMap, type Tree } from '../../../src/agents/transfer/tree.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { isStandardOutput, isStream } from '../../../src/disk/backup/streams.ts'
import { Draft } from '../../../src/platform/replace-file.ts'
import { type ConnectionFlags, connectionOf, keyPath, wholeSeconds } from '../cli/connection.ts'
import { EXIT, fail, interruptible } from '../cli/exit.ts'
import { group, ProgressDisplay } from '../cli/progress.ts'
import { isAuthEnabled } from './auth-enabled.ts'

interface ExportFlags {
  readonly fromDataDir?: string
  readonly walDir?: string
  readonly fromSnapshot?: string
  readonly prefix: string
  readonly hidden?: readonly string[]
  readonly output?: string
  readonly format?: ExportFormat
  readonly retryTimeout: number
  readonly patience?: number
  readonly json?: boolean
}

const HELP = `
By default it writes one JSON line for each node (path, dir, value, ttl), between a header and a trailer. The trailer has a count
and a digest, so that a truncated file is noticed. An export from muster shows a single moment. From etcd, each hidden path is
read separately, a little later; muster import --help says which ones are found.

Users, roles, the authentication setting and indexes are NOT exported. For a complete backup use muster snapshot save.

Examples:
  muster export -o keys.jsonl
  muster export --prefix /app --format yaml -o app.yaml
  muster export --endpoints http://10.0.0.1:2379 --prefix /services | gzip >services.jsonl.gz
  muster export --from-data-dir /var/lib/etcd -o etcd.jsonl
  muster export --from-snapshot backup.snap --prefix /services

Exit status: 0 done; 1 failed (a server is unreachable, a file is damaged); 2 usage error; 130 interrupted.`

/** Adds the command. */
export function addExport(program: Command): void {
  const command = program
    .command('export')
    .description('write keys to a file: JSON lines, YAML, JSON or TOML')
    .option('--prefix <PATH>', 'only this directory or key', keyPath, '/')
    .option('--hidden <PATH>', 'also export this hidden path of an etcd; may be repeated', collect)
    .option('--from-data-dir <DIR>', 'read the data directory of a stopped etcd; needs no server')
    .option('--wal-dir <DIR>', 'with --from-data-dir: the --wal-dir of that etcd, if it had one')
    .option('--from-snapshot <FILE>', 'read a snapshot file, or standard input with -; needs no server')
    .option('-o, --output <FILE>', 'file to write (default: standard output)')
    .addOption(
      new Option('--format <FORMAT>', 'write a configuration file for muster apply, without keys that have a TTL')
        .choices(['yaml', 'json', 'toml', 'env', 'properties', 'dotenv', 'shell'])
        .conflicts(['fromDataDir', 'fromSnapshot', 'hidden', 'json']),
    )
    .option('--retry-timeout <SECONDS>', 'how long to retry when a server does not answer', wholeSeconds(0, 86_400), 30)
    .addOption(
      new Option('--patience <SECONDS>', 'the same as --retry-timeout').argParser(wholeSeconds(0, 86_400)).hideHelp(),
    )
    .option('--json', 'print progress and result as JSON lines; only with --output')
    .addHelpText('after', HELP)
    .action(async (flags: ExportFlags) => {
      if (flags.fromDataDir !== undefined && flags.fromSnapshot !== undefined) {
        command.error('error: give either --from-data-dir or --from-snapshot')
      }
      if (flags.json === true && isStandardOutput(flags.output ?? '-')) command.error('error: --json needs --output')
      if (flags.format === undefined) process.exitCode = await run(flags, command.optsWithGlobals())
      else
        await (await import('../config/export-file.ts')).exportFile(command, flags.prefix, flags.format, flags.output)
    })
}

function collect(path: string, before: readonly string[] = []): readonly string[] {
  return [...before, keyPath(path)]
}

async function run(flags: ExportFlags, connection: ConnectionFlags): Promise<number> {
  const { prefix } = flags
  const output = flags.output === undefined || isStandardOutput(flags.output) ? undefined : flags.output
  const counts = newCounts()
  const display = new ProgressDisplay(counts, flags.json === true)
  const { signal, end } = interruptible(display, undefined, false)
  let client: MusterClient | undefined
  // The disk may say no at any time; nobody would listen between two waits.
  const disk = new AbortController()
  try {
    // It may ask for a password, and end there: nothing is made before.
    const isLive = flags.fromDataDir === undefined && flags.fromSnapshot === undefined
    if (isLive) client = new MusterClient(await connectionOf(connection))
    // A rename would put a file in the place of a pipe or a device.
    await using draft = output === undefined || isStream(output) ? undefined : await Draft.open(output)
    const out =
      output === undefined
        ? process.stdout
        : createWriteStream(output, draft && { fd: draft.file.fd, autoClose: false })
    if (output !== undefined) out.on('error', (error) => disk.abort(error))
    const both = AbortSignal.any([signal, disk.signal])
    const { source, hidden, auth } =
      client === undefined ? await fileOf(flags, display) : await clusterOf(client, flags, display, signal, both)
    const written = await exportTree({ source, prefix, hidden, auth, out, report: display, counts, signal: both })
    if (output !== undefined) {
      out.end()
      await finished(out)
      await draft?.commit()
      display.result(written, [`${output}: ${group(written.nodes)} nodes at index ${written.index}`])
    }
    if (auth) {
      display.say('users and roles are not in an export: a cluster made from it needs no login.')
      display.say('muster snapshot save takes everything.')
    }
    return EXIT.done
  } catch (error) {
    return fail(display, disk.signal.aborted ? disk.signal.reason : error, signal, 'No complete export was written.')
  } finally {
    end()
    display.end()
    await client?.close()
  }
}

/** Where keys come from, and whether it shows all hidden ones. */
interface Source {
  readonly source: Tree
  readonly hidden: boolean
  /** Whether authentication is enabled there. */
  readonly auth: boolean
}

async function clusterOf(
  client: MusterClient,
  flags: ExportFlags,
  display: ProgressDisplay,
  signal: AbortSignal,
  both: AbortSignal,
): Promise<Source> {
  const { prefix } = flags
  const hidden = await listsHidden(client, { signal })
  // The role for backups may list everything, but read no single key.
  if (!hidden) await client.position({ signal })
  await requireThere(client, prefix, { signal }, hidden)
  const retry = new Retry('source', (flags.patience ?? flags.retryTimeout) * 1000, signal, (error) =>
    display.note('waiting', error.message),
  )
  const places = new HiddenPlaces([...WELL_KNOWN, ...(flags.hidden ?? [])], prefix)
  if (!hidden)
    await searchHidden({ source: client, path: prefix, retry, hidden: places, report: display, signal: both })
  const paths = new PathMap(prefix, prefix)
  return {
    source: new LiveTree({ client, paths, side: 'source', listsHidden: hidden, hidden: places, retry }),
    hidden,
    auth: await isAuthEnabled(client, signal),
  }
}

/** Few ever read one, so what reads it is loaded then. */
async function fileOf(
  { fromDataDir = '', fromSnapshot, prefix, walDir }: ExportFlags,
  display: ProgressDisplay,
): Promise<Source> {
  if (fromSnapshot !== undefined) {
    const { openSnapshotTree } = await import('./snapshot-tree.ts')
    return { ...(await openSnapshotTree(fromSnapshot, prefix)), hidden: true }
  }
  const { openEtcdData } = await import('./etcd-data.ts')
  return { source: await openEtcdData(fromDataDir, prefix, display, walDir), hidden: true, auth: false }
}
