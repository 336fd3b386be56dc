/** `admin/cluster.yaml`: the cluster as its administrator wants it. Commands that edit it keep its comments. */
import { readYaml, readYamlToEdit, type YamlOptions } from '../../../src/platform/yaml-text.ts'
import { parseEndpoint } from '../../../src/server/config/urls.ts'
import { CLIENT_PORT, hostOf, type Options, type Seat, withSeat } from './seats.ts'

export const DESCRIPTION_FILE = 'cluster.yaml'
export const DAYS_MAX = 3650
const DAYS_DEFAULT = 365
/** Scalars stay text: a member may be called 1 or no. */
const AS_TEXT: YamlOptions = { schema: 'failsafe', customTags: ['null'], merge: true }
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

const FIELDS = ['members', 'names', 'endpoints', 'certificate-days', ...CA_NAMES, 'plain', 'options']
const MEMBER_FIELDS = ['host', 'client-port', 'peer-port', 'peer-host', 'listen', 'names', 'options']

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

/** @throws RangeError that names the field. */
export function parseDescription(text: string): Description {
  const field = fieldsOf(documentOf(text).toJS({ mapAsMap: true }), FIELDS)
  const seats = field('members', seatsOf) ?? []
  if (seats.length === 0) throw new RangeError('members: expected at least one')
  const filesOf = (name: CaName): CaFiles => {
    const [inner, { cert, key }] = [field(name, (value) => fieldsOf(value, ['cert', 'key'])), defaultFiles(name)]
    return { cert: inner?.('cert', textOf) ?? cert, key: inner?.('key', textOf) ?? key }
  }
  return {
    seats,
    names: field('names', hostsOf) ?? [],
    endpoints: field('endpoints', (value) => listOf(value)?.map(endpointOf)),
    days: field('certificate-days', daysOf) ?? DAYS_DEFAULT,
    ca: filesOf('ca'),
    'peer-ca': filesOf('peer-ca'),
    isPlain: field('plain', switchOf) ?? false,
    options: field('options', optionsOf) ?? {},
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

function seatsOf(value: unknown): readonly Seat[] {
  let seats: readonly Seat[] = []
  for (const [name, entry] of mapOf(value)) seats = within(name, () => withSeat(seats, seatOf(name, entry)))
  return seats
}

function seatOf(name: string, entry: unknown): Seat {
  const field = fieldsOf(entry, MEMBER_FIELDS)
  const [host, peerHost] = ['host', 'peer-host'].map((key) => field(key, (value) => hostOf(textOf(value))))
  if (host === undefined) throw new RangeError('host is missing')
  const clientPort = field('client-port', Number) ?? CLIENT_PORT
  return {
    ...{ name, host, peerHost, clientPort, peerPort: field('peer-port', Number) ?? clientPort + 1 },
    listen: field('listen', (value) => hostsOf(value, true)),
    names: field('names', hostsOf),
    options: field('options', optionsOf) ?? {},
  }
}

/** @returns what reads one field. One that is missing or empty is undefined. */
function fieldsOf(
  value: unknown,
  known: readonly string[],
): <T>(name: string, read: (value: unknown) => T) => T | undefined {
  const fields = mapOf(value)
  const unknown = [...fields.keys()].find((name) => !known.includes(name))
  if (unknown !== undefined)
    throw new RangeError(`unknown field "${unknown.slice(0, 40)}"; expected ${known.join(', ')}`)
  return (name, read) => ((fields.get(name) ?? null) === null ? undefined : within(name, () => read(fields.get(name))))
}

function mapOf(value: unknown): ReadonlyMap<string, unknown> {
  if (value instanceof Map && [...value.keys()].every((key) => typeof key === 'string')) return value
  throw new RangeError('expected names, each with a colon')
}

function textOf(value: unknown): string {
  if (typeof value === 'string') return value
  throw new RangeError('expected a single value')
}

/** One value counts as a list. Undefined: it is empty. */
function listOf(value: unknown): readonly string[] | undefined {
  const items = [value].flat().map(textOf)
  return items.length === 0 ? undefined : items
}

function hostsOf(value: unknown, isToListen = false): readonly string[] | undefined {
  return listOf(value)?.map((text) => hostOf(text, isToListen))
}

function endpointOf(text: string): string {
  const { href, protocol } = parseEndpoint(text)
  if (protocol === 'https') return href
  throw new RangeError('expected https URLs, since tokens are sent to them')
}

function daysOf(value: unknown): number {
  const days = Number(value)
  if (Number.isInteger(days) && days >= 1 && days <= DAYS_MAX) return days
  throw new RangeError(`expected a whole number from 1 to ${DAYS_MAX}`)
}

function switchOf(value: unknown): boolean {
  if (value === 'true' || value === 'false') return value === 'true'
  throw new RangeError('expected true or false')
}

function optionsOf(value: unknown): Options {
  return Object.fromEntries(
    [...mapOf(value)].map(([flag, given]) => [flag, within(flag, () => listOf(given)?.join() ?? '')]),
  )
}
