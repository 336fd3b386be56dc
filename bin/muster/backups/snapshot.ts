/**
 * `muster snapshot`: saves the complete state of a cluster to a file, inspects such a file, and restores a new cluster from it.
 *
 * This file has the flags and output. Saving is in `snapshot-save.ts`. The file format and the data directory are in `src/disk/backup/`.
 */

import process from 'node:process'
import type { Command } from 'commander'
import {
  childrenOf,
  nodesOf,
  oldestCompatibleRelease,
  readContents,
  type SavedNode,
  type SnapshotContents,
  summarize,
} from '../../../src/disk/backup/contents.ts'
import { BackupError } from '../../../src/disk/backup/errors.ts'
import type { SnapshotHeader } from '../../../src/disk/backup/format.ts'
import { INDEX_AHEAD, restore } from '../../../src/disk/backup/restore.ts'
import type { Folder } from '../../../src/member-folder/acceptance.ts'
import { checkBootstrap } from '../../../src/server/config/bootstrap.ts'
import type { Config } from '../../../src/server/config/config.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import {
  examineFolder,
  markBootstrapped,
  readKeptFolder,
  readRootToken,
  startsFromKept,
  writeKeptFolder,
} from '../../../src/server/config/member-folder.ts'
import { OPTIONS } from '../../../src/server/config/options.ts'
import { planRestoredAccess, type RestoredAccess } from '../../../src/server/recovery/restored-access.ts'
import { keyPath, wholeNumber } from '../cli/connection.ts'
import { printNotice, runCommand } from '../cli/exit.ts'
import { print, printLine, printNames } from '../cli/output.ts'
import { formatCount } from '../cli/progress.ts'
import { addSaveCommand } from './snapshot-save.ts'
import { formatAge, formatBytes } from './snapshot-text.ts'

const HELP = `
A snapshot is one file with the complete state at one index: all keys (hidden ones too) with their indexes and TTLs, users,
roles, and whether authentication is enabled. It contains password hashes, so keep it secret. See docs/backup.md.

Examples:
  muster snapshot save backup.snap
  muster snapshot save /backups --every 1h --keep 24
  muster snapshot status backup.snap
  muster snapshot show backup.snap /services
  muster import backup.snap --prefix /services
  muster snapshot restore backup.snap --data-dir /var/lib/musterd`

const FILE_HELP = 'a file or a pipe; - reads standard input'

/**
 * The server options that identify the restored member and its peers. etcdctl's `snapshot restore` has them too. `--config-file` names the
 * member's folder: the directory with its options and certificates that `muster init` creates.
 */
const MEMBER_OPTIONS = [
  ['config-file', 'FOLDER', "the member's folder from muster init, instead of the options below"],
  ['data-dir', 'DIR', 'the data directory to create; must be empty or missing'],
  ['name', 'NAME', 'name of this member'],
  ['initial-cluster', 'NAME=URL,…', 'all members of the new cluster with their peer URLs (default: this one alone)'],
  ['initial-cluster-token', 'TOKEN', 'must differ between clusters that are restored from the same file'],
  ['initial-advertise-peer-urls', 'URLS', 'peer URLs at which the other members reach this one'],
] as const

export function addSnapshot(program: Command): void {
  const snapshot = program
    .command('snapshot')
    .description('save, inspect and restore backups of the whole cluster')
    .addHelpText('after', HELP)
  addSaveCommand(snapshot)
  snapshot
    .command('status')
    .description('verify that a snapshot is intact, and summarize it')
    .argument('<FILE>', FILE_HELP)
    .option('--json', 'print the result as JSON')
    .action((file: string, { json = false }: { readonly json?: boolean }) =>
      runCommand(() => printSnapshotStatus(file, json)),
    )
  snapshot
    .command('show')
    .description('print a key or list a directory of a snapshot')
    .argument('<FILE>', FILE_HELP)
    .argument('[PATH]', 'a key or a directory', keyPath, '/')
    .option('-r, --recursive', 'list subdirectories too')
    .option('--json', 'print each node as a line of JSON, with its value, indexes and TTL')
    .action((file: string, path: string, flags: ShowFlags) => runCommand(() => showPath(file, path, flags)))
  const restoreCommand = snapshot
    .command('restore')
    .description('create the data directory for a member of a new cluster')
    .argument('<FILE>', FILE_HELP)
    .option(
      '--index-ahead <N>',
      'raise the index by this much, so that clients never see an index twice; 0 keeps it',
      wholeNumber(0, 2 ** 40),
      INDEX_AHEAD,
    )
    .option('--json', 'print the result as JSON')
  for (const [name, value, help] of MEMBER_OPTIONS) restoreCommand.option(`--${name} <${value}>`, help)
  restoreCommand
    .addHelpText('after', RESTORE_HELP)
    .action((file: string, flags: RestoreFlags) => runCommand(() => restoreMember(file, flags)))
}

