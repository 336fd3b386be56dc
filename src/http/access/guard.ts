/**
 * Authenticates requests by token, by password, or else by client certificate. A request with none of these is a guest.
 *
 * With authentication disabled, a request costs one flag check. With it enabled, a token or a cached password is checked synchronously.
 */

import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { FastifyRequest } from 'fastify'
import { AuthAdministration } from '../../auth/administration.ts'
import { parseBasic } from '../../auth/basic.ts'
import { LOGIN_LIMITS, Logins } from '../../auth/logins.ts'
import { AuthRecords, type User } from '../../auth/records.ts'
import { hasExpired, type PresentedToken, parseTokenHeader, verifyToken } from '../../auth/tokens.ts'
import type { ClientTable } from '../clients/client-table.ts'
import type { HttpLimits } from '../limits.ts'
import type { ConsensusPort, MemberPort } from '../ports.ts'
import type { Audit } from './audit.ts'
import type { CallerIdentity, RequestCredentials } from './caller.ts'
import { Caller } from './caller.ts'
import { AuthCatchUp } from './catch-up.ts'
import { verifiedCommonName } from './client-certificate.ts'
import { Permit, type PermitDependencies } from './permit.ts'
import { StreamAuthorizer } from './stream-authorizer.ts'

const TOKEN_ERRORS = {
  unknown: 'is unknown: it was revoked, is newer than a restored backup, or is for another cluster',
  expired: 'has expired',
  'of another user': 'belongs to another user',
} as const

export interface GuardOptions {
  readonly member: Pick<MemberPort, 'store' | 'wallNowMs' | 'checkLeader' | 'freshness'> & ConsensusPort
  readonly audit: Pick<Audit, 'recordFailedLogin'>
  /** Whether the common name of a verified client certificate names a user. */
  readonly clientCertAuth: boolean
  readonly limits: HttpLimits
  readonly clients?: ClientTable
}

/** Authenticates and authorizes the requests of one member. */
export class Guard {
  readonly records: AuthRecords
  readonly administration: AuthAdministration
  readonly logins: Logins
  readonly streams = new StreamAuthorizer()
  readonly #options: GuardOptions
  readonly #catchUp: AuthCatchUp
  readonly #permitDeps: PermitDependencies
  /** The last token-authenticated caller on each connection. It saves hashing the token for each request. */
  readonly #lastTokens = new WeakMap<Socket, Caller>()

