/**
 * Finds out who is asking: by a token, a password, or else by the certificate. Without any it is a guest.
 *
 * With auth off a request costs one look at a flag. With it on, one with a token or a remembered password is judged at once, without a promise.
 */

import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { FastifyRequest } from 'fastify'
import { Administration } from '../../auth/administration.ts'
import { parseBasic } from '../../auth/basic.ts'
import { LOGIN_LIMITS, Logins } from '../../auth/logins.ts'
import { AuthRecords, type User } from '../../auth/records.ts'
import { hasExpired, type PresentedToken, parseTokenHeader, verifyToken } from '../../auth/tokens.ts'
import type { ClientTable } from '../clients/client-table.ts'
import type { HttpLimits } from '../limits.ts'
import type { ConsensusPort, MemberPort } from '../ports.ts'
import type { Audit } from './audit.ts'
import type { Credentials, Identity } from './caller.ts'
import { Caller } from './caller.ts'
import { CatchUp } from './catch-up.ts'
import { verifiedCommonName } from './client-certificate.ts'
import { Permit, type PermitParts } from './permit.ts'
import { StreamAuthorizer } from './stream-authorizer.ts'

const TOKEN_FAULTS = {
  unknown: 'is unknown: it was revoked, is newer than a restored backup, or is for another cluster',
  expired: 'has expired',
  'of another user': 'belongs to another user',
} as const

export interface GuardOptions {
  readonly member: Pick<MemberPort, 'store' | 'wallNowMs' | 'healthy' | 'freshness'> & ConsensusPort
  readonly audit: Pick<Audit, 'failedLogin'>
  /** Whether the common name of a verified client certificate names a user. */
  readonly clientCertAuth: boolean
  readonly limits: HttpLimits
  readonly clients?: ClientTable
}

/** Judges the requests of one member. */
export class Guard {
  readonly records: AuthRecords
  readonly administration: Administration
  readonly logins: Logins
  readonly streams = new StreamAuthorizer()
  readonly #options: GuardOptions
  readonly #catchUp: CatchUp
  readonly #permitParts: PermitParts
  /** The last caller with a token, for each connection. It saves a hash for each request. */
  readonly #lastTokens = new WeakMap<Socket, Caller>()

