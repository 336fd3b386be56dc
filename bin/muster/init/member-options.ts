/**
 * Generates a member's `musterd.yaml` from the cluster description (`admin/cluster.yaml`), and preserves manual edits.
 *
 * The record (`admin/cluster.json`) stores what was last written. Its field `seats` lists the members, and `isFounded` is true once the
 * cluster has been bootstrapped.
 */
import { existsSync } from 'node:fs'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { FOLDER_CONFIG_FILE, MEMBER_FOLDER_KEY } from '../../../src/server/config/config-file.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { printNotice } from '../cli/exit.ts'
import type { AdminFolder } from './admin-folder.ts'
import { DESCRIPTION_FILE, parseYamlDocument, setYamlValue, withErrorContext } from './cluster-description.ts'
import { clientUrlOf, httpsUrl, type MemberSpec, type MusterdOptions, peerUrlOf, withoutTls } from './member-spec.ts'
import type { PendingFiles } from './pending-files.ts'

const FILE_HEADER = `# Start this member with: musterd --config-file THIS-FOLDER
# muster init writes this file from admin/${DESCRIPTION_FILE}. Paths are relative to this folder.
`
/** These options must be the same in all folders, and matter only to a member that has no data yet. */
const BOOTSTRAP_OPTIONS = /^initial-(cluster|root)/

const TLS_AND_LOGIN_OPTIONS: MusterdOptions = {
  'require-login': 'true',
  'hold-mass-expiry': 'true',
  'cert-file': 'server.pem',
  'key-file': 'server.pem',
  'peer-cert-file': 'peer.pem',
  'peer-key-file': 'peer.pem',
  'peer-trusted-ca-file': 'peer-ca.pem',
  'peer-client-cert-auth': 'true',
}

/** @param initialCluster `NAME=PEER_URL` of every member. */
export function memberOptionsFor(
  { description, record }: AdminFolder,
  spec: MemberSpec,
  initialCluster: readonly string[],
): MusterdOptions {
  const { allowsPlainHttp } = description
  const options = {
    [MEMBER_FOLDER_KEY]: 'true',
    ...addressOptionsOf(spec, '::', allowsPlainHttp),
    'initial-cluster': initialCluster.toSorted().join(),
    'initial-cluster-state': record.isFounded === true ? 'existing' : 'new',
    'initial-cluster-token': record.clusterToken,
    'initial-root-token-hash': record.rootTokenHash,
    'update-peer-urls': 'true',
    'enforce-login': `${!allowsPlainHttp}`,
    ...TLS_AND_LOGIN_OPTIONS,
    'require-login': `${!allowsPlainHttp}`,
    ...description.options,
    ...spec.options,
  }
  const loaded = loadConfig(['--config-file', DESCRIPTION_FILE], {}, () => formatOptions(options))
  const problem =
    'exit' in loaded
      ? loaded.exit.stderr?.split('\n')[0]
      : loaded.warnings.find((text) => text.startsWith('unrecognized'))
  if (problem !== undefined) throw new RangeError(`the options of ${spec.name} cannot be used: ${problem}`)
  return options
}

/** A manual edit is kept until the description changes that option. @returns whether a running member has to be restarted. */
export async function updateOptionsFile(
  adminFolder: AdminFolder,
  spec: MemberSpec,
  wanted: MusterdOptions,
  changes: PendingFiles,
): Promise<boolean> {
  const path = join(adminFolder.memberFolder(spec), FOLDER_CONFIG_FILE)
  const lastWritten = lastWrittenOptions(adminFolder, spec)
  let text = (existsSync(path) && withErrorContext(path, () => readTextFile(path))) || formatOptions(wanted)
  const current = withErrorContext(path, () => parseYamlDocument(text))
  const flags = Object.keys({ ...lastWritten, ...wanted })
  for (const flag of flags.filter((one) => current.get(one) !== wanted[one])) {
    if (wanted[flag] !== lastWritten[flag] || BOOTSTRAP_OPTIONS.test(flag) || !current.has(flag))
      text = withErrorContext(path, () => setYamlValue(text, [flag], wanted[flag]))
    else printNotice(`${path} keeps your own ${flag}. Put it into ${DESCRIPTION_FILE}, or delete its line`)
  }
  await changes.set(path, text)
  return flags.some((flag) => wanted[flag] !== lastWritten[flag] && !BOOTSTRAP_OPTIONS.test(flag))
}

function lastWrittenOptions({ record }: AdminFolder, { name }: MemberSpec): MusterdOptions {
  const spec = record.seats.find((one) => one.name === name)
  // Folders from the oldest releases have no record of the options.
  return (
    record.options?.[name] ??
    (spec === undefined ? {} : { ...addressOptionsOf(spec, '0.0.0.0', false), ...TLS_AND_LOGIN_OPTIONS })
  )
}

function addressOptionsOf(spec: MemberSpec, anyAddress: string, allowsPlainHttp: boolean): MusterdOptions {
  const listenUrls = (host: string, port: number): readonly string[] => {
    // A host name may resolve differently inside a container, so a member with a host name listens on all addresses.
    const hosts = spec.listen ?? [isIP(host) !== 0 || host === 'localhost' ? host : anyAddress]
    const urls = hosts.map((one) => httpsUrl(one, port))
    return [...urls, ...(allowsPlainHttp ? urls.map(withoutTls) : [])]
  }
  const clientUrls = listenUrls(spec.host, spec.clientPort)
  const peerUrls = listenUrls(spec.peerHost ?? spec.host, spec.peerPort)
  const plainUrls = [...clientUrls, ...peerUrls].filter((url) => url.startsWith('http:'))
  return {
    name: spec.name,
    'listen-client-urls': clientUrls.join(),
    'advertise-client-urls': allowsPlainHttp ? withoutTls(clientUrlOf(spec)) : clientUrlOf(spec),
    'listen-peer-urls': peerUrls.join(),
    'initial-advertise-peer-urls': advertisedPeerUrl(spec, allowsPlainHttp),
    ...(allowsPlainHttp && { 'allow-insecure-urls': plainUrls.join() }),
  }
}

export function advertisedPeerUrl(spec: MemberSpec, allowsPlainHttp: boolean): string {
  return allowsPlainHttp ? withoutTls(peerUrlOf(spec)) : peerUrlOf(spec)
}

function formatOptions(options: MusterdOptions): string {
  const lines = Object.entries(options).map(
    ([flag, value]) => `${flag}: ${/^(true|false)$/.test(value) ? value : JSON.stringify(value)}\n`,
  )
  return FILE_HEADER + lines.join('')
}
