/**
 * Which servers a command talks to: from its flags, from variables, from DNS.
 *
 * Owns: the order in which these are asked, which is etcdctl's with ours in front; which of the URLs that members publish may be
 * asked; the forms in which etcdctl takes them. Leaves to others: the options themselves (connection), refusing what is no endpoint (the client).
 */

import { existsSync, statSync } from 'node:fs'
import process from 'node:process'
import { redactLogin } from '../../../src/client/failover/endpoints.ts'
import { type ConnectionFile, readConnection } from '../../../src/client/transport/connection-file.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import { printable } from '../../../src/platform/printable.ts'
import { say } from './exit.ts'
import { hint, noteConnection } from './hints.ts'

/** Where etcd listens, today and as it did at first. */
const ENDPOINTS_DEFAULT = 'http://127.0.0.1:2379,http://127.0.0.1:4001'
const ENDPOINT_VARIABLES = ['ETCDCTL_ENDPOINTS', 'ETCDCTL_ENDPOINT', 'ETCDCTL_PEERS', 'ETCD_MACHINES', 'ETCD_HOST']
/** Secure first: whatever is insecure counts only when it is asked for. */
const SERVICES = [
  { name: '_etcd-client-ssl._tcp', scheme: 'https' },
  { name: '_etcd-client._tcp', scheme: 'http' },
] as const

/** The flags that say which servers. */
export interface EndpointFlags {
  readonly endpoints?: string
  readonly endpoint?: string
  readonly peers?: string
  readonly discoverySrv?: string
  readonly insecureDiscovery?: boolean
  /** A connection file. Empty: none, whatever the variable says. */
  readonly connection?: string
  /** No flag: where a command has found `endpoints` by flags of its own, and can do so again. */
  readonly findEndpoints?: (() => Promise<readonly string[]>) | undefined
}

/** Servers, and the name that their certificates have to carry where it is not their own. */
export interface Servers extends Pick<EndpointFlags, 'findEndpoints'> {
  readonly endpoints: readonly string[]
  readonly servername: string | undefined
}

/** Whether the flags say which servers. */
export function areServersGiven({ endpoints, endpoint, peers, discoverySrv, connection }: EndpointFlags): boolean {
  return Boolean(endpoints || endpoint || peers || discoverySrv || connection)
}

/** Whether a variable says it. */
export function areServersInVariables(): boolean {
  return (
    (ourVariable('ENDPOINTS') ?? ourVariable('CONNECTION')) !== undefined ||
    variable('ETCDCTL_DISCOVERY_SRV', ...ENDPOINT_VARIABLES) !== undefined
  )
}

/** A connection file, as it was when it was first read. */
export interface NamedConnection extends ConnectionFile {
  /** Undefined: it cannot be read again. */
  readonly file: string | undefined
}

/** A pipe can be read only once. */
let lastRead: { readonly name: string; readonly connection: NamedConnection } | undefined

/**
 * The connection file, if it is what counts for one setting. Flags come before variables, and among either the file comes last. The
 * variables of etcdctl come after all of ours.
 *
 * @param flag and `own`: whether a flag, and a variable of ours, gives that setting. @throws RangeError
 */
export function connectionFor(flags: EndpointFlags, flag: unknown, own: unknown): NamedConnection | undefined {
  const name = flags.connection ?? (own ? undefined : ourVariable('CONNECTION'))
  if (flag || !name) return undefined
  if (lastRead?.name !== name)
    lastRead = { name, connection: { ...readConnection(name), file: isRereadable(name) ? name : undefined } }
  return lastRead.connection
}

/** A pipe, as from `<(command)`, is not. */
export function isRereadable(file: string | undefined): boolean {
  return file !== undefined && existsSync(file) && statSync(file).isFile()
}

/** Asks flags, variables and DNS, in this order. @throws RangeError when DNS knows no server of a domain. */
export async function serversOf(flags: EndpointFlags): Promise<Servers> {
  const named = connectionFor(flags, areServersGiven({ ...flags, connection: '' }), ourVariable('ENDPOINTS'))
  if (named !== undefined) {
    const { endpoints, file } = named
    const findEndpoints = file === undefined ? undefined : async () => readConnection(file).endpoints
    return { endpoints, findEndpoints, servername: undefined }
  }
  const domain = flags.discoverySrv || variable('ETCDCTL_DISCOVERY_SRV')
  const insecure = flags.insecureDiscovery === true || variable('ETCDCTL_INSECURE_DISCOVERY') !== undefined
  const found = domain === undefined ? [] : await discover(domain, insecure)
  const endpoints = found.length > 0 ? found : endpointsIn(namedEndpoints(flags))
  noteConnection({ usesDefaults: !areServersGiven(flags) && !areServersInVariables() })
  const findEndpoints = domain === undefined ? flags.findEndpoints : () => discover(domain, insecure, false)
  return { endpoints, findEndpoints, servername: insecure ? undefined : domain }
}