  constructor(options: GuardOptions) {
    const { member, limits } = options
    this.#options = options
    this.#catchUp = new CatchUp(member)
    this.records = new AuthRecords(() => member.store.auth)
    this.administration = new Administration(this.records, member)
    this.logins = new Logins(this.records, { ...LOGIN_LIMITS, waitingMax: limits.passwordsWaitingMax })
    this.#permitParts = {
      consensus: member,
      refresh: (caller) => this.#refresh(caller),
      // A request that waits holds a place, so it needs an answer even after its client has gone.
      authenticate: (caller, done) =>
        this.#authenticate(
          caller,
          () => false,
          (now) => done(now.inherit(caller)),
        ),
    }
  }

  /** Whether there is anything to judge. */
  get enabled(): boolean {
    return this.#options.member.store.auth.enabled
  }

  /** Undefined: the login has to be checked first. */
  identifyAtOnce(credentials: Credentials): Caller | undefined {
    const { socket, authorization } = credentials
    if (!this.enabled) return new Caller('unchecked', credentials, this.records)
    if (authorization === '') return this.#admitted(this.#userOfCertificate(socket) ?? 'guest', credentials)
    const last = this.#lastTokens.get(socket)
    if (last?.authIndex === this.records.index && last.authorization === authorization) return this.#unlessExpired(last)
    const claim = parseTokenHeader(authorization)
    if (claim !== undefined) {
      const caller = this.#byToken(claim, credentials)
      if (typeof caller === 'string') return undefined
      this.#lastTokens.set(socket, caller)
      return caller
    }
    const user = this.logins.cached(authorization)
    return user && this.#admitted(user, credentials)
  }

  /** @param done Called once, maybe at once; never when the client goes away before. */
  identify({ socket, headers: { authorization = '' } }: IncomingMessage, done: (caller: Caller) => void): void {
    this.#authenticate({ socket, authorization }, () => socket.destroyed, done)
  }

  /** Begins the authorization of one request. It requires nothing yet. */
  permit(caller: Caller): Permit {
    return new Permit(this.#permitParts, caller)
  }

  /** Whether this member has all changes of access that were acknowledged before the call. */
  catchUp(): Promise<boolean> {
    return this.#catchUp.confirm()
  }

  /**
   * For a caller who lacks a right: it may have been granted through another member. A wrong login has had its second look already.
   *
   * @returns who they are once this member has caught up; `unconfirmed` if it cannot.
   */
  async reconsider(caller: Caller): Promise<Caller> {
    if (caller.user === undefined && caller.identity !== 'guest') return caller
    return (await this.catchUp()) ? this.#refresh(caller) : new Caller('unconfirmed', caller, this.records)
  }

  /** The same for a route, which then checks its rights again, with a new permit. @throws AccessUnconfirmed; Rejection */
  async admitAfterCatchUp(request: FastifyRequest): Promise<void> {
    const permit = this.permit(await this.reconsider(request.permit.caller))
    request.permit = permit
    if (!permit.require((caller) => caller.rejection('reader') === undefined)) throw permit.caller.rejection('reader')
  }

  /** Whether they bring nothing that could name a user, whichever there are. */
  isAnonymous({ identity, socket }: Caller): boolean {
    return identity === 'guest' && !(this.#options.clientCertAuth && verifiedCommonName(socket) !== undefined)
  }

  #refresh(caller: Caller): Caller {
    if (caller.authIndex === this.records.index && !this.#hasExpiredToken(caller)) return caller
    return this.#identifyAgain(caller).inherit(caller)
  }

  /** No password is hashed: a caller who would need that counts as `wrong`. */
  #identifyAgain(caller: Caller): Caller {
    const { identity, token, user, authorization } = caller
    const as = (now: Identity): Caller => new Caller(now, caller, this.records)
    if (!this.enabled) return as('unchecked')
    if (identity === 'busy' || identity === 'unconfirmed' || identity === 'wrong') return as(identity)
    if (user === undefined || authorization === '') return this.identifyAtOnce(caller) ?? as('wrong')
    if (token !== undefined) {
      const found = this.#byToken(token, caller)
      return typeof found === 'string' ? as('wrong') : found
    }
    const now = this.records.user(user.user)
    return as(now?.hash === user.hash ? now : 'wrong')
  }

  #authenticate(credentials: Credentials, isGone: () => boolean, done: (caller: Caller) => void): void {
    const known = this.identifyAtOnce(credentials)
    if (known !== undefined) return done(known)
    const claim = parseTokenHeader(credentials.authorization)
    if (claim === undefined) this.#checkPassword(credentials, isGone, done)
    else this.#checkToken(claim, credentials, isGone, done)
  }

  #checkToken(
    claim: PresentedToken,
    credentials: Credentials,
    isGone: () => boolean,
    done: (caller: Caller) => void,
  ): void {
    const { audit } = this.#options
    const address = credentials.socket.remoteAddress ?? ''
    const decide = (isConfirmed: boolean): void => {
      const found = this.#byToken(claim, credentials)
      if (typeof found !== 'string') return done(found)
      audit.failedLogin({
        address,
        reason: `token ${found}`,
        token: claim.id,
        user: this.records.token(claim.id)?.user,
      })
      const caller = new Caller(isConfirmed ? 'wrong' : 'unconfirmed', credentials, this.records)
      caller.tokenFault = `the token ${claim.id} ${TOKEN_FAULTS[found]}`
      done(caller)
    }
    // It may have been made a moment ago, through another member. So this one catches up before it says no.
    if (this.records.token(claim.id) === undefined)
      void this.#catchUp.confirm().then((isConfirmed) => isGone() || decide(isConfirmed))
    else decide(true)
  }

  #checkPassword(credentials: Credentials, isGone: () => boolean, done: (caller: Caller) => void): void {
    const { socket, authorization: header } = credentials
    const { audit, clients } = this.#options
    const address = socket.remoteAddress ?? ''
    const named = (): User | undefined => this.records.user(parseBasic(header)?.user ?? '')
    const decide = (login: Identity): void => {
      // Passwords can be guessed at a member that is cut off, too.
      if (login === 'wrong' || login === 'unconfirmed') {
        const user = named()?.user
        audit.failedLogin({ address, reason: user === undefined ? 'user unknown' : 'password wrong', user })
      }
      if (login === 'busy') clients?.refused(socket, 'passwordsWaitingMax')
      if (!isGone()) done(new Caller(login, credentials, this.records))
    }
    this.logins.find(header, address, isGone, (login) => {
      if (login !== 'wrong' || parseBasic(header) === undefined) return decide(login)
      const checkedHash = named()?.hash
      void this.#catchUp.confirm().then((isConfirmed) => {
        if (!isConfirmed) decide('unconfirmed')
        else if (named()?.hash === checkedHash) decide('wrong')
        else this.logins.find(header, address, isGone, decide)
      })
    })
  }

  #unlessExpired(caller: Caller): Caller | undefined {
    if (caller.token === undefined || this.#hasExpiredToken(caller)) return undefined
    this.#options.clients?.loggedIn(caller.socket, caller.token.user)
    return caller
  }

  #hasExpiredToken({ token }: Caller): boolean {
    return token?.expiresMs !== undefined && hasExpired(token, this.#options.member.wallNowMs())
  }

  /** A text says why not. */
  #byToken(claim: PresentedToken, credentials: Credentials): Caller | keyof typeof TOKEN_FAULTS {
    const token = verifyToken(this.records, claim, this.#options.member.wallNowMs())
    if (typeof token === 'string') return token
    const user = this.records.user(token.user)
    return user === undefined ? 'unknown' : this.#admitted(user, credentials, token)
  }

  #admitted(identity: User | 'guest', credentials: Credentials, token?: Caller['token']): Caller {
    if (identity !== 'guest') this.#options.clients?.loggedIn(credentials.socket, identity.user)
    return new Caller(identity, credentials, this.records, token)
  }

  #userOfCertificate(socket: Socket): User | undefined {
    const name = this.#options.clientCertAuth ? verifiedCommonName(socket) : undefined
    return name === undefined ? undefined : this.records.user(name)
  }
}
