/**
 * Resolves the address and the certificates of the container engine from `DOCKER_HOST` and related variables. `engine-client.ts` makes the
 * connection.
 */
import { homedir } from 'node:os'
import { join } from 'node:path'
import type { Client } from 'undici'
import { RegisterError } from '../catalog/errors.ts'
import { readBytes } from '../platform/text-file.ts'
import { verifyingOptions } from '../platform/tls-trust.ts'

export const DOCKER_SOCKET = '/var/run/docker.sock'
const PORT = 2375
const PORT_TLS = 2376

/** Certificates in PEM format. Each is optional. */
export interface EngineTls {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
}

export interface EngineTarget {
  readonly origin: string
  readonly options: Client.Options
}

/**
 * @param text `unix:///path`, a path, or `tcp://host:port`, where the scheme and the port are optional.
 * @param tls If undefined, TLS is used only for an `https://` address.
 * @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS`
 */
export function engineTarget(text: string, tls?: EngineTls): EngineTarget {
  const socketPath = text.startsWith('/') ? text : /^unix:\/\/(\/.+)$/.exec(text)?.[1]
  if (socketPath !== undefined) return { origin: 'http://engine', options: { socketPath } }
  const [, scheme = 'tcp', host, port] =
    /^(?:(tcp|https?):\/\/)?(\[[0-9a-f:.]+\]|[^\s/:[\]@?#]+)(?::(\d{1,5}))?\/?$/i.exec(text) ?? []
  if (host === undefined) {
    throw settingsError(`"${text}" is not the address of a container engine: expected unix:///PATH or tcp://HOST:PORT`)
  }
  const isSecure = tls !== undefined || scheme.toLowerCase() === 'https'
  const origin = `${isSecure ? 'https' : 'http'}://${host}:${port ?? (isSecure ? PORT_TLS : PORT)}`
  if (!URL.canParse(origin)) throw settingsError(`"${text}" is not the address of a container engine: invalid port`)
  try {
    return { origin, options: { allowH2: false, ...(isSecure && { connect: verifyingOptions(tls) }) } }
  } catch (error) {
    throw settingsError(
      `cannot use the engine's certificates: ${(error as Error).message}. Check ca.pem, cert.pem and key.pem`,
    )
  }
}

/** Reads the certificates that Docker's environment variables specify. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` */
export function engineTlsFromEnv(target: string, env: NodeJS.ProcessEnv): EngineTls | undefined {
  const isSocket = target.startsWith('/') || target.startsWith('unix:')
  // As in Docker's own tools, any non-empty value enables TLS, even 0.
  if (isSocket || !env['DOCKER_TLS_VERIFY']) return undefined
  return readEngineTls(env['DOCKER_CERT_PATH'] || join(homedir(), '.docker'))
}

/** Reads the certificates in a folder such as `~/.docker`. @throws RegisterError `MUSTER_REGISTER_BAD_SETTINGS` if it has none. */
export function readEngineTls(folder: string): EngineTls {
  const read = (name: string): string | undefined => {
    try {
      return readBytes(join(folder, name)).toString()
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
      throw settingsError(`cannot read the engine's certificates: ${join(folder, name)}: ${(error as Error).message}`)
    }
  }
  const [ca, cert, key] = ['ca.pem', 'cert.pem', 'key.pem'].map(read)
  if (ca === undefined && cert === undefined) {
    throw settingsError(
      `DOCKER_TLS_VERIFY requires TLS, but "${folder}" has no ca.pem or cert.pem: set DOCKER_CERT_PATH to their folder`,
    )
  }
  return {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
  }
}

function settingsError(message: string): RegisterError {
  return new RegisterError('MUSTER_REGISTER_BAD_SETTINGS', message)
}
