/** The files in a member's folder. `muster init` writes one such folder for each member, and the member and a restore read it. */
import { hash } from 'node:crypto'
import * as v from 'valibot'
import { isRecord, RECORD, recordOf, tryParseJson } from '../platform/schema.ts'
import { readYaml } from '../platform/yaml-text.ts'
import { GENERATION, type Generation } from './generation.ts'

export const FolderFile = {
  options: 'musterd.yaml',
  /** The CAs that clients trust. The member checks its own certificate against them. */
  ca: 'ca.pem',
  peerCa: 'peer-ca.pem',
  peerRules: 'peers.json',
  rootToken: 'root-token.json',
  /** Each holds a certificate and its key. */
  serverPair: 'server.pem',
  peerPair: 'peer.pem',
  manifest: 'generation.json',
} as const

/** The key that marks a config file as that of a member's folder. */
export const MEMBER_FOLDER_KEY = 'member-folder'

/** The text of each file that exists, by name. */
export type FolderTexts = Readonly<Partial<Record<(typeof FolderFile)[keyof typeof FolderFile], string>>>

/** The top-level keys of `musterd.yaml`. Scalars are text. */
export type OptionValues = Readonly<Record<string, unknown>>

/** Restrictions on which certificates from the peer CA are accepted on the peer port. */
export interface PeerRules {
  /** Keyed by the name of a removed member. Its certificates whose validity begins at or before this time (ISO 8601) are revoked. */
  readonly revoked: Readonly<Record<string, string>>
  /** The only accepted issuers, in PEM. Needed when the CA is an intermediate, whose root also signs for other uses. */
  readonly issuers?: readonly string[] | undefined
}

/** The token in the administrator's connection file. */
export interface RootToken {
  readonly hash: string
  /** When the token was found in that file. 0 if unknown. */
  readonly sinceMs: number
}

/** Ties a folder's files to its generation, since a copy arrives one file at a time and can stop halfway. */
export interface Manifest {
  readonly generation: Generation
  /** As `muster init` wrote them. What differs from these was edited on the machine. */
  readonly options: OptionValues
  /** Of the files in `SEALED_FILES`. */
  readonly digests: Readonly<Record<string, string>>
}

/** Only `muster init` changes these. An operator may edit the options, and may copy renewed certificates alone. */
const SEALED_FILES = [FolderFile.ca, FolderFile.peerCa, FolderFile.peerRules, FolderFile.rootToken] as const
const MANIFEST = v.object({ generation: GENERATION, options: RECORD, digests: recordOf(v.string(), v.string()) })
const REVOKED = v.object({ revoked: recordOf(v.string(), v.string()) })
const STAMP = /^# Version (\w+) of these options\..*\r?\n?/m
const DIGEST_CHARS = 16

/** Ignores white space, so that other line ends make no difference. */
export function digestOf(text = ''): string {
  return hash('sha256', text.replaceAll(/\s/g, '')).slice(0, DIGEST_CHARS)
}

/** @throws Error with one sentence that is meant to follow the file's name. */
export function optionsIn(text: string): OptionValues {
  const options: unknown = readYaml(text, { schema: 'failsafe', customTags: ['null'] }).toJS()
  return isRecord(options) ? options : {}
}

export function revokedIn(files: FolderTexts): PeerRules['revoked'] {
  return tryParseJson(REVOKED, files[FolderFile.peerRules])?.revoked ?? {}
}

/** Undefined if the file is missing or damaged. */
export function manifestIn(files: FolderTexts): Manifest | undefined {
  return tryParseJson(MANIFEST, files[FolderFile.manifest])
}

/** Adds the comment that ties `musterd.yaml` to its manifest. Unlike a digest of the file, it survives an edit. */
export function stampOptions(text: string, options: OptionValues): string {
  return `# Version ${versionOf(options)} of these options. Keep this line.\n${text.replace(STAMP, '')}`
}

function versionOf(options: OptionValues): string {
  return digestOf(JSON.stringify(Object.entries(options).sort()))
}

export function digestsOf(textOf: (name: string) => string | undefined): Manifest['digests'] {
  return Object.fromEntries(SEALED_FILES.map((name) => [name, digestOf(textOf(name))]))
}

/** Returns the name of a file that is not the one which the manifest lists. */
export function mismatchedFile(files: FolderTexts, { options, digests }: Manifest): string | undefined {
  const [, stamp] = STAMP.exec(files[FolderFile.options] ?? '') ?? []
  if (stamp !== versionOf(options)) return FolderFile.options
  return SEALED_FILES.find((name) => digestOf(files[name]) !== digests[name])
}

/** The generation of folders that have no manifest. Its id stands for what they trust, so it is the same for all members. */
export function generationZero(ca: string | undefined, peerCa: string | undefined, revoked: object): Generation {
  const idWith = (clientCa = ''): string => digestOf(`${clientCa}${peerCa}${Object.entries(revoked).sort()}`)
  // The oldest folders have no ca.pem.
  return { number: 0, id: idWith(ca), ancestors: ca === undefined ? [] : [idWith()], createdMs: 0, forcedMs: 0 }
}
