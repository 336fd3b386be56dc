/**
 * Parses and edits the cluster description, `admin/cluster.yaml`, in which the operator declares the members and their settings. Edits
 * preserve its comments.
 */
import * as v from 'valibot'
import { parseWith } from '../../platform/schema.ts'
import { convertWith, nameMap, objectOf, readYamlAsStrings, STRING_SCALAR_OPTIONS } from '../../platform/yaml-schema.ts'
import { readYamlToEdit } from '../../platform/yaml-text.ts'
import { parseEndpoint } from '../../server/config/urls.ts'
import { appendSpec, CLIENT_PORT, type MemberSpec, type MusterdOptions, parseHost } from './member-spec.ts'

export const DESCRIPTION_FILE = 'cluster.yaml'
export const CERTIFICATE_DAYS_MAX = 3650
const DAYS_DEFAULT = 365
/**
 * Clients trust the first CA, which signs only server certificates. Members trust the second, so no client certificate is accepted on a
 * peer port.
 */
export const CA_NAMES = ['ca', 'peer-ca'] as const
export type CaName = (typeof CA_NAMES)[number]

/** Paths relative to the `admin` folder. */
export interface CaFiles {
  readonly cert: string
  readonly key: string
}

export interface ClusterDescription extends Readonly<Record<CaName, CaFiles>> {
  readonly memberSpecs: readonly MemberSpec[]
  readonly extraClientHosts: readonly string[]
  /** The endpoints for connection files. If undefined, the members' client URLs are used. */
  readonly endpoints: readonly string[] | undefined
  readonly certificateDays: number
  /** The cluster is migrating to TLS and still serves plain HTTP too. */
  readonly allowsPlainHttp: boolean
  readonly options: MusterdOptions
}

const TEMPLATE = `# The description of this cluster. After a change, run: muster init
# docs/init.md explains the fields.

# A member may also have: client-port, peer-port, peer-host, listen, names, options.
members:
  first: {}

# Further names and addresses by which clients reach every member, such as a load balancer's.
names: []

certificate-days: ${DAYS_DEFAULT}

# Each key signs, and all certificates in its file are trusted. On a running cluster, use muster init --replace-ca.
ca: { cert: ca.pem, key: ca-key.pem }
peer-ca: { cert: peer-ca.pem, key: peer-ca-key.pem }

# Options of musterd for all members.
options: {}
`

const TEXT = v.string('expected a single value')
const HOST = v.pipe(
  TEXT,
  convertWith((text: string) => parseHost(text)),
)
const PORT = v.optional(v.pipe(TEXT, v.transform(Number)))

/** A list schema that also accepts a single value. An empty list becomes undefined. */
function listOf(item: v.GenericSchema<string>) {
  return v.pipe(
    v.optional(v.unknown(), []),
    v.transform((value) => [value].flat()),
    v.array(item),
    v.transform((items) => (items.length === 0 ? undefined : items)),
  )
}

const OPTIONS = v.pipe(
  nameMap(listOf(TEXT)),
  v.transform(
    (options): MusterdOptions => Object.fromEntries([...options].map(([flag, values = []]) => [flag, values.join()])),
  ),
)
const MEMBER = objectOf({
  host: HOST,
  'client-port': PORT,
  'peer-port': PORT,
  'peer-host': v.optional(HOST),
  listen: listOf(
    v.pipe(
      TEXT,
      convertWith((text: string) => parseHost(text, true)),
    ),
  ),
  names: listOf(HOST),
  options: OPTIONS,
})
const CA = objectOf({ cert: v.exactOptional(TEXT), key: v.exactOptional(TEXT) })
const DESCRIPTION = objectOf({
  members: nameMap(MEMBER),
  names: listOf(HOST),
  endpoints: listOf(v.pipe(TEXT, convertWith(parseHttpsEndpoint))),
  'certificate-days': v.pipe(v.optional(TEXT, `${DAYS_DEFAULT}`), convertWith(parseDays)),
  ca: CA,
  'peer-ca': CA,
  plain: v.optional(v.picklist(['true', 'false'], 'expected true or false')),
  options: OPTIONS,
})

export function defaultCaFiles(name: string): CaFiles {
  return { cert: `${name}.pem`, key: `${name}-key.pem` }
}

export function newDescriptionText(memberSpecs: readonly MemberSpec[]): string {
  return setYamlValue(TEMPLATE, ['members'], new Map(memberSpecs.map((spec) => [spec.name, memberEntryOf(spec)])))
}

/** Returns a member's entry in `cluster.yaml`, without default values. */
export function memberEntryOf({ host, peerHost = host, clientPort, peerPort }: MemberSpec): object {
  return {
    host,
    ...(peerHost !== host && { 'peer-host': peerHost }),
    ...(clientPort !== CLIENT_PORT && { 'client-port': `${clientPort}` }),
    ...(peerPort !== clientPort + 1 && { 'peer-port': `${peerPort}` }),
  }
}

/** Returns the YAML text with one value set. An undefined value removes the field. */
export function setYamlValue(text: string, path: readonly string[], value: unknown): string {
  const document = readYamlToEdit(text, STRING_SCALAR_OPTIONS)
  if (value === undefined) document.deleteIn(path)
  else document.setIn(path, document.createNode(value))
  return document.toString({ lineWidth: 0 })
}

/** Throws an error that names the invalid field. */
export function parseDescription(text: string): ClusterDescription {
  const parsed = parseWith(DESCRIPTION, readYamlAsStrings(text))
  if (parsed.members.size === 0) throw new RangeError('members: expected at least one')
  let memberSpecs: readonly MemberSpec[] = []
  for (const [name, member] of parsed.members) {
    const {
      'client-port': clientPort = CLIENT_PORT,
      'peer-port': peerPort = clientPort + 1,
      'peer-host': peerHost,
      ...rest
    } = member
    memberSpecs = withErrorContext(`members: ${name}`, () =>
      appendSpec(memberSpecs, { name, clientPort, peerPort, peerHost, ...rest }),
    )
  }
  return {
    memberSpecs,
    extraClientHosts: parsed.names ?? [],
    endpoints: parsed.endpoints,
    certificateDays: parsed['certificate-days'],
    ca: { ...defaultCaFiles('ca'), ...parsed.ca },
    'peer-ca': { ...defaultCaFiles('peer-ca'), ...parsed['peer-ca'] },
    allowsPlainHttp: parsed.plain === 'true',
    options: parsed.options,
  }
}

/** Runs `read`, and prefixes the message of any error with `context`. */
export function withErrorContext<T>(context: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new RangeError(`${context}: ${(error as Error).message}`, { cause: error })
  }
}

function parseHttpsEndpoint(text: string): string {
  const { href, protocol } = parseEndpoint(text)
  if (protocol === 'https') return href
  throw new RangeError('expected https URLs, since tokens are sent to them')
}

function parseDays(value: string): number {
  const certificateDays = Number(value)
  if (Number.isInteger(certificateDays) && certificateDays >= 1 && certificateDays <= CERTIFICATE_DAYS_MAX)
    return certificateDays
  throw new RangeError(`expected a whole number from 1 to ${CERTIFICATE_DAYS_MAX}`)
}