/**
 * The endpoints of a list in any form that etcdctl takes, as the client takes them. etcdctl goes on to the next endpoint where one is
 * unusable, so those are left out, with a message. If none is usable, all are returned, and the client says what is wrong.
 */
export function endpointsIn(list: string): readonly string[] {
  const all = listOf(list).map(normalized)
  const isUsable = (url: string): boolean => /^(https?:\/\/)?[^/@]+(\/[^/@]+)*$/i.test(url)
  if (!all.some(isUsable)) return all
  for (const url of all) if (!isUsable(url)) say(`skipping the endpoint ${redactLogin(url)}: expected http://HOST:PORT`)
  return all.filter(isUsable)
}

/** Without what etcdctl ignores: quotes, a login, slashes at the end, a query. A missing host is this machine. */
function normalized(endpoint: string): string {
  const [, scheme = '', login, address = ''] = /^"?(?:(https?:\/\/)|\/\/)?([^/?#]*@)?(.*?)"?$/is.exec(endpoint) ?? []
  // A password with a slash or a question mark in it: cutting there would make a host of the user's name.
  if (/^[^/?#]*[/?#].*@/s.test(address)) return endpoint
  if (login !== undefined) hint('a login in an endpoint is ignored: use --username')
  return scheme + address.replace(/\/*([?#].*)?$/s, '').replace(/^(?=:\d+$)/, '127.0.0.1')
}

/** What stands between the commas; nothing between two of them, or behind the last, is nothing. */
export function listOf(text: string): readonly string[] {
  const parts = text.split(',').map((part) => part.trim())
  const given = parts.filter((part) => part !== '')
  return given.length === 0 ? parts : given
}

/**
 * Which URLs that members publish may be asked: where all that were given are https, none of http, for neither credentials nor a change
 * go out in the clear because a member says so. Standard error hears once of each that is left out.
 */
export class PublishedUrls {
  readonly #isSecure: boolean
  readonly #told = new Set<string>()

  /** @param given what the user named. */
  constructor(given: readonly string[]) {
    this.#isSecure = given.every((url) => url.startsWith('https:'))
  }

  mayAsk(url: string): boolean {
    if (!this.#isSecure || !url.startsWith('http:')) return true
    if (!this.#told.has(url)) {
      this.#told.add(url)
      say(`not asking ${url}, which a member publishes: the endpoints given are https`)
    }
    return false
  }
}

/** The value of a variable of ours, named without its prefix. Empty counts as not set. */
export function ourVariable(name: string): string | undefined {
  return variable(`MUSTER_${name}`)
}

/** The value of the first of these variables that is set, likewise. */
export function variable(...names: readonly string[]): string | undefined {
  return names.map((name) => process.env[name]).find((text) => text !== undefined && text !== '')
}

function namedEndpoints(flags: EndpointFlags): string {
  const flag = flags.endpoints || flags.endpoint || flags.peers
  const named = flag || ourVariable('ENDPOINTS')
  return named ?? variable(...ENDPOINT_VARIABLES) ?? ENDPOINTS_DEFAULT
}

async function discover(domain: string, insecure: boolean, isFirst = true): Promise<readonly string[]> {
  const failures: string[] = []
  const endpoints: string[] = []
  for (const { name, scheme } of SERVICES) {
    try {
      const { default: dns } = await import('node:dns/promises')
      const records = await dns.resolveSrv(`${name}.${domain}`)
      for (const { name: host, port } of records) endpoints.push(`${scheme}://${host.replace(/\.$/, '')}:${port}`)
    } catch (error) {
      failures.push(messageOf(error))
    }
  }
  if (failures.length === SERVICES.length) throw new RangeError(`dns lookup errors: ${failures.join(' and ')}`)
  return endpoints.filter((endpoint) => {
    if (insecure || endpoint.startsWith('https:')) return true
    if (isFirst) process.stderr.write(`ignoring discovered insecure endpoint "${printable(endpoint)}"\n`)
    return false
  })
}
