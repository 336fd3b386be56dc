/**
 * What a client shows to servers, and by which CAs it checks them.
 *
 * Owns: reading their files again at the moments when it matters: certificates for each new connection, and the password when a login is
 * refused. So a new password may reach its file before the cluster knows it. A file that is missing or half written changes nothing.
 */

import { readFileSync } from 'node:fs'
import process from 'node:process'
import { readTextFile } from '../platform/text-file.ts'

/** PEM, as texts or as files. Files are read again for each new connection. */
export interface ClientTls {
  /** CAs that may have signed the servers' certificates, instead of those that Node.js and this machine know. */
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
  readonly caFile?: string
  readonly certFile?: string
  readonly keyFile?: string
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

  /** @throws RangeError when a file cannot be used. */
  constructor(options: Sources) {
    this.#options = options
    this.authorization = authorizationOf(options.auth)
    this.#tls = withFiles(options.tls ?? {})
  }

  /** Whether a refused login may be cured without a restart. */
  get hasPasswordFile(): boolean {
    return typeof this.#options.auth === 'object' && 'passwordFile' in this.#options.auth
  }

  rereadPassword(): void {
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

function authorizationOf(auth: ClientLogin | undefined): string | undefined {
  if (typeof auth !== 'object') return auth === undefined ? undefined : `Basic ${Buffer.from(auth).toString('base64')}`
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

function withFiles({ caFile, certFile, keyFile, ...texts }: ClientTls): ClientTls {
  return {
    ...texts,
    ...(caFile === undefined ? {} : { ca: readPem(caFile) }),
    ...(certFile === undefined ? {} : { cert: readPem(certFile) }),
    ...(keyFile === undefined ? {} : { key: readPem(keyFile) }),
  }
}

function readPem(file: string): string {
  const text = read(file, (path) => readFileSync(path, 'utf8'))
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
