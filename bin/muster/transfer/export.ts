/**
 * `muster export`: writes the keys of a cluster as JSON lines.
 *
 * This file has the flags and exit status, and makes sure that the output file appears only when it is complete. The export itself is in
 * `src/agents/transfer/`. Hidden keys have names that begin with `_`. etcd does not list them, so they have to be searched for.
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
import { type ConnectionFlags, keyPath, resolveClientOptions, wholeSeconds } from '../cli/connection.ts'
import { EXIT, handleTransferSignals, reportTransferFailure } from '../cli/exit.ts'
import { write } from '../cli/output.ts'
import { formatCount, ProgressDisplay } from '../cli/progress.ts'
import type { ExportSource } from './export-source.ts'
import { fetchSourceGuestAccess } from './guest-access.ts'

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

export function addExport(program: Command): void {
  const command = program
    .command('export')
    .description('write keys to a file: JSON lines, YAML, JSON or TOML')
    .option('--prefix <PATH>', 'only this directory or key', keyPath, '/')
    .option('--hidden <PATH>', 'also export this hidden path of an etcd; may be repeated', collectKeyPaths)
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

function collectKeyPaths(path: string, before: readonly string[] = []): readonly string[] {
  return [...before, keyPath(path)]
}

async function run(flags: ExportFlags, connection: ConnectionFlags): Promise<number> {
  const { prefix } = flags
  const output = flags.output === undefined || isStandardOutput(flags.output) ? undefined : flags.output
  const counts = newCounts()
  const display = new ProgressDisplay(counts, flags.json === true)
  const { signal, end } = handleTransferSignals(display, undefined, false)
  let client: MusterClient | undefined
  // Aborts on a write error, which the output stream can emit at any time, even while no write is being awaited.
  const writeFailure = new AbortController()
  try {
    // Connect before creating any file, because the process may exit at the password prompt.
    const readsFromCluster = flags.fromDataDir === undefined && flags.fromSnapshot === undefined
    // `--local` uses only the given member, so do not discover the others.
    const options = readsFromCluster
      ? await resolveClientOptions(flags.local === true ? { ...connection, sync: false } : connection)
      : undefined
    client = options && new MusterClient(options)
    // Write to a pipe or a device directly, because renaming a draft would replace it with a regular file.
    await using draft = output === undefined || isStream(output) ? undefined : await DraftFile.open(output)
    const out =
      output === undefined
        ? standardOutput()
        : createWriteStream(output, draft && { fd: draft.file.fd, autoClose: false })
    if (output !== undefined) out.on('error', (error) => writeFailure.abort(error))
    const combinedSignal = AbortSignal.any([signal, writeFailure.signal])
    const source =
      client === undefined || options === undefined
        ? await openFileSource(flags, display)
        : await openClusterSource(client, options, flags, display, combinedSignal)
    const { nodes, digest, header } = await exportTree({
      ...source,
      prefix,
      out,
      report: display,
      counts,
      signal: combinedSignal,
    })
    if (output !== undefined) {
      out.end()
      await finished(out)
      const formerCopy = draft && (await commitCopy(draft, (path) => reasonNotToOverwrite(path, header)))
      if (formerCopy !== undefined) display.printMessage(formerCopyText(formerCopy))
      display.printResult({ nodes, digest, index: header.index }, [
        `${output}: ${formatCount(nodes)} nodes at index ${header.index}`,
      ])
    }
    if (source.auth) display.printMessage('users and roles are not in an export; muster snapshot save takes everything')
    return EXIT.done
  } catch (error) {
    return reportTransferFailure(
      display,
      writeFailure.signal.aborted ? writeFailure.signal.reason : error,
      signal,
      'No complete export was written.',
    )
  } finally {
    end()
    display.end()
    await client?.close()
  }
}

/** Escapes the output on a terminal. For a pipe it returns `process.stdout` itself, so that backpressure works. */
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

async function openClusterSource(
  client: MusterClient,
  options: ClientOptions,
  flags: ExportFlags,
  display: ProgressDisplay,
  signal: AbortSignal,
): Promise<ExportSource> {
  const { prefix, local = false } = flags
  const listsAllHiddenKeys = await listsHidden(client, { signal })
  const retry = new Retrier('source', (flags.patience ?? flags.retryTimeout) * 1000, signal, (error) =>
    display.note('waiting', error.message),
  )
  const metadata = await retry.run(async () => {
    const callOptions = { signal, endpoint: local ? undefined : (await readBarrier(client, signal)).endpoint }
    return {
      ...(await fetchSourceGuestAccess(client, options, callOptions)),
      founding: await fetchIncarnation(client, callOptions),
    }
  })
  const reader = local ? client : new QuorumReader(client)
  // The backup role may list the whole tree, but may not read a single key.
  await retry.run(() => requirePathExists(reader, prefix, { signal }, listsAllHiddenKeys))
  const hiddenPaths = new HiddenPaths([...WELL_KNOWN_HIDDEN, ...(flags.hidden ?? [])], prefix)
  if (!listsAllHiddenKeys)
    await searchHidden({ source: client, path: prefix, retry, hidden: hiddenPaths, report: display, signal })
  const paths = new PathMap(prefix, prefix)
  const source = new LiveTree({
    client: reader,
    paths,
    side: 'source',
    listsHidden: listsAllHiddenKeys,
    hidden: hiddenPaths,
    retry,
  })
  return { source, hidden: listsAllHiddenKeys, ...metadata }
}

/**
 * Returns the cluster's incarnation id, a random id that it got when it was bootstrapped. The field is called `founding`. Undefined if the
 * server has none, or does not show it to this user.
 */
async function fetchIncarnation(client: MusterClient, callOptions: CallOptions): Promise<string | undefined> {
  const { status, text, endpoint } = await client.request('GET', '/muster/v1/status', callOptions)
  if (status !== 200) return undefined
  const { founding, clusterId } = parseStatus(JSON.parse(text), endpoint)
  // As in a snapshot, a cluster that predates incarnation ids uses its cluster id, which differs from any later incarnation id.
  return founding || clusterId
}

/** Opens a snapshot or an etcd data directory. The readers are imported lazily, because they are rarely needed. */
async function openFileSource(
  { fromDataDir = '', fromSnapshot, prefix, walDir }: ExportFlags,
  display: ProgressDisplay,
): Promise<ExportSource> {
  if (fromSnapshot !== undefined) {
    const { openSnapshotTree } = await import('./snapshot-tree.ts')
    return openSnapshotTree(fromSnapshot, prefix)
  }
  const { openEtcdData } = await import('./etcd-data.ts')
  return openEtcdData(fromDataDir, prefix, display, walDir)
}
