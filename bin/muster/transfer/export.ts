/**
 * `muster export`: writes the keys of a cluster as JSON lines.
 *
 * Owns: its flags, the file that is there only when it is complete, exit status. Leaves to others: the work (`src/agents/transfer/`).
 */

import { createWriteStream } from 'node:fs'
import process from 'node:process'
import { Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { type Command, Option } from 'commander'
import type { ExportFormat } from '../../../src/agents/apply/write.ts'
import { exportTree, reasonNotToOverwrite } from '../../../src/agents/transfer/export.ts'
import { HiddenPaths, WELL_KNOWN_HIDDEN } from '../../../src/agents/transfer/hidden.ts'
import { searchHidden } from '../../../src/agents/transfer/hidden-search.ts'
import { LiveTree, listsHidden, requirePathExists } from '../../../src/agents/transfer/live-tree.ts'
import { newCounts } from '../../../src/agents/transfer/progress.ts'
import { QuorumReader, readBarrier } from '../../../src/agents/transfer/quorum-reader.ts'
import { Retrier } from '../../../src/agents/transfer/retry.ts'
import { PathMap } from '../../../src/agents/transfer/tree.ts'
import { MusterClient } from '../../../src/client/client.ts'
import { parseStatus } from '../../../src/client/cluster/status.ts'
import type { CallOptions } from '../../../src/client/keys/key-options.ts'
import type { ClientOptions } from '../../../src/client/options.ts'
import { commitCopy, formerCopyText } from '../../../src/disk/backup/former-copy.ts'
import { isStandardOutput, isStream } from '../../../src/disk/backup/streams.ts'
import { DraftFile } from '../../../src/platform/replace-file.ts'
import { type ConnectionFlags, connectionOf, keyPath, wholeSeconds } from '../cli/connection.ts'
import { EXIT, fail, interruptible } from '../cli/exit.ts'
import { write } from '../cli/output.ts'
import { group, ProgressDisplay } from '../cli/progress.ts'
import { sourceProtection } from './protection.ts'
import type { Source } from './source.ts'

interface ExportFlags {
  readonly fromDataDir?: string
  readonly walDir?: string
  readonly fromSnapshot?: string
  readonly prefix: string
  readonly hidden?: readonly string[]
  readonly local?: boolean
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

It reads with a quorum, so it fails while no majority answers. With --output, an export of another cluster or prefix is not
replaced: it is renamed to NAME.former.EXTENSION.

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
    .addOption(
      new Option('--local', 'export what the member has, without a quorum; for when the majority is lost').conflicts([
        'fromDataDir',
        'fromSnapshot',
      ]),
    )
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
      else await (await import('../config/export-file.ts')).exportFile(command, flags.format, flags)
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
    // `--local` means the member that was named, and no other.
    const options = isLive
      ? await connectionOf(flags.local === true ? { ...connection, sync: false } : connection)
      : undefined
    client = options && new MusterClient(options)
    // A rename would put a file in the place of a pipe or a device.
    await using draft = output === undefined || isStream(output) ? undefined : await DraftFile.open(output)
    const out =
      output === undefined
        ? standardOutput()
        : createWriteStream(output, draft && { fd: draft.file.fd, autoClose: false })
    if (output !== undefined) out.on('error', (error) => disk.abort(error))
    const both = AbortSignal.any([signal, disk.signal])
    const source =
      client === undefined || options === undefined
        ? await fileOf(flags, display)
        : await clusterOf(client, options, flags, display, both)
    const { nodes, digest, header } = await exportTree({
      ...source,
      prefix,
      out,
      report: display,
      counts,
      signal: both,
    })
    if (output !== undefined) {
      out.end()
      await finished(out)
      const former = draft && (await commitCopy(draft, (path) => reasonNotToOverwrite(path, header)))
      if (former !== undefined) display.say(formerCopyText(former))
      display.result({ nodes, digest, index: header.index }, [
        `${output}: ${group(nodes)} nodes at index ${header.index}`,
      ])
    }
    if (source.auth) display.say('users and roles are not in an export; muster snapshot save takes everything')
    return EXIT.done
  } catch (error) {
    return fail(display, disk.signal.aborted ? disk.signal.reason : error, signal, 'No complete export was written.')
  } finally {
    end()
    display.end()
    await client?.close()
  }
}

/** A pipe gets the stream itself, for its backpressure. */
function standardOutput(): Writable {
  if (!process.stdout.isTTY) return process.stdout
  return new Writable({
    decodeStrings: false,
    write(text: string, _encoding, done) {
      write(text)
      done()
    },
  })
}

async function clusterOf(
  client: MusterClient,
  options: ClientOptions,
  flags: ExportFlags,
  display: ProgressDisplay,
  signal: AbortSignal,
): Promise<Source> {
  const { prefix, local = false } = flags
  const hidden = await listsHidden(client, { signal })
  const retry = new Retrier('source', (flags.patience ?? flags.retryTimeout) * 1000, signal, (error) =>
    display.note('waiting', error.message),
  )
  const described = await retry.run(async () => {
    const call = { signal, endpoint: local ? undefined : (await readBarrier(client, signal)).endpoint }
    return { ...(await sourceProtection(client, options, call)), founding: await foundingOf(client, call) }
  })
  const reader = local ? client : new QuorumReader(client)
  // The role for backups may list everything, but read no single key.
  await retry.run(() => requirePathExists(reader, prefix, { signal }, hidden))
  const places = new HiddenPaths([...WELL_KNOWN_HIDDEN, ...(flags.hidden ?? [])], prefix)
  if (!hidden) await searchHidden({ source: client, path: prefix, retry, hidden: places, report: display, signal })
  const paths = new PathMap(prefix, prefix)
  const source = new LiveTree({ client: reader, paths, side: 'source', listsHidden: hidden, hidden: places, retry })
  return { source, hidden, ...described }
}

/** Undefined: the server has none, or does not tell this user. */
async function foundingOf(client: MusterClient, call: CallOptions): Promise<string | undefined> {
  const { status, text, endpoint } = await client.request('GET', '/muster/v1/status', call)
  if (status !== 200) return undefined
  const { founding, clusterId } = parseStatus(JSON.parse(text), endpoint)
  // As in a snapshot: a cluster that is older than such ids differs from any that is founded after it.
  return founding || clusterId
}

/** Few ever read one, so what reads it is loaded then. */
async function fileOf(
  { fromDataDir = '', fromSnapshot, prefix, walDir }: ExportFlags,
  display: ProgressDisplay,
): Promise<Source> {
  if (fromSnapshot !== undefined) {
    const { openSnapshotTree } = await import('./snapshot-tree.ts')
    return openSnapshotTree(fromSnapshot, prefix)
  }
  const { openEtcdData } = await import('./etcd-data.ts')
  return openEtcdData(fromDataDir, prefix, display, walDir)
}