async function printSnapshotStatus(file: string, json: boolean): Promise<void> {
  const contents = await readContents(file)
  const { header, store, fileDigest, bytes } = contents
  const needs = oldestCompatibleRelease(contents)
  const summary = summarize(store)
  if (json) {
    printLine(JSON.stringify({ ...header, ...summary, fileDigest, bytes, needs }))
    return
  }
  const { keys, directories, withTtl, users, roles, auth, digest } = summary
  const lines = [
    ['intact', `yes, ${formatBytes(bytes)}`],
    ['index', String(header.index)],
    ['taken', formatTakenAt(header)],
    ['from', `member ${header.member} of cluster ${header.clusterId}`],
    [
      'keys',
      `${formatCount(keys)}; directories: ${formatCount(directories)}; with a time to live: ${formatCount(withTtl)}`,
    ],
    [
      'users',
      `${formatCount(users)}; roles: ${formatCount(roles)}; authentication is ${auth ? 'enabled' : 'disabled'}`,
    ],
    ['needs', `muster ${needs} or newer`],
    ['digest', digest],
  ]
  for (const [name = '', text] of lines) printLine(`${name.padEnd(8)}${text}`)
}

function formatTakenAt({ takenAt }: SnapshotHeader): string {
  return `${takenAt}, ${formatAge(Date.now() - Date.parse(takenAt))}`
}

interface ShowFlags {
  readonly recursive?: boolean
  readonly json?: boolean
}

async function showPath(file: string, path: string, { recursive = false, json = false }: ShowFlags): Promise<void> {
  const { store, header } = await readContents(file)
  const node = store.tree.find(path)
  if (node === undefined) throw new RangeError(`${file} has nothing at ${path}`)
  const formatNode = (savedNode: SavedNode): string =>
    json ? formatNodeJson(savedNode, header) : savedNode.dir ? `${savedNode.key}/` : savedNode.key
  if (!node.dir) {
    print(json ? formatNodeJson(node, header) : (node.value ?? ''))
    return
  }
  for (const savedNode of recursive ? nodesOf(node) : childrenOf(node)) printNames([formatNode(savedNode)])
}

function formatNodeJson(
  { key, dir, value, createdIndex, modifiedIndex, deadlineMs }: SavedNode,
  { clockMs }: SnapshotHeader,
): string {
  // The TTL that remained when the snapshot was taken.
  const ttl = deadlineMs === 0 ? undefined : Math.max(0, Math.ceil((deadlineMs - clockMs) / 1000))
  return JSON.stringify({ key, dir, value, ttl, createdIndex, modifiedIndex })
}

interface RestoreFlags {
  readonly indexAhead: number
  readonly json?: boolean
}

const RESTORE_HELP = `
Options that you leave out are read from musterd's variables: MUSTER_NAME, MUSTER_DATA_DIR, MUSTER_INITIAL_CLUSTER and so on,
or the same with ETCD_. Run it once for each member, with the same file and the same --initial-cluster. Then start them all.
Without --initial-advertise-peer-urls the member is listed at http://localhost:2380, which other machines cannot reach.

Examples:
  muster snapshot restore backup.snap --config-file /etc/musterd
  muster snapshot restore backup.snap --data-dir /var/lib/musterd
  muster snapshot restore backup.snap --name m1 --data-dir /var/lib/musterd --initial-advertise-peer-urls http://10.0.0.1:2380 \\
    --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380`

