/** `admin/cluster.yaml`: the cluster as its administrator wants it. Commands that edit it keep its comments. */
import * as v from 'valibot'
import { parseWith } from '../../../src/platform/schema.ts'
import { readYaml, readYamlToEdit } from '../../../src/platform/yaml-text.ts'
import { parseEndpoint } from '../../../src/server/config/urls.ts'
import { AS_TEXT, converted, fields, named, readTextYaml } from '../cli/yaml-schema.ts'
import { CLIENT_PORT, hostOf, type Options, type Seat, withSeat } from './seats.ts'

export const DESCRIPTION_FILE = 'cluster.yaml'
export const DAYS_MAX = 3650
const DAYS_DEFAULT = 365
/** Clients trust the first, which signs only servers. Members trust the second, so nothing that a client has opens a peer port. */
export const CA_NAMES = ['ca', 'peer-ca'] as const
export type CaName = (typeof CA_NAMES)[number]

/** Paths, relative to the administrator's folder. */
export interface CaFiles {
  readonly cert: string
  readonly key: string
}

export interface Description extends Readonly<Record<CaName, CaFiles>> {
  readonly seats: readonly Seat[]
  readonly names: readonly string[]
  /** Undefined: those of the members. */
  readonly endpoints: readonly string[] | undefined
  readonly days: number
  /** The cluster is on its way to TLS, and still serves without it too. */
  readonly isPlain: boolean
  readonly options: Options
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
  converted((text: string) => hostOf(text)),
)
const PORT = v.optional(v.pipe(TEXT, v.transform(Number)))

/** One value counts as a list. Undefined: it is empty. */
function listOf(item: v.GenericSchema<string>) {
  return v.pipe(
    v.optional(v.unknown(), []),
    v.transform((value) => [value].flat()),
    v.array(item),
    v.transform((items) => (items.length === 0 ? undefined : items)),
  )
}

const OPTIONS = v.pipe(
  named(listOf(TEXT)),
  v.transform(
    (options): Options => Object.fromEntries([...options].map(([flag, values = []]) => [flag, values.join()])),
  ),
)
const MEMBER = fields({
  host: HOST,
  'client-port': PORT,
  'peer-port': PORT,
  'peer-host': v.optional(HOST),
  listen: listOf(
    v.pipe(
      TEXT,
      converted((text: string) => hostOf(text, true)),
    ),
  ),
  names: listOf(HOST),
  options: OPTIONS,
})
const CA = fields({ cert: v.exactOptional(TEXT), key: v.exactOptional(TEXT) })
const DESCRIPTION = fields({
  members: named(MEMBER),
  names: listOf(HOST),
  endpoints: listOf(v.pipe(TEXT, converted(endpointOf))),
  'certificate-days': v.pipe(v.optional(TEXT, `${DAYS_DEFAULT}`), converted(daysOf)),
  ca: CA,
  'peer-ca': CA,
  plain: v.optional(v.picklist(['true', 'false'], 'expected true or false')),
  options: OPTIONS,
})

export function defaultFiles(name: string): CaFiles {
  return { cert: `${name}.pem`, key: `${name}-key.pem` }
}

export function newDescription(seats: readonly Seat[]): string {
  return edited(TEMPLATE, ['members'], new Map(seats.map((seat) => [seat.name, entryOf(seat)])))
}

/** What stands under the name of a member. */
export function entryOf({ host, peerHost = host, clientPort, peerPort }: Seat): object {
  return {
    host,
    ...(peerHost !== host && { 'peer-host': peerHost }),
    ...(clientPort !== CLIENT_PORT && { 'client-port': `${clientPort}` }),
    ...(peerPort !== clientPort + 1 && { 'peer-port': `${peerPort}` }),
  }
}

/** The YAML with one value set. Undefined removes it. */
export function edited(text: string, path: readonly string[], value: string | object | undefined): string {
  const document = readYamlToEdit(text, AS_TEXT)
  if (value === undefined) document.deleteIn(path)
  else document.setIn(path, value)
  return document.toString({ lineWidth: 0 })
}

export function documentOf(text: string): ReturnType<typeof readYaml> {
  return readYaml(text, AS_TEXT)
}

/** Throws an error that names the field. */
export function parseDescription(text: string): Description {
  const given = parseWith(DESCRIPTION, readTextYaml(text))
  if (given.members.size === 0) throw new RangeError('members: expected at least one')
  let seats: readonly Seat[] = []
  for (const [name, member] of given.members) {
    const {
      'client-port': clientPort = CLIENT_PORT,
      'peer-port': peerPort = clientPort + 1,
      'peer-host': peerHost,
      ...rest
    } = member
    seats = within(`members: ${name}`, () => withSeat(seats, { name, clientPort, peerPort, peerHost, ...rest }))
  }
  return {
    seats,
    names: given.names ?? [],
    endpoints: given.endpoints,
    days: given['certificate-days'],
    ca: { ...defaultFiles('ca'), ...given.ca },
    'peer-ca': { ...defaultFiles('peer-ca'), ...given['peer-ca'] },
    isPlain: given.plain === 'true',
    options: given.options,
  }
}

/** Puts the place in front of an error. */
export function within<T>(place: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new RangeError(`${place}: ${(error as Error).message}`, { cause: error })
  }
}

function endpointOf(text: string): string {
  const { href, protocol } = parseEndpoint(text)
  if (protocol === 'https') return href
  throw new RangeError('expected https URLs, since tokens are sent to them')
}

function daysOf(value: string): number {
  const days = Number(value)
  if (Number.isInteger(days) && days >= 1 && days <= DAYS_MAX) return days
  throw new RangeError(`expected a whole number from 1 to ${DAYS_MAX}`)
}
