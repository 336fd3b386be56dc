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
import { type Claim, claimIn, hasExpired, tokenOf } from '../../auth/tokens.ts'
import type { ClientTable } from '../clients/client-table.ts'
import type { HttpLimits } from '../limits.ts'
import type { MemberPort } from '../ports.ts'
import type { Audit } from './audit.ts'
import type { Access, Identity } from './caller.ts'
import { Caller } from './caller.ts'
import { CatchUp } from './catch-up.ts'
import { verifiedCommonName } from './client-certificate.ts'
import { Standings } from './standing.ts'

const TOKEN_FAULTS = {
  unknown: 'is unknown: it was revoked, is newer than a restored backup, or is for another cluster',
  expired: 'has expired',
  'of another user': 'belongs to another user',
} as const

export interface GuardOptions {
  readonly member: Pick<MemberPort, 'store' | 'wallNowMs' | 'healthy' | 'freshness' | 'write' | 'quorumRead'>
  readonly audit: Pick<Audit, 'failedLogin'>
  /** Whether the common name of a verified client certificate names a user. */
  readonly clientCertAuth: boolean
  readonly limits: HttpLimits
  readonly clients?: ClientTable
}

/** The last token of a connection, as it was judged by the records at `authIndex`. */
interface LastToken {
  readonly header: string
  readonly authIndex: number
  readonly caller: Caller
}

/** Judges the requests of one member. */
export class Guard {
  readonly records: AuthRecords
  readonly administration: Administration
  readonly logins: Logins
  readonly standings: Standings
  readonly #options: GuardOptions
  readonly #catchUp: CatchUp
  /** Saves a hash for each request. */
  readonly #lastTokens = new WeakMap<Socket, LastToken>()

  constructor(options: GuardOptions) {
    const { member, limits } = options
    this.#options = options
    this.#catchUp = new CatchUp(member)
    this.records = new AuthRecords(() => member.store.auth)
    this.administration = new Administration(this.records, member)
    this.logins = new Logins(this.records, { ...LOGIN_LIMITS, waitingMax: limits.passwordsWaitingMax })
    this.standings = new Standings({
      authIndex: () => member.store.auth.index,
      nowMs: () => member.wallNowMs(),
      renew: (caller) => this.renew(caller),
    })
  }

  /** Whether there is anything to judge. */
  get enabled(): boolean {
    return this.#options.member.store.auth.enabled
  }

  /** Undefined: the login has to be checked first. @param header `Authorization`; empty where there is none. */
  identifyAtOnce(socket: Socket, header: string): Caller | undefined {
    if (!this.enabled) return new Caller('unchecked', socket, this.records)
    if (header === '') return this.#admitted(this.#userOfCertificate(socket) ?? 'guest', socket)
    const authIndex = this.records.index
    const last = this.#lastTokens.get(socket)
    if (last?.authIndex === authIndex && last.header === header) return this.#unlessExpired(last.caller)
    const claim = claimIn(header)
    if (claim !== undefined) {
      const caller = this.#byToken(claim, socket)
      if (typeof caller === 'string') return undefined
      this.#lastTokens.set(socket, { header, authIndex, caller })
      return caller
    }
    const user = this.logins.remembered(header)
    return user && this.#admitted(user, socket)
  }

  /** @param done Called once, maybe at once; never when the client goes away before. */
  identify({ socket, headers: { authorization = '' } }: IncomingMessage, done: (caller: Caller) => void): void {
    const known = this.identifyAtOnce(socket, authorization)
    if (known !== undefined) return done(known)
    const claim = claimIn(authorization)
    if (claim === undefined) this.#checkPassword(authorization, socket, done)
    else this.#checkToken(claim, socket, done)
  }

  /** For a route that has waited: rights may be lost meanwhile, or authentication enabled. @throws Rejection */
  async admitAgain(request: FastifyRequest, access: Access): Promise<void> {
    request.caller = await new Promise<Caller>((done) => this.identify(request.raw, done))
    const rejection = request.caller.rejection(access)
    if (rejection !== undefined) throw rejection
  }

