/**
 * The options by which commands are told which cluster to talk to, and how.
 *
 * Owns: their names, variables and defaults, reading the files they name. The names are etcdctl's, with those of its later
 * versions beside them, so that scripts and environments carry over. Leaves to others: which servers (endpoints), the prompt
 * (password), parsing (arguments).
 *
 * `MUSTER_CA_FILE`, `MUSTER_CERT_FILE` and `MUSTER_KEY_FILE` are the server's and mean something else: they are not read here.
 */

import { existsSync } from 'node:fs'
import process from 'node:process'
import { type Command, InvalidArgumentError, Option } from 'commander'
import type { ClientLogger, ClientOptions } from '../../../src/client/options.ts'
import { type ClientTls, readPassword, readToken } from '../../../src/client/transport/credentials.ts'
import { TIMER_MS_MAX } from '../../../src/platform/sleeper.ts'
import { readBytes, TextError } from '../../../src/platform/text-file.ts'
import {
  connectionFor,
  type EndpointFlags,
  endpointsIn,
  isRereadable,
  ourVariable,
  serversOf,
  variable,
} from './endpoints.ts'
import { say } from './exit.ts'
import { durationMs, withUnit } from './go-values.ts'
import { noteConnection } from './hints.ts'
import type { StaleFlags } from './stale.ts'

/** What commander makes of the options that stand before any command: `command.optsWithGlobals()`. */
export interface ConnectionFlags extends EndpointFlags, StaleFlags {
  /** `USER[:PASSWORD]`. */
  readonly username?: string
  readonly user?: string
  readonly passwordFile?: string
  readonly tokenFile?: string
  readonly caFile?: string
  readonly certFile?: string
  readonly keyFile?: string
  /** Milliseconds that one request may take; 0: any. */
  readonly timeout?: number
  /** Milliseconds that a command of etcdctl's may take. */
  readonly totalTimeout?: number
  /** False with `--no-sync`. */
  readonly sync?: boolean
  readonly debug?: boolean
  /** How to print: `simple`, `extended` or `json`. */
  readonly output?: string
}

/** PEM files. */
interface TlsFiles {
  readonly caFile: string | undefined
  readonly certFile: string | undefined
  readonly keyFile: string | undefined
}

/** PEM texts. */
interface TlsTexts {
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
}

/** For commands that keep no log. */
const STANDARD_ERROR: ClientLogger = {
  debug: () => {},
  warn: (fields, message) => say('reason' in fields ? `${message} (${fields.reason})` : message),
}

