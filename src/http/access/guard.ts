/**
 * Finds out who is asking: by the login, or else by the certificate. Without either it is a guest.
 *
 * With auth off a request costs one look at a flag. With it on, one whose login is remembered is judged at once, without a promise.
 */

import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { FastifyRequest } from 'fastify'
import { isRoot } from '../../auth/access.ts'
import { LOGIN_LIMITS, Logins } from '../../auth/logins.ts'
import { AuthRecords, type User } from '../../auth/records.ts'
import type { ClientTable } from '../clients/client-table.ts'
import type { HttpLimits } from '../limits.ts'
import type { HttpLog, MemberPort } from '../ports.ts'
import type { Access } from './caller.ts'
import { Caller } from './caller.ts'
import { verifiedCommonName } from './client-certificate.ts'

export interface GuardOptions {
  readonly member: Pick<MemberPort, 'store'>
  readonly log: HttpLog
  /** Whether the common name of a verified client certificate names a user. */
  readonly clientCertAuth: boolean
  readonly limits: HttpLimits
  readonly clients?: ClientTable
}

/** Judges the requests of one member. */
export class Guard {
  readonly records: AuthRecords
  readonly logins: Logins
  readonly #member: Pick<MemberPort, 'store'>
  readonly #log: HttpLog
  readonly #clients: ClientTable | undefined
  readonly #clientCertAuth: boolean

  constructor({ member, log, clientCertAuth, limits, clients }: GuardOptions) {
    this.#clients = clients
    this.#member = member
    this.#log = log
    this.#clientCertAuth = clientCertAuth
    this.records = new AuthRecords(() => member.store.auth)
    this.logins = new Logins(this.records, { ...LOGIN_LIMITS, waitingMax: limits.passwordsWaitingMax })
  }

  /** Whether there is anything to judge. */
  get enabled(): boolean {
    return this.#member.store.auth.enabled
  }

  /** Undefined: a password has to be checked first. @param header `Authorization`; empty where there is none. */
  identifyAtOnce(socket: Socket, header: string): Caller | undefined {
    if (!this.enabled) return new Caller('unchecked', socket, this.records)
    const identity = header === '' ? (this.#userOfCertificate(socket) ?? 'guest') : this.logins.remembered(header)
    if (typeof identity === 'object') this.#clients?.loggedIn(socket, identity.user)
    return identity && new Caller(identity, socket, this.records)
  }

  /** @param done Called once, maybe at once; never when the client goes away before. */
  identify({ socket, headers: { authorization = '' } }: IncomingMessage, done: (caller: Caller) => void): void {
    const known = this.identifyAtOnce(socket, authorization)
    if (known !== undefined) return done(known)
    const address = socket.remoteAddress ?? ''
    const isGone = (): boolean => socket.destroyed
    this.logins.find(authorization, address, isGone, (login) => {
      if (login === 'wrong') this.#log.debug({ address }, 'credentials were refused')
      if (login === 'busy') this.#clients?.refused(socket, 'passwordsWaitingMax')
      done(new Caller(login, socket, this.records))
    })
  }

  /** For a route that has waited: rights may be lost meanwhile, or authentication enabled. @throws Rejection */
  async admitAgain(request: FastifyRequest, access: Access): Promise<void> {
    request.caller = await new Promise<Caller>((done) => this.identify(request.raw, done))
    const rejection = request.caller.rejection(access)
    if (rejection !== undefined) throw rejection
  }

  /** Whether somebody who was admitted as root would still be. */
  isStillRoot({ user }: Caller): boolean {
    if (!this.enabled) return true
    const now = user === undefined ? undefined : this.records.user(user.user)
    return now !== undefined && now.hash === user?.hash && isRoot(now)
  }

  #userOfCertificate(socket: Socket): User | undefined {
    const name = this.#clientCertAuth ? verifiedCommonName(socket) : undefined
    return name === undefined ? undefined : this.records.user(name)
  }
}
