/**
 * Generates a member's `musterd.yaml` from the cluster description. It preserves manual edits, whether they were made next to the admin folder
 * or on the member's machine.
 */
import { isIP } from 'node:net'
import { join } from 'node:path'
import {
  FolderFile,
  MEMBER_FOLDER_KEY,
  manifestIn,
  type OptionValues,
  optionsIn,
  stampOptions,
} from '../../member-folder/files.ts'
import type { AdminFolder } from './admin-folder.ts'
import { DESCRIPTION_FILE, setYamlValue, withErrorContext } from './cluster-description.ts'
import { answerOf } from './comparison.ts'
import { clientUrlOf, httpsUrl, type MemberSpec, type MusterdOptions, peerUrlOf, withoutTls } from './member-spec.ts'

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
  return {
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
}

/** A manual edit is kept until the description changes that option. `needsRestart`: a running member has to be restarted. */
export function updateOptionsFile(
  admin: AdminFolder,
  spec: MemberSpec,
  wanted: MusterdOptions,
): { readonly options: OptionValues; readonly needsRestart: boolean } {
  const { draft, inputs } = admin
  const problem = inputs.parsers.optionsProblem(formatOptions(wanted))
  if (problem !== undefined) throw new RangeError(`the options of ${spec.name} cannot be used: ${problem}`)
  const path = join(admin.memberFolder(spec), FolderFile.options)
  const lastWritten = lastWrittenOptions(admin, spec)
  const found = draft.text(path) || currentTextOnMachine(admin, spec)
  if (
    !found &&
    admin.record.isFounded === true &&
    draft.namesIn(admin.path) &&
    admin.record.seats.some(({ name }) => name === spec.name)
  )
    draft.notices.add(
      `${path} is made anew. Before you copy it, add the options that were edited on the machine of ${spec.name}`,
    )
  let text = found || formatOptions(wanted)
  const options = { ...withErrorContext(path, () => optionsIn(text)) }
  const set = (flag: string, value: unknown): void => {
    text = withErrorContext(path, () => setYamlValue(text, [flag], value))
    if (value === undefined) delete options[flag]
    else options[flag] = value
  }
  for (const [flag, value] of editsOnMachine(admin, spec, options)) {
    set(flag, value)
    draft.notices.add(`${flag} was edited on the machine of ${spec.name}, and is now in ${path} too`)
  }
  const flags = Object.keys({ ...lastWritten, ...wanted })
  for (const flag of flags.filter((one) => options[one] !== wanted[one])) {
    if (wanted[flag] !== lastWritten[flag] || BOOTSTRAP_OPTIONS.test(flag) || !(flag in options))
      set(flag, wanted[flag])
    else draft.notices.add(`${path} keeps your own ${flag}. Put it into ${DESCRIPTION_FILE}, or delete its line`)
  }
  draft.write(path, stampOptions(text, options))
  return {
    options,
    needsRestart: flags.some((flag) => wanted[flag] !== lastWritten[flag] && !BOOTSTRAP_OPTIONS.test(flag)),
  }
}

/** The file of a member that is not behind. It stands in for one that is missing here. */
function currentTextOnMachine(admin: AdminFolder, { name }: MemberSpec): string | undefined {
  const { identity, contents } = answerOf(admin, name) ?? {}
  return identity?.generation?.id === admin.record.generation?.id ? contents?.files[FolderFile.options] : undefined
}

/** The options that have changed on the machine since the member got its folder. If one has changed in `local` too, that value wins. */
function editsOnMachine(admin: AdminFolder, { name }: MemberSpec, local: OptionValues): readonly [string, unknown][] {
  const files = answerOf(admin, name)?.contents?.files
  const received = files && (manifestIn(files)?.options ?? admin.record.optionsOfGenerationZero?.[name])
  if (files === undefined || received === undefined) return []
  const isSame = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other)
  return Object.entries(optionsIn(files[FolderFile.options] ?? '')).filter(([flag, value]) => {
    if (BOOTSTRAP_OPTIONS.test(flag) || isSame(value, received[flag]) || isSame(value, local[flag])) return false
    if (isSame(local[flag], received[flag])) return true
    admin.draft.notices.add(
      `${flag} was edited on the machine of ${name} and here. Copying the folder replaces the machine's value`,
    )
    return false
  })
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