/** Adds the options that all commands share. They are taken before the command's name and after it. */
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
    new Option('--timeout <DURATION>', 'timeout of one request, such as 500ms (default: 2s)').argParser(durationMs),
    new Option('--total-timeout <DURATION>', 'timeout of the command, except for watches (default: 5s)').argParser(
      durationMs,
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
 * Options for a client of the cluster that the flags name; variables stand in for what is not given. May ask for a password.
 * @param prompted where that question is shown.
 * @throws RangeError when a file cannot be read or DNS knows no server.
 */
export async function connectionOf(
  flags: ConnectionFlags,
  prompted: NodeJS.WriteStream = process.stderr,
): Promise<ClientOptions> {
  const { endpoints, servername, findEndpoints } = await serversOf(flags)
  const auth = tokenOf(flags, endpoints) ?? (await loginOf(flags, prompted))
  noteConnection({ hasLogin: auth !== undefined })
  const tls = {
    ...tlsOf(flags),
    ...(servername === undefined ? {} : { servername }),
  }
  return {
    endpoints,
    tls,
    logger: STANDARD_ERROR,
    ...(flags.sync === false ? { syncMs: 0 } : {}),
    ...(findEndpoints === undefined ? {} : { findEndpoints }),
    ...(auth === undefined ? {} : { auth }),
    ...(flags.timeout === undefined || flags.timeout === 0 ? {} : { timeoutMs: timerMs(flags.timeout) }),
  }
}

/** A duration as a timer takes it: nobody waits for longer than the longest. */
function timerMs(ms: number): number {
  return Math.min(TIMER_MS_MAX, Math.ceil(ms))
}

/** The CA of the connection file, where that counts. */
export function connectionCa(flags: ConnectionFlags): ClientTls | undefined {
  const { ca, file } = connectionFor(flags, flags.caFile, ourVariable('CACERT')) ?? {}
  return ca === undefined ? undefined : { ca, ...(file === undefined ? {} : { connectionFile: file }) }
}

/** What to show and whom to trust. @throws RangeError when a file cannot be read. */
export function tlsOf(flags: ConnectionFlags): ClientTls {
  const ca = connectionCa(flags)
  return { ...readTls({ ...tlsFilesOf(flags), ...(ca && { caFile: undefined }) }), ...ca }
}

/** The files that flags or variables name. */
export function tlsFilesOf(flags: ConnectionFlags): TlsFiles {
  return {
    caFile: flags.caFile || (ourVariable('CACERT') ?? variable('ETCDCTL_CA_FILE', 'ETCDCTL_CACERT')),
    certFile: flags.certFile || (ourVariable('CERT') ?? variable('ETCDCTL_CERT_FILE', 'ETCDCTL_CERT')),
    keyFile: flags.keyFile || (ourVariable('KEY') ?? variable('ETCDCTL_KEY_FILE', 'ETCDCTL_KEY')),
  }
}

/** The same for a second cluster, of which variables say nothing. @throws RangeError when a file cannot be read. */
export async function otherConnectionOf(flags: OtherClusterFlags, endpoints: string): Promise<ClientOptions> {
  const auth = flags.fromUsername === undefined ? undefined : await withPassword(flags.fromUsername, process.stderr)
  const tls = readTls({ caFile: flags.fromCaFile, certFile: flags.fromCertFile, keyFile: flags.fromKeyFile })
  return {
    endpoints: endpointsIn(endpoints),
    tls,
    logger: STANDARD_ERROR,
    syncMs: 0,
    ...(auth === undefined ? {} : { auth }),
  }
}

/** The flags for a second cluster. */
export interface OtherClusterFlags {
  readonly fromUsername?: string
  readonly fromCaFile?: string
  readonly fromCertFile?: string
  readonly fromKeyFile?: string
}

/** Adds the options for users and TLS of a second cluster. */
export function addOtherOptions(command: Command): Command {
  return command
    .option('--from-username <USER[:PASSWORD]>', 'log in to the source as this user')
    .option('--from-ca-file <FILE>', 'CA certificate that verifies the source (PEM)')
    .option('--from-cert-file <FILE>', 'client certificate for the source (PEM)')
    .option('--from-key-file <FILE>', 'private key of that certificate (PEM)')
}

/** A value of an option that is a whole number of at least `min`. For commander. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const number = Number(text)
    if (/^\d+$/.test(text) && number >= min && number <= max) return number
    throw new InvalidArgumentError(`Expected a whole number from ${min} to ${max}.`)
  }
}

/** For an option whose absence means something else, so that an unset variable of a script is no silent default. For commander. */
export function notEmpty(text: string): string {
  if (text === '') throw new InvalidArgumentError('it is empty')
  return text
}

/** A duration such as `30` or `2m`, as whole seconds. For commander. */
export function wholeSeconds(min: number, max: number): (text: string) => number {
  return withUnit(wholeNumber(min, max))
}

/** A key's path that is clean. For commander. */
export function keyPath(text: string): string {
  const path = text === '/' ? text : text.replace(/\/+$/, '')
  if (path.startsWith('/') && !/\/\/|\/\.\.?(\/|$)/.test(path)) return path
  throw new InvalidArgumentError('Expected a path that begins with "/" and has no empty, "." or ".." names.')
}

/** Undefined: no token is given, or a user comes before it. */
function tokenOf(flags: ConnectionFlags, endpoints: readonly string[]): ClientOptions['auth'] {
  const inFile = (tokenFile: string) => (isRereadable(tokenFile) ? { tokenFile } : { token: readToken(tokenFile) })
  const hasUser = Boolean(flags.username || flags.user || flags.passwordFile)
  if (hasUser && flags.tokenFile) throw new RangeError('give --token-file or a user, not both')
  if (hasUser) return undefined
  if (flags.tokenFile) return inFile(flags.tokenFile)
  const [tokenFile, token] = [ourVariable('TOKEN_FILE'), ourVariable('TOKEN')]
  const named = connectionFor(flags, false, tokenFile ?? token ?? ourVariable('USERNAME'))
  if (named?.token === undefined)
    return tokenFile === undefined ? (token === undefined ? undefined : { token }) : inFile(tokenFile)
  const isSecure = (url: string): boolean => /^https:/i.test(url)
  if (named.endpoints.every(isSecure) && !endpoints.every(isSecure)) {
    throw new RangeError(
      "these endpoints would get the token of the connection file without TLS: use https, or --connection ''",
    )
  }
  return named.file === undefined ? { token: named.token } : { connectionFile: named.file }
}

/** Undefined: nobody logs in. */
async function loginOf(flags: ConnectionFlags, prompted: NodeJS.WriteStream): Promise<ClientOptions['auth']> {
  const given = flags.username || flags.user || (ourVariable('USERNAME') ?? variable('ETCDCTL_USERNAME'))
  const passwordFile = flags.passwordFile || (given?.includes(':') ? undefined : ourVariable('PASSWORD_FILE'))
  if (passwordFile !== undefined) {
    const username = given ?? variable('ETCDCTL_USER')
    if (username === undefined || username.includes(':'))
      throw new RangeError('--password-file needs --username with a name and no password')
    return isRereadable(passwordFile) ? { username, passwordFile } : { username, password: readPassword(passwordFile) }
  }
  if (given !== undefined) return withPassword(given, prompted)
  // The later etcdctl has the password in a variable of its own.
  const user = variable('ETCDCTL_USER')
  const password = variable('ETCDCTL_PASSWORD')
  if (user === undefined) return undefined
  return password === undefined || user.includes(':') ? withPassword(user, prompted) : `${user}:${password}`
}

async function withPassword(user: string, prompted: NodeJS.WriteStream): Promise<string> {
  if (user.includes(':')) return user
  const { askPassword } = await import('./password.ts')
  return `${user}:${await askPassword('Password: ', prompted)}`
}

function readTls({ caFile, certFile, keyFile }: TlsFiles): ClientTls {
  if ((certFile === undefined) !== (keyFile === undefined)) {
    // A file in another form is named first: whoever has one may have both in it.
    const lone = certFile ?? keyFile
    if (lone !== undefined && existsSync(lone)) readPem('cert', lone)
    throw new RangeError(`a certificate and its key belong together [key: ${keyFile ?? ''}, cert: ${certFile ?? ''}]`)
  }
  const texts = { ...readPem('ca', caFile), ...readPem('cert', certFile), ...readPem('key', keyFile) }
  checkPair(texts)
  const files = Object.entries({ caFile, certFile, keyFile }).filter(([, file]) => isRereadable(file))
  return { ...texts, ...Object.fromEntries(files) }
}

/** Whatever else is wrong with them is told when a connection is made. @throws RangeError, in etcdctl's wording. */
function checkPair({ cert, key }: TlsTexts): void {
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
    const known: Readonly<Record<string, string>> = { ENOENT: 'no such file or directory', EACCES: 'permission denied' }
    throw new RangeError(`open ${file}: ${known[String(code)] ?? code}`)
  }
  if (text.includes('-----BEGIN ')) return { [name]: text }
  throw new RangeError(`${file} is not in PEM form, which begins with "-----BEGIN"; openssl converts other forms`)
}
