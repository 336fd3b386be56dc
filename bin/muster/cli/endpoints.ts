/**
 * Resolves the endpoints of a command from flags, environment variables or DNS SRV records.
 *
 * The precedence is etcdctl's, with muster's own settings first. This file also accepts etcdctl's endpoint syntax and filters the URLs that
 * members advertise. The options are declared in `connection.ts`, and the client rejects invalid endpoints.
 */

import { existsSync, statSync } from 'node:fs'
import process from 'node:process'
import { redactLogin } from '../../../src/client/failover/endpoints.ts'
import { type ConnectionFile, readConnectionFile } from '../../../src/client/transport/connection-file.ts'
import { messageOf } from '../../../src/platform/coded-error.ts'
import { printable } from '../../../src/platform/printable.ts'
import { printNotice } from './exit.ts'
import { printHint, setHintContext } from './hints.ts'

/** etcd's current client port and its legacy one. */
const ENDPOINTS_DEFAULT = 'http://127.0.0.1:2379,http://127.0.0.1:4001'
const ENDPOINT_VARIABLES = ['ETCDCTL_ENDPOINTS', 'ETCDCTL_ENDPOINT', 'ETCDCTL_PEERS', 'ETCD_MACHINES', 'ETCD_HOST']
/** TLS comes first. Plain HTTP records are used only with `--insecure-discovery`. */
const SRV_SERVICES = [
  { name: '_etcd-client-ssl._tcp', scheme: 'https' },
  { name: '_etcd-client._tcp', scheme: 'http' },
] as const

/** The flags that select the endpoints. */
export interface EndpointFlags {
  readonly endpoints?: string
  readonly endpoint?: string
  readonly peers?: string
  readonly discoverySrv?: string
  readonly insecureDiscovery?: boolean
  /** A connection file. An empty string disables it, even if `MUSTER_CONNECTION` is set. */
  readonly connection?: string
  /** Not a flag. A command that found `endpoints` through its own flags sets this to repeat the lookup. */
  readonly findEndpoints?: (() => Promise<readonly string[]>) | undefined
}

/** The endpoints, and the name to expect in their certificates if it differs from their host names. */
export interface ResolvedEndpoints extends Pick<EndpointFlags, 'findEndpoints'> {
  readonly endpoints: readonly string[]
  readonly servername: string | undefined
}

/** Whether any flag selects the endpoints. */
export function hasEndpointFlags({ endpoints, endpoint, peers, discoverySrv, connection }: EndpointFlags): boolean {
  return Boolean(endpoints || endpoint || peers || discoverySrv || connection)
}

/** Whether any environment variable selects the endpoints. */
export function hasEndpointVariables(): boolean {
  return (
    (musterEnv('ENDPOINTS') ?? musterEnv('CONNECTION')) !== undefined ||
    firstEnv('ETCDCTL_DISCOVERY_SRV', ...ENDPOINT_VARIABLES) !== undefined
  )
}

/** The contents of a connection file (JSON with endpoints, a CA and a token), as they were when the file was first read. */
export interface LoadedConnectionFile extends ConnectionFile {
  /** Undefined if the file cannot be read again, as with a pipe. */
  readonly file: string | undefined
}

/** Caches the connection file, because a pipe can be read only once. */
let cachedConnectionFile: { readonly name: string; readonly connection: LoadedConnectionFile } | undefined

/**
 * Returns the connection file if it is the source of a given setting. The precedence is: the setting's flag, `--connection`, the setting's
 * `MUSTER_` variable, `MUSTER_CONNECTION`, etcdctl's variables.
 *
 * @param flag Truthy if a flag gives the setting.
 * @param envValue Truthy if a `MUSTER_` variable gives the setting.
 * @throws RangeError
 */
export function connectionFileFor(
  flags: EndpointFlags,
  flag: unknown,
  envValue: unknown,
): LoadedConnectionFile | undefined {
  const name = flags.connection ?? (envValue ? undefined : musterEnv('CONNECTION'))
  if (flag || !name) return undefined
  if (cachedConnectionFile?.name !== name)
    cachedConnectionFile = {
      name,
      connection: { ...readConnectionFile(name), file: isRereadable(name) ? name : undefined },
    }
  return cachedConnectionFile.connection
}

/** Whether a file can be read more than once. A pipe, as from `<(command)`, cannot. */
export function isRereadable(file: string | undefined): boolean {
  return file !== undefined && existsSync(file) && statSync(file).isFile()
}

