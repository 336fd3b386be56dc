/** Whoever makes a request, and what they may do. */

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
 * - `reader`: a user or a guest. The route then asks for each key.
 * - `writer`: the same, if they may write any key at all.
 * - `user`: anybody but a guest.
 * - `backup`, `monitor`: root, or a user with the built-in role for that.
 * - `root`: a user with the role root.
 */
export type Access = 'reader' | 'writer' | 'user' | Privilege | 'root'

/**
 * - `unchecked`: authentication is disabled.
 * - `busy`: so many logins wait to be checked that this one was not.
 * - `unconfirmed`: they would be denied, by records that may be out of date.
 */
export type Identity = User | 'guest' | 'unchecked' | 'wrong' | 'busy' | 'unconfirmed'

/** What a request identifies itself with. */
export interface Credentials {
  /** It may have a client certificate. */
  readonly socket: Socket
  /** The header `Authorization`; empty where there is none. */
  readonly authorization: string
}

/** Under the records of one moment. A `Permit` keeps it current. */
export class Caller implements Credentials {
  readonly identity: Identity
  /** The request has `X-Muster-Login: explain`, as those of our client do. Others are denied exactly as etcd denies them. */
  asksWhy = false
  /** Why their token was refused. */
  tokenFault: string | undefined
  readonly socket: Socket
  readonly authorization: string
  /** The index of the records that identified them. */
  readonly authIndex: number
  /** Undefined: they have not logged in with one. */
  readonly token: Token | undefined
  readonly #records: AuthRecords
  #fence: Fence | undefined

  constructor(identity: Identity, { socket, authorization }: Credentials, records: AuthRecords, token?: Token) {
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

  /** For the history: the user, or the name in the certificate, or else the address. */
  get author(): string {
    return this.user?.user ?? verifiedCommonName(this.socket) ?? clientOf(this.socket)
  }

  /** For their writes. Read it only while the records are still at `authIndex`. */
  get fence(): Fence {
    this.#fence ??= fenceOf(this.#records, this.user, this.token)
    return this.#fence
  }

  /** Takes over what the same request asked for when it was identified earlier. */
  inherit(earlier: Caller): this {
    this.asksWhy = earlier.asksWhy
    return this
  }

  may(question: KeyAccessRequest): boolean {
    const { identity } = this
    if (identity === 'guest') return guestMayAccess(this.#records, question)
    if (typeof identity === 'string') return identity === 'unchecked'
    return userMayAccess(this.#records, identity, question) || this.#mayWholeDirectory(identity, question)
  }

  /**
   * `/app` together with `/app/*` covers a recursive request for `/app`. etcd refuses that, and allows the same request for `/app/`. So
   * this opens nothing new, and whoever may be a client of etcd still gets etcd's answer.
   */
  #mayWholeDirectory(user: User, { key, write, recursive }: KeyAccessRequest): boolean {
    if (!recursive || (this.token === undefined && !this.asksWhy)) return false
    const may = (asked: string, isRecursive: boolean): boolean =>
      userMayAccess(this.#records, user, { key: asked, write, recursive: isRecursive })
    return may(key, false) && may(`${key}/`, true)
  }

  /** Undefined: they have that access. */
  rejection(access: Access): Rejection | AccessUnconfirmed | undefined {
    if (this.identity === 'unconfirmed') return new AccessUnconfirmed()
    if (this.identity === 'busy') return new Rejection('passwordsWaitingMax')
    return this.identity === 'unchecked' || (this.identity !== 'wrong' && this.#has(access))
      ? undefined
      : new Rejection('unauthorized')
  }

  #has(access: Access): boolean {
    const { user } = this
    if (access === 'writer') return mayWriteAnything(this.#records, user)
    if (access === 'reader' || user === undefined) return access === 'reader'
    return access === 'user' || (access === 'root' ? isRoot(user) : hasPrivilege(this.#records, user, access))
  }
}
