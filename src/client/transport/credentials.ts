/**
 * What a client shows to servers, and by which CAs it checks them.
 *
 * Owns: reading their files again at the moments when it matters: certificates for each new connection, and the password when a login is
 * refused. So a new password may reach its file before the cluster knows it. The cluster knows a token first, so that is read as requests
 * are made. A file that is missing or half written changes nothing.
 */

import process from 'node:process'
import { TOKEN_PATTERN } from '../../api.ts'
import { readBytes, readTextFile } from '../../platform/text-file.ts'
import { readConnection } from './connection-file.ts'

/** A token's file is read again at most so often, unless the token is refused. */
const TOKEN_LOOK_MS = 1000

const EXPLAIN = { 'x-muster-login': 'explain' }
const NO_HEADERS = {}

/** PEM, as texts or as files. Files are read again for each new connection. */
export interface ClientTls {
  /** CAs that may have signed the servers' certificates, instead of those that Node.js and this machine know. */
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
  readonly caFile?: string
  readonly certFile?: string
  readonly keyFile?: string
  /** Its CA counts where `caFile` is missing. */
  readonly connectionFile?: string
  /** The name that the servers' certificates must bear, instead of the host of the endpoint. */
  readonly servername?: string
  /** `false`: whoever answers is taken for a server of the cluster, as Node.js has it. */
  readonly rejectUnauthorized?: boolean
}

/** A text is `USER:PASSWORD`. */
export type ClientLogin =
  | string
  | { readonly username: string; readonly password: string }
  | { readonly username: string; readonly passwordFile: string }
  | { readonly token: string }
  | { readonly tokenFile: string }
  | { readonly connectionFile: string }

interface Sources {
  readonly auth?: ClientLogin
  readonly tls?: ClientTls
  readonly logger?: { warn(fields: object, message: string): void }
}

export class Credentials {
  /** The header; undefined: nobody logs in. */
  authorization: string | undefined
  readonly #options: Sources
  #tls: ClientTls
  #problem = ''
  #readMs = performance.now()

  /** @throws RangeError when a file cannot be used. */
  constructor(options: Sources) {
    this.#options = options
    this.authorization = authorizationOf(options.auth)
    this.#tls = withFiles(options.tls ?? {})
  }

  /** The header by which a member knows our client where that has a login or a certificate. It then says why it refuses. */
  get explain(): Readonly<Record<string, string>> {
    return this.authorization === undefined && this.#tls.cert === undefined ? NO_HEADERS : EXPLAIN
  }

  /** Whether a refused login may be cured without a restart. */
  get hasLoginFile(): boolean {
    const { auth } = this.#options
    return typeof auth === 'object' && ('passwordFile' in auth || isTokenFile(auth))
  }

  /** Before a request. */
  followToken(): void {
    if (isTokenFile(this.#options.auth) && performance.now() - this.#readMs >= TOKEN_LOOK_MS) this.rereadLogin()
  }

  rereadLogin(): void {
    this.#readMs = performance.now()
    this.#tryTo(() => {
      this.authorization = authorizationOf(this.#options.auth)
    })
  }

  /** For a new connection. It is the same object for as long as the files stay the same. */
  tls(): ClientTls {
    this.#tryTo(() => {
      const now = withFiles(this.#options.tls ?? {})
      if (now.ca === this.#tls.ca && now.cert === this.#tls.cert && now.key === this.#tls.key) return
      // Throws while only one of certificate and key is renewed.
      process.getBuiltinModule('node:tls').createSecureContext(now)
      this.#tls = now
    })
    return this.#tls
  }

  #tryTo(read: () => void): void {
    try {
      read()
    } catch (error) {
      const reason = (error as Error).message
      if (reason !== this.#problem)
        this.#options.logger?.warn({ reason }, 'cannot use the changed credentials: keeping the earlier ones')
      this.#problem = reason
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
    const { token } = readConnection(auth.connectionFile)
    return token && `Bearer ${token}`
  }
  // A name ends at the first colon, so this one would log in as somebody else.
  if (auth.username.includes(':')) throw new RangeError('a user name must not contain a colon')
  return authorizationOf(`${auth.username}:${'passwordFile' in auth ? readPassword(auth.passwordFile) : auth.password}`)
}

/** Without blanks around it, as at the prompt. */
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

/** The same with the texts of its files. */
export function withFiles({ caFile, certFile, keyFile, connectionFile, ...texts }: ClientTls): ClientTls {
  const ca = caFile === undefined ? connectionFile && readConnection(connectionFile).ca : readPem(caFile)
  return {
    ...texts,
    ...(ca === undefined ? {} : { ca }),
    ...(certFile === undefined ? {} : { cert: readPem(certFile) }),
    ...(keyFile === undefined ? {} : { key: readPem(keyFile) }),
  }
}

/** As bytes, because the comments between its blocks may be in any encoding. @throws RangeError */
export function readPem(file: string): string {
  const text = read(file, (path) => readBytes(path).toString())
  if (text.lastIndexOf('-----END ') > text.lastIndexOf('-----BEGIN ')) return text
  throw new RangeError(`${file} is not a complete PEM file`)
}

function read(file: string, how: (path: string) => string): string {
  try {
    return how(file)
  } catch (error) {
    throw new RangeError(`cannot read ${file}: ${(error as Error).message}`, { cause: error })
  }
}
