/** A member's `musterd.yaml`: what the description makes of it, and what is kept of edits by hand. */
import { existsSync } from 'node:fs'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { readTextFile } from '../../../src/platform/text-file.ts'
import { FOLDER_FILE, FOLDER_KEY } from '../../../src/server/config/config-file.ts'
import { loadConfig } from '../../../src/server/config/load.ts'
import { say } from '../cli/exit.ts'
import type { AdminFolder } from './admin-folder.ts'
import type { Changes } from './changes.ts'
import { DESCRIPTION_FILE, documentOf, edited, within } from './description.ts'
import { clientUrlOf, type Options, peerUrlOf, type Seat, urlOf, withoutTls } from './seats.ts'

const HEAD = `# Start this member with: musterd --config-file THIS-FOLDER
# muster init writes this file from admin/${DESCRIPTION_FILE}. Paths are relative to this folder.
`
/** They must be the same in all folders, and matter only to a member without data. */
const FOR_FIRST_START = /^initial-(cluster|root)/

const TLS_AND_LOGIN: Options = {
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
export function optionsFor({ description, record }: AdminFolder, seat: Seat, cluster: readonly string[]): Options {
  const { isPlain } = description
  const options = {
    [FOLDER_KEY]: 'true',
    ...addressesOf(seat, '::', isPlain),
    'initial-cluster': cluster.toSorted().join(),
    'initial-cluster-state': record.isFounded === true ? 'existing' : 'new',
    'initial-cluster-token': record.clusterToken,
    'initial-root-token-hash': record.rootTokenHash,
    'update-peer-urls': 'true',
    'enforce-login': `${!isPlain}`,
    ...TLS_AND_LOGIN,
    'require-login': `${!isPlain}`,
    ...description.options,
    ...seat.options,
  }
  const loaded = loadConfig(['--config-file', DESCRIPTION_FILE], {}, () => textOf(options))
  const problem =
    'exit' in loaded
      ? loaded.exit.stderr?.split('\n')[0]
      : loaded.warnings.find((text) => text.startsWith('unrecognized'))
  if (problem !== undefined) throw new RangeError(`the options of ${seat.name} cannot be used: ${problem}`)
  return options
}

/** An edit by hand stays until the description changes that option. @returns whether a running member has to be restarted. */
export async function updateOptions(
  admin: AdminFolder,
  seat: Seat,
  wanted: Options,
  changes: Changes,
): Promise<boolean> {
  const path = join(admin.folderOf(seat), FOLDER_FILE)
  const earlier = writtenFor(admin, seat)
  let text = (existsSync(path) && within(path, () => readTextFile(path))) || textOf(wanted)
  const present = within(path, () => documentOf(text))
  const flags = Object.keys({ ...earlier, ...wanted })
  for (const flag of flags.filter((one) => present.get(one) !== wanted[one])) {
    if (wanted[flag] !== earlier[flag] || FOR_FIRST_START.test(flag) || !present.has(flag))
      text = within(path, () => edited(text, [flag], wanted[flag]))
    else say(`${path} keeps your own ${flag}. Put it into ${DESCRIPTION_FILE}, or delete its line`)
  }
  await changes.set(path, text)
  return flags.some((flag) => wanted[flag] !== earlier[flag] && !FOR_FIRST_START.test(flag))
}

function writtenFor({ record }: AdminFolder, { name }: Seat): Options {
  const seat = record.seats.find((one) => one.name === name)
  // The oldest folders have no record of them.
  return (
    record.options?.[name] ?? (seat === undefined ? {} : { ...addressesOf(seat, '0.0.0.0', false), ...TLS_AND_LOGIN })
  )
}

function addressesOf(seat: Seat, anyAddress: string, isPlain: boolean): Options {
  const listening = (host: string, port: number): readonly string[] => {
    // A name may stand for another address inside a container than outside, so its member listens on all.
    const hosts = seat.listen ?? [isIP(host) !== 0 || host === 'localhost' ? host : anyAddress]
    const urls = hosts.map((one) => urlOf(one, port))
    return [...urls, ...(isPlain ? urls.map(withoutTls) : [])]
  }
  const clientUrls = listening(seat.host, seat.clientPort)
  const peerUrls = listening(seat.peerHost ?? seat.host, seat.peerPort)
  const plainUrls = [...clientUrls, ...peerUrls].filter((url) => url.startsWith('http:'))
  return {
    name: seat.name,
    'listen-client-urls': clientUrls.join(),
    'advertise-client-urls': isPlain ? withoutTls(clientUrlOf(seat)) : clientUrlOf(seat),
    'listen-peer-urls': peerUrls.join(),
    'initial-advertise-peer-urls': advertisedPeerUrl(seat, isPlain),
    ...(isPlain && { 'allow-insecure-urls': plainUrls.join() }),
  }
}

export function advertisedPeerUrl(seat: Seat, isPlain: boolean): string {
  return isPlain ? withoutTls(peerUrlOf(seat)) : peerUrlOf(seat)
}

function textOf(options: Options): string {
  const lines = Object.entries(options).map(
    ([flag, value]) => `${flag}: ${/^(true|false)$/.test(value) ? value : JSON.stringify(value)}\n`,
  )
  return HEAD + lines.join('')
}