/** Resolves the endpoints from the connection file, DNS, flags or variables. @throws RangeError when the SRV lookup fails. */
export async function resolveEndpoints(flags: EndpointFlags): Promise<ResolvedEndpoints> {
  const named = connectionFileFor(flags, hasEndpointFlags({ ...flags, connection: '' }), musterEnv('ENDPOINTS'))
  if (named !== undefined) {
    const { endpoints, file } = named
    const findEndpoints = file === undefined ? undefined : async () => readConnectionFile(file).endpoints
    return { endpoints, findEndpoints, servername: undefined }
  }
  const domain = flags.discoverySrv || firstEnv('ETCDCTL_DISCOVERY_SRV')
  const insecure = flags.insecureDiscovery === true || firstEnv('ETCDCTL_INSECURE_DISCOVERY') !== undefined
  const found = domain === undefined ? [] : await discoverBySrv(domain, insecure)
  const endpoints = found.length > 0 ? found : parseEndpoints(configuredEndpoints(flags))
  setHintContext({ usesDefaultEndpoints: !hasEndpointFlags(flags) && !hasEndpointVariables() })
  const findEndpoints = domain === undefined ? flags.findEndpoints : () => discoverBySrv(domain, insecure, false)
  return { endpoints, findEndpoints, servername: insecure ? undefined : domain }
}

/**
 * Converts an endpoint list in any form that etcdctl accepts to the form that the client accepts. Like etcdctl, it skips unusable
 * endpoints, and it prints a message for each. If none is usable, all are returned, so that the client reports the problem.
 */
export function parseEndpoints(list: string): readonly string[] {
  const all = splitList(list).map(normalizeEndpoint)
  const isUsable = (url: string): boolean => /^(https?:\/\/)?[^/@]+(\/[^/@]+)*$/i.test(url)
  if (!all.some(isUsable)) return all
  for (const url of all)
    if (!isUsable(url)) printNotice(`skipping the endpoint ${redactLogin(url)}: expected http://HOST:PORT`)
  return all.filter(isUsable)
}

/** Removes the parts that etcdctl ignores: quotes, credentials, trailing slashes and a query. A missing host becomes 127.0.0.1. */
function normalizeEndpoint(endpoint: string): string {
  const [, scheme = '', login, address = ''] = /^"?(?:(https?:\/\/)|\/\/)?([^/?#]*@)?(.*?)"?$/is.exec(endpoint) ?? []
  // The password contains a slash or a question mark. Cutting there would turn the username into the host.
  if (/^[^/?#]*[/?#].*@/s.test(address)) return endpoint
  if (login !== undefined) printHint('a login in an endpoint is ignored: use --username')
  return scheme + address.replace(/\/*([?#].*)?$/s, '').replace(/^(?=:\d+$)/, '127.0.0.1')
}

/** Splits a comma-separated list and drops empty items, unless all are empty. */
export function splitList(text: string): readonly string[] {
  const parts = text.split(',').map((part) => part.trim())
  const given = parts.filter((part) => part !== '')
  return given.length === 0 ? parts : given
}

/**
 * Filters the URLs that members advertise. If all given endpoints are https, http URLs are skipped, so that a member cannot cause
 * credentials or writes to be sent unencrypted. Each skipped URL is reported once on standard error.
 */
export class AdvertisedUrlFilter {
  readonly #requiresHttps: boolean
  readonly #warnedUrls = new Set<string>()

  /** @param given The endpoints that the user specified. */
  constructor(given: readonly string[]) {
    this.#requiresHttps = given.every((url) => url.startsWith('https:'))
  }

  allows(url: string): boolean {
    if (!this.#requiresHttps || !url.startsWith('http:')) return true
    if (!this.#warnedUrls.has(url)) {
      this.#warnedUrls.add(url)
      printNotice(`not asking ${url}, which a member publishes: the endpoints given are https`)
    }
    return false
  }
}

/** Returns the environment variable `MUSTER_<name>`. An empty value counts as unset. */
export function musterEnv(name: string): string | undefined {
  return firstEnv(`MUSTER_${name}`)
}

/** Returns the first of these environment variables that is set and not empty. */
export function firstEnv(...names: readonly string[]): string | undefined {
  return names.map((name) => process.env[name]).find((text) => text !== undefined && text !== '')
}

function configuredEndpoints(flags: EndpointFlags): string {
  const flag = flags.endpoints || flags.endpoint || flags.peers
  const named = flag || musterEnv('ENDPOINTS')
  return named ?? firstEnv(...ENDPOINT_VARIABLES) ?? ENDPOINTS_DEFAULT
}

async function discoverBySrv(domain: string, insecure: boolean, shouldWarn = true): Promise<readonly string[]> {
  const failures: string[] = []
  const endpoints: string[] = []
  for (const { name, scheme } of SRV_SERVICES) {
    try {
      const { default: dns } = await import('node:dns/promises')
      const records = await dns.resolveSrv(`${name}.${domain}`)
      for (const { name: host, port } of records) endpoints.push(`${scheme}://${host.replace(/\.$/, '')}:${port}`)
    } catch (error) {
      failures.push(messageOf(error))
    }
  }
  if (failures.length === SRV_SERVICES.length) throw new RangeError(`dns lookup errors: ${failures.join(' and ')}`)
  return endpoints.filter((endpoint) => {
    if (insecure || endpoint.startsWith('https:')) return true
    if (shouldWarn) process.stderr.write(`ignoring discovered insecure endpoint "${printable(endpoint)}"\n`)
    return false
  })
}