async function restoreMember(file: string, flags: RestoreFlags): Promise<void> {
  const loaded = loadConfig(memberArguments(flags), process.env)
  if ('exit' in loaded) throw new RangeError(loaded.exit.stderr?.split('\n', 1)[0]?.replace(/^musterd: /, '') ?? '')
  const { config } = loaded
  checkBootstrap(config)
  const memberFolder = currentFolder(config)
  const { name, dataDir, folder, initialClusterToken: token } = config
  const members = config.initialCluster.map((member) => ({
    name: member.name,
    peerUrls: member.peerUrls.map(({ href }) => href),
  }))
  const rootToken =
    folder !== undefined && config.requireLogin && config.initialRootTokenHash !== ''
      ? await readRootToken(config)
      : undefined
  let access: RestoredAccess = { puts: [], tokens: [], notices: [] }
  const authPutsFor = (contents: SnapshotContents): RestoredAccess['puts'] => {
    access = planRestoredAccess(contents, rootToken)
    return access.puts
  }
  const restored = await restore({
    file,
    dataDir,
    members,
    name,
    token,
    configFolder: folder,
    authChanges: authPutsFor,
    indexAhead: flags.indexAhead,
  }).catch(async (error: unknown) => {
    // Data that were not touched may belong to another cluster, which the old marker shows.
    if (!(error instanceof BackupError && error.code === 'MUSTER_RESTORE_OVER_DATA')) await markBootstrapped(config)
    throw error
  })
  // With the marker, the member refuses to start empty: after a failure, or if it is later given the wrong data directory.
  await markBootstrapped(config)
  // The data have this folder's token for root, so they must not run with another cluster's folder.
  if (memberFolder !== undefined) await writeKeptFolder(dataDir, { ...memberFolder, dataClusterId: restored.clusterId })
  const { tokens, notices } = access
  for (const notice of notices) printNotice(notice)
  const { clusterId, memberId, contents } = restored
  const { keys, digest } = summarize(contents.store)
  const { storeIndex } = contents.store
  warnIfDefaultPeerUrl(config.initialAdvertisePeerUrls, restored.memberId)
  if (flags.json === true) {
    printLine(JSON.stringify({ dataDir, name, memberId, clusterId, keys, digest, index: storeIndex, tokens }))
    return
  }
  printLine(`${dataDir}: restored ${formatCount(keys)} keys for member ${name} of the new cluster ${clusterId}`)
  printLine(`The snapshot was taken at ${formatTakenAt(contents.header)}; digest ${digest}`)
  printLine(`The index continues at ${storeIndex}`)
  if (tokens.length > 0) printLine('These tokens are valid again, even if you revoked them after the snapshot:')
  for (const { id, user, note = '' } of tokens) printLine(`  ${id}  ${user}  ${note}`.trimEnd())
  const otherMemberNames = members.filter((member) => member.name !== name).map((member) => member.name)
  if (otherMemberNames.length > 0)
    printLine(`Restore the same file for ${otherMemberNames.join(' and ')} too, then start them all.`)
}

/** @throws RangeError if the member would refuse its folder. An old one would give root a token that may have been revoked. */
function currentFolder({ folder, dataDir }: Config): Folder | undefined {
  if (folder === undefined) return undefined
  const { offered, refusal } = examineFolder(folder, readKeptFolder(dataDir))
  if (startsFromKept(refusal)) throw new RangeError(`the member refuses the folder ${folder}: ${refusal?.reason}`)
  return offered
}

/**
 * Warns about the default peer URL. It is stored in the data, so options at a later start do not change it, and nothing fails until another
 * machine needs this member.
 */
function warnIfDefaultPeerUrl(peerUrls: Config['initialAdvertisePeerUrls'], memberId: string): void {
  const { defaultValue } = OPTIONS.initialAdvertisePeerUrls
  if (!peerUrls.every(({ href }) => href === defaultValue)) return
  printNotice(
    `this member is listed at the default peer URL ${defaultValue}, where members and proxies on other machines cannot reach it. ` +
      'If they need to, restore into an empty directory again with --initial-advertise-peer-urls http://HOST:2380, ' +
      `or start the member and run: muster member update ${memberId} http://HOST:2380`,
  )
}

/** The options that were given, as arguments for musterd. */
function memberArguments(flags: object): readonly string[] {
  const flagValues = flags as Readonly<Record<string, string | undefined>>
  return MEMBER_OPTIONS.flatMap(([flag]) => {
    const value = flagValues[flag.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase())]
    return value === undefined ? [] : [`--${flag}=${value}`]
  })
}
