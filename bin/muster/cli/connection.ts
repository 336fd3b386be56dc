/**
 * The global options that select a cluster and configure the connection to it.
 *
 * This file defines their names, environment variables and defaults, and reads the files that they name. It accepts the names of both
 * etcdctl v2 and v3, so that existing scripts and environments keep working. Endpoints are resolved in `endpoints.ts`, and the password
 * prompt is in `password.ts`. A connection file (`--connection`) is a JSON file with endpoints, a CA and a token.
 *
 * `MUSTER_CA_FILE`, `MUSTER_CERT_FILE` and `MUSTER_KEY_FILE` configure the server and are not read here.
 */

import { existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import process from 'node:process'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { ADMIN_FOLDER } from '../../../src/client/cluster/new-member.ts'
import type { ClientLogger, ClientOptions } from '../../../src/client/options.ts'
import { type ClientTls, readPassword, readToken } from '../../../src/client/transport/credentials.ts'
import { BOOTSTRAP_MARKER } from '../../../src/member-folder/marker.ts'
import { TIMER_MS_MAX } from '../../../src/platform/sleeper.ts'
import { readBytes, TextError } from '../../../src/platform/text-file.ts'
import {
  connectionFileFor,
  type EndpointFlags,
  firstEnv,
  isRereadable,
  musterEnv,
  parseEndpoints,
  resolveEndpoints,
} from './endpoints.ts'
import { printNotice } from './exit.ts'
import { allowTimeUnit, parseGoDurationMs } from './go-values.ts'
import { setHintContext } from './hints.ts'
import type { StaleFlags } from './stale.ts'

/** The parsed global options, as returned by `command.optsWithGlobals()`. */
export interface ConnectionFlags extends EndpointFlags, StaleFlags {
  /** `USER[:PASSWORD]`. */
  readonly username?: string
  /** An alternative to `username`, which takes precedence. */
  readonly user?: string
  readonly passwordFile?: string
  readonly tokenFile?: string
  readonly caFile?: string
  readonly certFile?: string
  readonly keyFile?: string
  /** Timeout of one request, in milliseconds. 0 means no limit. */
  readonly timeout?: number
  /** Timeout of a whole etcdctl-compatible command, in milliseconds. */
  readonly totalTimeout?: number
  /** False with `--no-sync`. */
  readonly sync?: boolean
  readonly debug?: boolean
  /** Some commands have this flag. */
  readonly dryRun?: boolean
  /** The output format: `simple`, `extended` or `json`. */
  readonly output?: string
}

/** PEM files. */
interface TlsFiles {
  readonly caFile: string | undefined
  readonly certFile: string | undefined
  readonly keyFile: string | undefined
}

/** The contents of the PEM files. */
interface TlsTexts {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
}

/** The client's logger for commands that have no log of their own. */
const STDERR_LOGGER: ClientLogger = {
  debug: () => {},
  warn: (fields, message) => printNotice('reason' in fields ? `${message} (${fields.reason})` : message),
}

/** Adds the options that all commands share. They are accepted before and after the command name. */
export function addGlobalOptions(program: Command): Command {
  const options = [
    new Option('--connection <FILE>', 'file with endpoints, CA and token, from muster init (or MUSTER_CONNECTION)'),
    new Option(
      '--endpoints <URLS>',
      'client URLs, comma-separated (default: 127.0.0.1, ports 2379 and 4001)',
    ).argParser(notEmpty),
    new Option('-C, --peers <URLS>', 'the same as --endpoints').argParser(notEmpty).hideHelp(),
    new Option('--endpoint <URLS>', 'the same as --endpoints').argParser(notEmpty).hideHelp(),
    new Option('-u, --username <USER[:PASSWORD]>', 'log in as this user; prompts if the password is missing'),
    new Option('--user <USER[:PASSWORD]>', 'the same as --username').hideHelp(),
    new Option('--password-file <FILE>', "file with that user's password; read again when it changes"),
    new Option('--token-file <FILE>', 'log in with the token in this file; read again when it changes'),
    new Option('--cacert, --ca-file <FILE>', 'CA certificate that verifies the servers (PEM)'),
    new Option('--cert, --cert-file <FILE>', 'client certificate (PEM)'),
    new Option('--key, --key-file <FILE>', 'private key of the client certificate (PEM)'),
    new Option('-o, --output <FORMAT>', 'simple, extended or json (default: simple)'),
    new Option('--timeout <DURATION>', 'timeout of one request, such as 500ms (default: 2s)').argParser(
      parseGoDurationMs,
    ),
    new Option('--total-timeout <DURATION>', 'timeout of the command, except for watches (default: 5s)').argParser(
      parseGoDurationMs,
    ),
    new Option('--allow-stale', 'exit with 0 even if no member can confirm that its data is current'),
    new Option('--no-sync', 'use only the given endpoints, not those that members advertise'),
    new Option('-D, --discovery-srv <DOMAIN>', 'find the endpoints in the SRV records of this domain'),
    new Option('--insecure-discovery', 'also accept SRV records of endpoints without TLS'),
    new Option('--debug', 'print each request as a curl command'),
  ]
  for (const option of options) program.addOption(option)
  return program
}

/**
 * Builds client options from the flags, falling back to environment variables. May prompt for a password.
 * @param promptStream Where the password prompt is written.
 * @throws RangeError when a file cannot be read or the SRV lookup fails.
 */
export async function resolveClientOptions(
  flags: ConnectionFlags,
  promptStream: NodeJS.WriteStream = process.stderr,
): Promise<ClientOptions> {
  const { endpoints, servername, findEndpoints } = await resolveEndpoints(flags)
  const auth = resolveTokenAuth(flags, endpoints) ?? (await resolvePasswordAuth(flags, promptStream))
  setHintContext({ hasLogin: auth !== undefined })
  const tls = {
    ...loadClientTls(flags),
    ...(servername === undefined ? {} : { servername }),
  }
  if (tls.connectionFile !== undefined && flags.dryRun !== true) await noticeFounding(tls.connectionFile, endpoints)
  return {
    endpoints,
    tls,
    logger: STDERR_LOGGER,
    ...(flags.sync === false ? { syncMs: 0 } : {}),
    ...(findEndpoints === undefined ? {} : { findEndpoints }),
    ...(auth === undefined ? {} : { auth }),
    ...(flags.timeout === undefined || flags.timeout === 0 ? {} : { timeoutMs: clampTimerMs(flags.timeout) }),
  }
}

/** If the connection file is in an admin folder that has never seen its cluster run, the first response is recorded there. */
async function noticeFounding(connectionFile: string, endpoints: readonly string[]): Promise<void> {
  const folder = dirname(resolve(connectionFile))
  if (basename(folder) !== ADMIN_FOLDER || existsSync(join(folder, BOOTSTRAP_MARKER))) return
  const { markFoundedOnResponse } = await import('../../../src/init/mark-founded.ts')
  markFoundedOnResponse(dirname(folder), endpoints)
}

/** Rounds a duration up and caps it at the longest delay that a timer supports. */
function clampTimerMs(ms: number): number {
  return Math.min(TIMER_MS_MAX, Math.ceil(ms))
}

/** Returns the CA of the connection file, unless a flag or variable overrides it. */
export function connectionFileCa(flags: ConnectionFlags): ClientTls | undefined {
  const { ca, file } = connectionFileFor(flags, flags.caFile, musterEnv('CACERT')) ?? {}
  return ca === undefined ? undefined : { ca, ...(file === undefined ? {} : { connectionFile: file }) }
}

/** Returns the client certificate and the trusted CA. @throws RangeError when a file cannot be read. */
export function loadClientTls(flags: ConnectionFlags): ClientTls {
  const ca = connectionFileCa(flags)
  return { ...readTls({ ...tlsFilesOf(flags), ...(ca && { caFile: undefined }) }), ...ca }
}

/** Returns the TLS files named by flags or environment variables. */
export function tlsFilesOf(flags: ConnectionFlags): TlsFiles {
  return {
    caFile: flags.caFile || (musterEnv('CACERT') ?? firstEnv('ETCDCTL_CA_FILE', 'ETCDCTL_CACERT')),
    certFile: flags.certFile || (musterEnv('CERT') ?? firstEnv('ETCDCTL_CERT_FILE', 'ETCDCTL_CERT')),
    keyFile: flags.keyFile || (musterEnv('KEY') ?? firstEnv('ETCDCTL_KEY_FILE', 'ETCDCTL_KEY')),
  }
}

/**
 * Builds client options for the source cluster of an import. Environment variables do not apply to it. @throws RangeError when a file
 * cannot be read.
 */
export async function resolveSourceClientOptions(flags: SourceClusterFlags, endpoints: string): Promise<ClientOptions> {
  const auth =
    flags.fromUsername === undefined ? undefined : await promptIfNoPassword(flags.fromUsername, process.stderr)
  const tls = readTls({ caFile: flags.fromCaFile, certFile: flags.fromCertFile, keyFile: flags.fromKeyFile })
  return {
    endpoints: parseEndpoints(endpoints),
    tls,
    logger: STDERR_LOGGER,
    syncMs: 0,
    ...(auth === undefined ? {} : { auth }),
  }
}

/** The flags for the source cluster of an import. */
export interface SourceClusterFlags {
  readonly fromUsername?: string
  readonly fromCaFile?: string
  readonly fromCertFile?: string
  readonly fromKeyFile?: string
}

/** Adds the login and TLS options for the source cluster of an import. */
export function addSourceOptions(command: Command): Command {
  return command
    .option('--from-username <USER[:PASSWORD]>', 'log in to the source as this user')
    .option('--from-ca-file <FILE>', 'CA certificate that verifies the source (PEM)')
    .option('--from-cert-file <FILE>', 'client certificate for the source (PEM)')
    .option('--from-key-file <FILE>', 'private key of that certificate (PEM)')
}

/** Returns a commander parser for an integer from `min` to `max`. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const number = Number(text)
    if (/^\d+$/.test(text) && number >= min && number <= max) return number
    throw new InvalidArgumentError(`Expected a whole number from ${min} to ${max}.`)
  }
}

/** A commander parser that rejects an empty value, so that an unset variable in a script does not silently select the default. */
export function notEmpty(text: string): string {
  if (text === '') throw new InvalidArgumentError('it is empty')
  return text
}

/** Returns a commander parser that converts a duration such as `30` or `2m` to whole seconds. */
export function wholeSeconds(min: number, max: number): (text: string) => number {
  return allowTimeUnit(wholeNumber(min, max))
}

/** A commander parser for an absolute key path without empty, `.` or `..` segments. */
export function keyPath(text: string): string {
  const path = text === '/' ? text : text.replace(/\/+$/, '')
  if (path.startsWith('/') && !/\/\/|\/\.\.?(\/|$)/.test(path)) return path
  throw new InvalidArgumentError('Expected a path that begins with "/" and has no empty, "." or ".." names.')
}

/** Returns token credentials, or undefined if there is no token or a username takes precedence. */
function resolveTokenAuth(flags: ConnectionFlags, endpoints: readonly string[]): ClientOptions['auth'] {
  const authFromFile = (tokenFile: string) =>
    isRereadable(tokenFile) ? { tokenFile } : { token: readToken(tokenFile) }
  const hasUser = Boolean(flags.username || flags.user || flags.passwordFile)
  if (hasUser && flags.tokenFile) throw new RangeError('give --token-file or a user, not both')
  if (hasUser) return undefined
  if (flags.tokenFile) return authFromFile(flags.tokenFile)
  const tokenFile = musterEnv('TOKEN_FILE')
  const token = musterEnv('TOKEN')
  const connection = connectionFileFor(flags, false, tokenFile ?? token ?? musterEnv('USERNAME'))
  if (connection?.token === undefined)
    return tokenFile === undefined ? (token === undefined ? undefined : { token }) : authFromFile(tokenFile)
  const isSecure = (url: string): boolean => /^https:/i.test(url)
  if (connection.endpoints.every(isSecure) && !endpoints.every(isSecure)) {
    throw new RangeError(
      "these endpoints would get the token of the connection file without TLS: use https, or --connection ''",
    )
  }
  return connection.file === undefined ? { token: connection.token } : { connectionFile: connection.file }
}

/** Returns username and password credentials, or undefined if no user is given. */
async function resolvePasswordAuth(
  flags: ConnectionFlags,
  promptStream: NodeJS.WriteStream,
): Promise<ClientOptions['auth']> {
  const userSpec = flags.username || flags.user || (musterEnv('USERNAME') ?? firstEnv('ETCDCTL_USERNAME'))
  const passwordFile = flags.passwordFile || (userSpec?.includes(':') ? undefined : musterEnv('PASSWORD_FILE'))
  if (passwordFile !== undefined) {
    const username = userSpec ?? firstEnv('ETCDCTL_USER')
    if (username === undefined || username.includes(':'))
      throw new RangeError('--password-file needs --username with a name and no password')
    return isRereadable(passwordFile) ? { username, passwordFile } : { username, password: readPassword(passwordFile) }
  }
  if (userSpec !== undefined) return promptIfNoPassword(userSpec, promptStream)
  // etcdctl v3 takes the password from a separate variable.
  const user = firstEnv('ETCDCTL_USER')
  const password = firstEnv('ETCDCTL_PASSWORD')
  if (user === undefined) return undefined
  return password === undefined || user.includes(':') ? promptIfNoPassword(user, promptStream) : `${user}:${password}`
}

async function promptIfNoPassword(user: string, promptStream: NodeJS.WriteStream): Promise<string> {
  if (user.includes(':')) return user
  const { promptPassword } = await import('./password.ts')
  return `${user}:${await promptPassword('Password: ', promptStream)}`
}

function readTls({ caFile, certFile, keyFile }: TlsFiles): ClientTls {
  if ((certFile === undefined) !== (keyFile === undefined)) {
    // Report a file that is not PEM first, because such a file may hold both the certificate and the key.
    const onlyFile = certFile ?? keyFile
    if (onlyFile !== undefined && existsSync(onlyFile)) readPem('cert', onlyFile)
    throw new RangeError(`a certificate and its key belong together [key: ${keyFile ?? ''}, cert: ${certFile ?? ''}]`)
  }
  const texts = { ...readPem('ca', caFile), ...readPem('cert', certFile), ...readPem('key', keyFile) }
  checkKeyPair(texts)
  const files = Object.entries({ caFile, certFile, keyFile }).filter(([, file]) => isRereadable(file))
  return { ...texts, ...Object.fromEntries(files) }
}

/** Checks that the key matches the certificate. Other problems are reported on connecting. @throws RangeError, in etcdctl's wording. */
function checkKeyPair({ cert, key }: TlsTexts): void {
  if (cert === undefined || key === undefined) return
  try {
    process.getBuiltinModule('node:tls').createSecureContext({ cert, key })
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ERR_OSSL_X509_KEY_VALUES_MISMATCH') {
      throw new RangeError('tls: private key does not match public key')
    }
  }
}

function readPem(name: 'ca' | 'cert' | 'key', file: string | undefined): TlsTexts {
  if (file === undefined) return {}
  let text: string
  try {
    text = readBytes(file).toString()
  } catch (error) {
    if (error instanceof TextError) throw new RangeError(`${file} ${error.message}`)
    const code = error instanceof Error && 'code' in error ? error.code : undefined
    const errorTexts: Readonly<Record<string, string>> = {
      ENOENT: 'no such file or directory',
      EACCES: 'permission denied',
    }
    throw new RangeError(`open ${file}: ${errorTexts[String(code)] ?? code}`)
  }
  if (text.includes('-----BEGIN ')) return { [name]: text }
  throw new RangeError(`${file} is not in PEM form, which begins with "-----BEGIN"; openssl converts other forms`)
}