  constructor(options: GuardOptions) {
    const { member, limits } = options
    this.#options = options
    this.#catchUp = new AuthCatchUp(member)
    this.records = new AuthRecords(() => member.store.auth)
    this.administration = new AuthAdministration(this.records, member)
    this.logins = new Logins(this.records, { ...LOGIN_LIMITS, waitingMax: limits.passwordsWaitingMax })
    this.#permitDeps = {
      consensus: member,
      refresh: (caller) => this.#refresh(caller),
      // A waiting request holds a slot of a limit, so it needs its callback even after the client has disconnected.
      authenticate: (caller, done) =>
        this.#authenticate(
          caller,
          () => false,
          (current) => done(current.inherit(caller)),
        ),
    }
  }

  /** Whether authentication is enabled. */
  get enabled(): boolean {
    return this.#options.member.store.auth.enabled
  }

  /** Returns undefined if the credentials have to be checked asynchronously. */
  identifySync(credentials: RequestCredentials): Caller | undefined {
    const { socket, authorization } = credentials
    if (!this.enabled) return new Caller('authDisabled', credentials, this.records)
    if (authorization === '') return this.#createCaller(this.#userOfCertificate(socket) ?? 'guest', credentials)
    const last = this.#lastTokens.get(socket)
    if (last?.authIndex === this.records.index && last.authorization === authorization) return this.#unlessExpired(last)
    const presented = parseTokenHeader(authorization)
    if (presented !== undefined) {
      const caller = this.#identifyByToken(presented, credentials)
      if (typeof caller === 'string') return undefined
      this.#lastTokens.set(socket, caller)
      return caller
    }
    const user = this.logins.cachedUser(authorization)
    return user && this.#createCaller(user, credentials)
  }

  /** @param done Called once, possibly synchronously. It is not called if the client disconnects first. */
  identify({ socket, headers: { authorization = '' } }: IncomingMessage, done: (caller: Caller) => void): void {
    this.#authenticate({ socket, authorization }, () => socket.destroyed, done)
  }

  /** Creates the permit for one request, which records the permission checks that the request passes. */
  createPermit(caller: Caller): Permit {
    return new Permit(this.#permitDeps, caller)
  }

  /** Catches up with the leader. Resolves to whether this member has every auth change that was acknowledged before the call. */
  catchUp(): Promise<boolean> {
    return this.#catchUp.confirm()
  }

  /**
   * For a caller that lacks a permission, which may have just been granted through another member. Invalid credentials have already been
   * rechecked.
   *
   * @returns The caller as identified once this member has caught up, or `unconfirmed` if it cannot catch up.
   */
  async reidentifyAfterCatchUp(caller: Caller): Promise<Caller> {
    if (caller.user === undefined && caller.identity !== 'guest') return caller
    return (await this.catchUp()) ? this.#refresh(caller) : new Caller('unconfirmed', caller, this.records)
  }

  /**
   * Runs `reidentifyAfterCatchUp` for a route and gives the request a new permit. The route then repeats its checks.
   * @throws AccessUnconfirmed or Rejection
   */
  async admitAfterCatchUp(request: FastifyRequest): Promise<void> {
    const permit = this.createPermit(await this.reidentifyAfterCatchUp(request.permit.caller))
    request.permit = permit
    if (!permit.require((caller) => caller.rejectionFor('reader') === undefined))
      throw permit.caller.rejectionFor('reader')
  }

  /** Whether the request has no credentials that could identify a user, whichever users exist. */
  isAnonymous({ identity, socket }: Caller): boolean {
    return identity === 'guest' && !(this.#options.clientCertAuth && verifiedCommonName(socket) !== undefined)
  }

  #refresh(caller: Caller): Caller {
    if (caller.authIndex === this.records.index && !this.#hasExpiredToken(caller)) return caller
    return this.#identifyAgain(caller).inherit(caller)
  }

  /** Never hashes a password. A caller that would need hashing counts as `wrong`. */
  #identifyAgain(caller: Caller): Caller {
    const { identity, token, user, authorization } = caller
    const callerAs = (current: CallerIdentity): Caller => new Caller(current, caller, this.records)
    if (!this.enabled) return callerAs('authDisabled')
    if (identity === 'busy' || identity === 'unconfirmed' || identity === 'wrong') return callerAs(identity)
    if (user === undefined || authorization === '') return this.identifySync(caller) ?? callerAs('wrong')
    if (token !== undefined) {
      const found = this.#identifyByToken(token, caller)
      return typeof found === 'string' ? callerAs('wrong') : found
    }
    const current = this.records.user(user.user)
    return callerAs(current?.hash === user.hash ? current : 'wrong')
  }

  #authenticate(credentials: RequestCredentials, isDisconnected: () => boolean, done: (caller: Caller) => void): void {
    const known = this.identifySync(credentials)
    if (known !== undefined) return done(known)
    const presented = parseTokenHeader(credentials.authorization)
    if (presented === undefined) this.#checkPassword(credentials, isDisconnected, done)
    else this.#checkToken(presented, credentials, isDisconnected, done)
  }

  #checkToken(
    presented: PresentedToken,
    credentials: RequestCredentials,
    isDisconnected: () => boolean,
    done: (caller: Caller) => void,
  ): void {
    const { audit } = this.#options
    const address = credentials.socket.remoteAddress ?? ''
    const decide = (isConfirmed: boolean): void => {
      const found = this.#identifyByToken(presented, credentials)
      if (typeof found !== 'string') return done(found)
      audit.recordFailedLogin({
        address,
        reason: `token ${found}`,
        token: presented.id,
        user: this.records.token(presented.id)?.user,
      })
      const caller = new Caller(isConfirmed ? 'wrong' : 'unconfirmed', credentials, this.records)
      caller.tokenError = `the token ${presented.id} ${TOKEN_ERRORS[found]}`
      done(caller)
    }
    // The token may have just been created through another member, so catch up before rejecting it.
    if (this.records.token(presented.id) === undefined)
      void this.#catchUp.confirm().then((isConfirmed) => isDisconnected() || decide(isConfirmed))
    else decide(true)
  }

  #checkPassword(credentials: RequestCredentials, isDisconnected: () => boolean, done: (caller: Caller) => void): void {
    const { socket, authorization: header } = credentials
    const { audit, clients } = this.#options
    const address = socket.remoteAddress ?? ''
    const namedUser = (): User | undefined => this.records.user(parseBasic(header)?.user ?? '')
    const decide = (login: CallerIdentity): void => {
      // Log unconfirmed failures too: passwords can also be guessed at a partitioned member.
      if (login === 'wrong' || login === 'unconfirmed') {
        const user = namedUser()?.user
        audit.recordFailedLogin({ address, reason: user === undefined ? 'user unknown' : 'password wrong', user })
      }
      if (login === 'busy') clients?.recordRefusal(socket, 'passwordsWaitingMax')
      if (!isDisconnected()) done(new Caller(login, credentials, this.records))
    }
    this.logins.authenticate(header, address, isDisconnected, (login) => {
      if (login !== 'wrong' || parseBasic(header) === undefined) return decide(login)
      const checkedHash = namedUser()?.hash
      void this.#catchUp.confirm().then((isConfirmed) => {
        if (!isConfirmed) decide('unconfirmed')
        else if (namedUser()?.hash === checkedHash) decide('wrong')
        else this.logins.authenticate(header, address, isDisconnected, decide)
      })
    })
  }

  #unlessExpired(caller: Caller): Caller | undefined {
    if (caller.token === undefined || this.#hasExpiredToken(caller)) return undefined
    this.#options.clients?.recordLogin(caller.socket, caller.token.user)
    return caller
  }

  #hasExpiredToken({ token }: Caller): boolean {
    return token?.expiresMs !== undefined && hasExpired(token, this.#options.member.wallNowMs())
  }

  /** Returns the caller, or a string with the reason why the token is invalid. */
  #identifyByToken(presented: PresentedToken, credentials: RequestCredentials): Caller | keyof typeof TOKEN_ERRORS {
    const token = verifyToken(this.records, presented, this.#options.member.wallNowMs())
    if (typeof token === 'string') return token
    const user = this.records.user(token.user)
    return user === undefined ? 'unknown' : this.#createCaller(user, credentials, token)
  }

  #createCaller(identity: User | 'guest', credentials: RequestCredentials, token?: Caller['token']): Caller {
    if (identity !== 'guest') this.#options.clients?.recordLogin(credentials.socket, identity.user)
    return new Caller(identity, credentials, this.records, token)
  }

  #userOfCertificate(socket: Socket): User | undefined {
    const name = this.#options.clientCertAuth ? verifiedCommonName(socket) : undefined
    return name === undefined ? undefined : this.records.user(name)
  }
}