  /**
   * For a caller who lacks a right: it may have been granted through another member. A wrong login has had its second look already.
   *
   * @returns who they are once this member has caught up; `unconfirmed` if it cannot.
   */
  async reconsider(caller: Caller): Promise<Caller> {
    const { identity, user, socket } = caller
    if (user === undefined && identity !== 'guest') return caller
    if (!(await this.#catchUp.confirm())) return new Caller('unconfirmed', socket, this.records)
    // The certificate of a guest may name a user by now.
    const now = (identity === 'guest' && this.identifyAtOnce(socket, '')) || this.renew(caller)
    now.asksWhy = caller.asksWhy
    return now
  }

  /** The same for a route, which then asks `request.caller` again. @throws AccessUnconfirmed; Rejection */
  async admitAfterCatchUp(request: FastifyRequest): Promise<void> {
    request.caller = await this.reconsider(request.caller)
    const rejection = request.caller.rejection('reader')
    if (rejection !== undefined) throw rejection
  }

  /** Whether they bring nothing that could name a user, whichever there are. */
  isAnonymous({ identity, socket }: Caller): boolean {
    return identity === 'guest' && !(this.#options.clientCertAuth && verifiedCommonName(socket) !== undefined)
  }

  /** Who somebody is by now who was identified earlier. No password is checked: one who would need that counts as `wrong`. */
  renew(caller: Caller): Caller {
    const { identity, token, socket } = caller
    const as = (now: Identity): Caller => new Caller(now, socket, this.records)
    if (!this.enabled) return as('unchecked')
    if (typeof identity === 'string') return as(identity === 'guest' ? identity : 'wrong')
    if (token !== undefined) {
      const found = this.#byToken(token, socket)
      return typeof found === 'string' ? as('wrong') : found
    }
    const user = this.records.user(identity.user)
    return as(user?.hash === identity.hash ? user : 'wrong')
  }

  #checkToken(claim: Claim, socket: Socket, done: (caller: Caller) => void): void {
    const { audit } = this.#options
    const address = socket.remoteAddress ?? ''
    const decide = (isConfirmed: boolean): void => {
      const found = this.#byToken(claim, socket)
      if (typeof found !== 'string') return done(found)
      audit.failedLogin({
        address,
        reason: `token ${found}`,
        token: claim.id,
        user: this.records.token(claim.id)?.user,
      })
      const caller = new Caller(isConfirmed ? 'wrong' : 'unconfirmed', socket, this.records)
      caller.tokenFault = `the token ${claim.id} ${TOKEN_FAULTS[found]}`
      done(caller)
    }
    // It may have been made a moment ago, through another member. So this one catches up before it says no.
    if (this.records.token(claim.id) === undefined)
      void this.#catchUp.confirm().then((isConfirmed) => socket.destroyed || decide(isConfirmed))
    else decide(true)
  }

  #checkPassword(header: string, socket: Socket, done: (caller: Caller) => void): void {
    const { audit, clients } = this.#options
    const address = socket.remoteAddress ?? ''
    const isGone = (): boolean => socket.destroyed
    const named = (): User | undefined => this.records.user(parseBasic(header)?.user ?? '')
    const decide = (login: Identity): void => {
      // Passwords can be guessed at a member that is cut off, too.
      if (login === 'wrong' || login === 'unconfirmed') {
        const user = named()?.user
        audit.failedLogin({ address, reason: user === undefined ? 'user unknown' : 'password wrong', user })
      }
      if (login === 'busy') clients?.refused(socket, 'passwordsWaitingMax')
      if (!isGone()) done(new Caller(login, socket, this.records))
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
    const { member, clients } = this.#options
    const { token, socket } = caller
    if (token === undefined || (token.expiresMs !== undefined && hasExpired(token, member.wallNowMs())))
      return undefined
    clients?.loggedIn(socket, token.user)
    return caller
  }

  /** A text says why not. */
  #byToken(claim: Claim, socket: Socket): Caller | keyof typeof TOKEN_FAULTS {
    const token = tokenOf(this.records, claim, this.#options.member.wallNowMs())
    if (typeof token === 'string') return token
    const user = this.records.user(token.user)
    return user === undefined ? 'unknown' : this.#admitted(user, socket, token)
  }

  #admitted(identity: User | 'guest', socket: Socket, token?: Caller['token']): Caller {
    if (identity !== 'guest') this.#options.clients?.loggedIn(socket, identity.user)
    return new Caller(identity, socket, this.records, token)
  }

  #userOfCertificate(socket: Socket): User | undefined {
    const name = this.#options.clientCertAuth ? verifiedCommonName(socket) : undefined
    return name === undefined ? undefined : this.records.user(name)
  }
}
