/** The identity of the client that made a request, and its permissions. */

import type { Socket } from 'node:net'
import type { KeyAccessRequest, Privilege } from '../../auth/access.ts'
import { guestMayAccess, hasPrivilege, isRoot, mayWriteAnything, userMayAccess } from '../../auth/access.ts'
import { fenceOf } from '../../auth/fence.ts'
import type { AuthRecords, Token, User } from '../../auth/records.ts'
import type { Fence } from '../../store/commands/command.ts'
import { clientOf } from '../clients/client-table.ts'
import { AccessUnconfirmed, Rejection } from '../routing/errors.ts'
import { verifiedCommonName } from './client-certificate.ts'

/**
 * The access level that a route requires.
 * - `reader`: any user or guest. The route then checks each key.
 * - `writer`: a user or guest with write permission on at least one key.
 * - `user`: any authenticated user.
 * - `backup`, `monitor`: root, or a user with the corresponding built-in role.
 * - `root`: a user with the role root.
 */
export type Access = 'reader' | 'writer' | 'user' | Privilege | 'root'

/**
 * - `authDisabled`: authentication is disabled.
 * - `wrong`: the credentials are invalid.
 * - `busy`: the credentials were not checked, because the queue of logins is full.
 * - `unconfirmed`: the caller would be denied, but by auth records that may be out of date.
 */
export type CallerIdentity = User | 'guest' | 'authDisabled' | 'wrong' | 'busy' | 'unconfirmed'

/** The credentials of a request. */
export interface RequestCredentials {
  /** The connection, which may have a client certificate. */
  readonly socket: Socket
  /** The `Authorization` header, or an empty string. */
  readonly authorization: string
}

/** A caller as identified under one version of the auth records. A `Permit` keeps it current. */
export class Caller implements RequestCredentials {
  readonly identity: CallerIdentity
  /** Whether the request has `X-Muster-Login: explain`, which our client sends. Other requests are denied exactly as in etcd. */
  wantsDenialReason = false
  /** The reason why the token was rejected. */
  tokenError: string | undefined
  readonly socket: Socket
  readonly authorization: string
  /** The index of the auth records that identified the caller. */
  readonly authIndex: number
  /** Undefined if the caller did not authenticate with a token. */
  readonly token: Token | undefined
  readonly #records: AuthRecords
  #fence: Fence | undefined

  constructor(
    identity: CallerIdentity,
    { socket, authorization }: RequestCredentials,
    records: AuthRecords,
    token?: Token,
  ) {
    this.token = token
    this.identity = identity
    this.socket = socket
    this.authorization = authorization
    this.authIndex = records.index
    this.#records = records
  }

  get user(): User | undefined {
    return typeof this.identity === 'string' ? undefined : this.identity
  }

  get address(): string {
    return this.socket.remoteAddress ?? ''
  }

  /** The author recorded in the history: the user, or else the certificate's common name, or else the address. */
  get author(): string {
    return this.user?.user ?? verifiedCommonName(this.socket) ?? clientOf(this.socket)
  }

  /**
   * The fence for the caller's writes: it names the auth records that authorize them, so that the store refuses a write if one has changed.
   * Read it only while the auth records are still at `authIndex`.
   */
  get fence(): Fence {
    this.#fence ??= fenceOf(this.#records, this.user, this.token)
    return this.#fence
  }

  /** Copies the request's preferences from an earlier identification of the same request. */
  inherit(earlier: Caller): this {
    this.wantsDenialReason = earlier.wantsDenialReason
    return this
  }

  may(request: KeyAccessRequest): boolean {
    const { identity } = this
    if (identity === 'guest') return guestMayAccess(this.#records, request)
    if (typeof identity === 'string') return identity === 'authDisabled'
    return userMayAccess(this.#records, identity, request) || this.#mayAccessWholeDirectory(identity, request)
  }

  /**
   * Permissions on both `/app` and `/app/*` cover a recursive request for `/app`. etcd denies that request but allows the same one for
   * `/app/`, so this grants nothing new. Clients that may be etcd clients still get etcd's behavior.
   */
  #mayAccessWholeDirectory(user: User, { key, write, recursive }: KeyAccessRequest): boolean {
    if (!recursive || (this.token === undefined && !this.wantsDenialReason)) return false
    const may = (path: string, isRecursive: boolean): boolean =>
      userMayAccess(this.#records, user, { key: path, write, recursive: isRecursive })
    return may(key, false) && may(`${key}/`, true)
  }

  /** Returns the error to respond with, or undefined if the caller has this access level. */
  rejectionFor(access: Access): Rejection | AccessUnconfirmed | undefined {
    if (this.identity === 'unconfirmed') return new AccessUnconfirmed()
    if (this.identity === 'busy') return new Rejection('passwordsWaitingMax')
    return this.identity === 'authDisabled' || (this.identity !== 'wrong' && this.#hasAccess(access))
      ? undefined
      : new Rejection('unauthorized')
  }

  #hasAccess(access: Access): boolean {
    const { user } = this
    if (access === 'writer') return mayWriteAnything(this.#records, user)
    if (access === 'reader' || user === undefined) return access === 'reader'
    return access === 'user' || (access === 'root' ? isRoot(user) : hasPrivilege(this.#records, user, access))
  }
}
