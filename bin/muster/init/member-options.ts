/** Generates a member's `musterd.yaml` from the description, and preserves manual edits. */
import { existsSync } from 'node:fs'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { FOLDER_FILE, FOLDER_KEY } from '../../../src/server/config/config-file.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { printNotice } from '../cli/exit.ts'
import type { AdminFolder } from './admin-folder.ts'
import { DESCRIPTION_FILE, parseYamlDocument, setYamlValue, withErrorContext } from './description.ts'
import { clientUrlOf, type MemberSpec, type MusterdOptions, peerUrlOf, urlOf, withoutTls } from './member-spec.ts'
import type { PendingFiles } from './pending-files.ts'

const FILE_HEADER = `# Start this member with: musterd --config-file THIS-FOLDER
# muster init writes this file from admin/${DESCRIPTION_FILE}. Paths are relative to this folder.
`
/** These options must be the same in all folders, and matter only to a member that has no data yet. */
const BOOTSTRAP_OPTIONS = /^initial-(cluster|root)/

const TLS_AND_LOGIN: MusterdOptions = {
  'require-login': 'true',
  'hold-mass-expiry': 'true',
  'cert-file': 'server.pem',
  'key-file': 'server.pem',
  'peer-cert-file': 'peer.pem',
  'peer-key-file': 'peer.pem',
  'peer-trusted-ca-file': 'peer-ca.pem',
  'peer-client-cert-auth': 'true',
}

/** @param cluster `NAME=PEER_URL` of every member. */
export function optionsFor(
  { description, record }: AdminFolder,
  spec: MemberSpec,
  cluster: readonly string[],
): MusterdOptions {
  const { isPlain } = description
  const options = {
    [FOLDER_KEY]: 'true',
    ...addressesOf(spec, '::', isPlain),
    'initial-cluster': cluster.toSorted().join(),
    'initial-cluster-state': record.isFounded === true ? 'existing' : 'new',
    'initial-cluster-token': record.clusterToken,
    'initial-root-token-hash': record.rootTokenHash,
    'update-peer-urls': 'true',
    'enforce-login': `${!isPlain}`,
    ...TLS_AND_LOGIN,
    'require-login': `${!isPlain}`,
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
export async function updateOptions(
  admin: AdminFolder,
  spec: MemberSpec,
  wanted: MusterdOptions,
  changes: PendingFiles,
): Promise<boolean> {
  const path = join(admin.folderOf(spec), FOLDER_FILE)
  const earlier = lastWrittenOptions(admin, spec)
  let text = (existsSync(path) && withErrorContext(path, () => readTextFile(path))) || formatOptions(wanted)
  const current = withErrorContext(path, () => parseYamlDocument(text))
  const flags = Object.keys({ ...earlier, ...wanted })
  for (const flag of flags.filter((one) => current.get(one) !== wanted[one])) {
    if (wanted[flag] !== earlier[flag] || BOOTSTRAP_OPTIONS.test(flag) || !current.has(flag))
      text = withErrorContext(path, () => setYamlValue(text, [flag], wanted[flag]))
    else printNotice(`${path} keeps your own ${flag}. Put it into ${DESCRIPTION_FILE}, or delete its line`)
  }
  await changes.set(path, text)
  return flags.some((flag) => wanted[flag] !== earlier[flag] && !BOOTSTRAP_OPTIONS.test(flag))
}

function lastWrittenOptions({ record }: AdminFolder, { name }: MemberSpec): MusterdOptions {
  const spec = record.seats.find((one) => one.name === name)
  // Folders from the oldest releases have no record of the options.
  return (
    record.options?.[name] ?? (spec === undefined ? {} : { ...addressesOf(spec, '0.0.0.0', false), ...TLS_AND_LOGIN })
  )
}

function addressesOf(spec: MemberSpec, anyAddress: string, isPlain: boolean): MusterdOptions {
  const listenUrls = (host: string, port: number): readonly string[] => {
    // A host name may resolve differently inside a container, so a member with a host name listens on all addresses.
    const hosts = spec.listen ?? [isIP(host) !== 0 || host === 'localhost' ? host : anyAddress]
    const urls = hosts.map((one) => urlOf(one, port))
    return [...urls, ...(isPlain ? urls.map(withoutTls) : [])]
  }
  const clientUrls = listenUrls(spec.host, spec.clientPort)
  const peerUrls = listenUrls(spec.peerHost ?? spec.host, spec.peerPort)
  const plainUrls = [...clientUrls, ...peerUrls].filter((url) => url.startsWith('http:'))
  return {
    name: spec.name,
    'listen-client-urls': clientUrls.join(),
    'advertise-client-urls': isPlain ? withoutTls(clientUrlOf(spec)) : clientUrlOf(spec),
    'listen-peer-urls': peerUrls.join(),
    'initial-advertise-peer-urls': advertisedPeerUrl(spec, isPlain),
    ...(isPlain && { 'allow-insecure-urls': plainUrls.join() }),
  }
}

export function advertisedPeerUrl(spec: MemberSpec, isPlain: boolean): string {
  return isPlain ? withoutTls(peerUrlOf(spec)) : peerUrlOf(spec)
}

function formatOptions(options: MusterdOptions): string {
  const lines = Object.entries(options).map(
    ([flag, value]) => `${flag}: ${/^(true|false)$/.test(value) ? value : JSON.stringify(value)}\n`,
  )
  return FILE_HEADER + lines.join('')
}
