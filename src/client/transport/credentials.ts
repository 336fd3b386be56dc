/**
 * The client's credentials and trusted CAs, which are reloaded from their files while it runs.
 *
 * Certificates are read for each new connection. A password is read when a login is refused, so its file can be updated before the cluster
 * is. A new token is valid in the cluster first, so its file is read before requests. A missing or half-written file changes nothing.
 */

import process from 'node:process'
import { TOKEN_PATTERN } from '../../api.ts'
import { readBytes, readTextFile } from '../../platform/text-file.ts'
import { readConnectionFile } from './connection-file.ts'

/** A token file is read at most this often, unless the token is refused. */
const TOKEN_REREAD_MS = 1000

const EXPLAIN_HEADERS = { 'x-muster-login': 'explain' }
const NO_HEADERS = {}

/** TLS settings, as PEM text or file names. Files are read again for each new connection. */
export interface ClientTls {
  /** The CAs to trust, instead of those of Node.js and this machine. */
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
  readonly caFile?: string
  readonly certFile?: string
  readonly keyFile?: string
  /** The CA is taken from this connection file unless `caFile` is set. */
  readonly connectionFile?: string
  /** The name that the servers' certificates must have. Default: the endpoint's host. */
  readonly servername?: string
  /** As in Node.js, `false` accepts any server certificate. */
  readonly rejectUnauthorized?: boolean
}

/** A string is `USER:PASSWORD`. */
export type ClientLogin =
  | string
  | { readonly username: string; readonly password: string }
  | { readonly username: string; readonly passwordFile: string }
  | { readonly token: string }
  | { readonly tokenFile: string }
  | { readonly connectionFile: string }

interface CredentialOptions {
  readonly auth?: ClientLogin
  readonly tls?: ClientTls
  readonly logger?: { warn(fields: object, message: string): void }
}

export class ClientCredentials {
  /** The value of the Authorization header. Undefined without a login. */
  authorization: string | undefined
  readonly #options: CredentialOptions
  #tls: ClientTls
  #lastError = ''
  #lastReadMs = performance.now()

  /** @throws RangeError when a file cannot be used. */
  constructor(options: CredentialOptions) {
    this.#options = options
    this.authorization = authorizationOf(options.auth)
    this.#tls = loadTlsFiles(options.tls ?? {})
  }

  /** The header that makes a member explain why it denies a request. It is sent if the client has a login or a certificate. */
  get explainDenialHeaders(): Readonly<Record<string, string>> {
    return this.authorization === undefined && this.#tls.cert === undefined ? NO_HEADERS : EXPLAIN_HEADERS
  }

  /** Whether the login comes from a file, so that a refused login can be fixed without a restart. */
  get hasLoginFile(): boolean {
    const { auth } = this.#options
    return typeof auth === 'object' && ('passwordFile' in auth || isTokenFile(auth))
  }

  /** Call this before each request. */
  rereadTokenIfDue(): void {
    if (isTokenFile(this.#options.auth) && performance.now() - this.#lastReadMs >= TOKEN_REREAD_MS) this.rereadLogin()
  }

  rereadLogin(): void {
    this.#lastReadMs = performance.now()
    this.#tryReload(() => {
      this.authorization = authorizationOf(this.#options.auth)
    })
  }

  /** Reloads the TLS settings for a new connection. Returns the same object for as long as the files are unchanged. */
  tls(): ClientTls {
    this.#tryReload(() => {
      const loaded = loadTlsFiles(this.#options.tls ?? {})
      if (loaded.ca === this.#tls.ca && loaded.cert === this.#tls.cert && loaded.key === this.#tls.key) return
      // This throws while only one of the certificate and the key has been replaced.
      process.getBuiltinModule('node:tls').createSecureContext(loaded)
      this.#tls = loaded
    })
    return this.#tls
  }

  #tryReload(read: () => void): void {
    try {
      read()
    } catch (error) {
      const reason = (error as Error).message
      if (reason !== this.#lastError)
        this.#options.logger?.warn({ reason }, 'cannot use the changed credentials: keeping the earlier ones')
      this.#lastError = reason
    }
  }
}

function isTokenFile(auth: ClientLogin | undefined): boolean {
  return typeof auth === 'object' && ('tokenFile' in auth || 'connectionFile' in auth)
}

function authorizationOf(auth: ClientLogin | undefined): string | undefined {
  if (typeof auth !== 'object') return auth === undefined ? undefined : `Basic ${Buffer.from(auth).toString('base64')}`
  if ('token' in auth) return `Bearer ${checkedToken(auth.token, 'the token')}`
  if ('tokenFile' in auth) return `Bearer ${readToken(auth.tokenFile)}`
  if ('connectionFile' in auth) {
    const { token } = readConnectionFile(auth.connectionFile)
    return token && `Bearer ${token}`
  }
  // In basic authentication the name ends at the first colon, so such a name would log in as another user.
  if (auth.username.includes(':')) throw new RangeError('a user name must not contain a colon')
  return authorizationOf(`${auth.username}:${'passwordFile' in auth ? readPassword(auth.passwordFile) : auth.password}`)
}

/** Reads a password file. Surrounding whitespace is removed, as at the password prompt. */
export function readPassword(file: string): string {
  const password = read(file, readTextFile).trim()
  if (password === '' || /[\r\n]/.test(password)) throw new RangeError(`${file} must hold the password, on one line`)
  return password
}

export function readToken(file: string): string {
  return checkedToken(read(file, readTextFile), `the text of ${file}`)
}

function checkedToken(text: string, what: string): string {
  if (TOKEN_PATTERN.test(text.trim())) return text.trim()
  throw new RangeError(`${what} is not a token: expected muster_ and 48 hex digits`)
}

/** Replaces the file names in TLS settings with the contents of the files. */
export function loadTlsFiles({ caFile, certFile, keyFile, connectionFile, ...texts }: ClientTls): ClientTls {
  const ca = caFile === undefined ? connectionFile && readConnectionFile(connectionFile).ca : readPem(caFile)
  return {
    ...texts,
    ...(ca === undefined ? {} : { ca }),
    ...(certFile === undefined ? {} : { cert: readPem(certFile) }),
    ...(keyFile === undefined ? {} : { key: readPem(keyFile) }),
  }
}

/** Reads a PEM file without validating its encoding, because comments between the blocks may use any. @throws RangeError */
export function readPem(file: string): string {
  const text = read(file, (path) => readBytes(path).toString())
  if (text.lastIndexOf('-----END ') > text.lastIndexOf('-----BEGIN ')) return text
  throw new RangeError(`${file} is not a complete PEM file`)
}

function read(file: string, readFile: (path: string) => string): string {
  try {
    return readFile(file)
  } catch (error) {
    throw new RangeError(`cannot read ${file}: ${(error as Error).message}`, { cause: error })
  }
}
