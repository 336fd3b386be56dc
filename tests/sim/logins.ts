/**
 * A simulated administrator who issues and revokes logins, and clients that keep using those logins at any member.
 *
 * Requests go through the real authentication and permission checks of `src/http/access/`. `checkers/revocations.ts` checks the invariant.
 */
import type { Socket } from 'node:net'
import { putRole, putToken, putUser } from '../../src/auth/records.ts'
import { hashToken, tokenIdOf } from '../../src/auth/token-text.ts'
import { Guard, type GuardOptions } from '../../src/http/access/guard.ts'
import { HTTP_LIMITS } from '../../src/http/limits.ts'
import type { Replica } from '../../src/replica/replica.ts'
import type { AuthPut } from '../../src/store/commands/command.ts'
import { FeatureLevel } from '../../src/store/commands/feature-level.ts'
import type { SimLogin } from './checkers/revocations.ts'
import type { ClientOdds } from './clients.ts'
import type { SimMember } from './member.ts'
import type { Prng } from './prng.ts'
import { setCommand } from './scenario.ts'
import type { World } from './world.ts'

const KEY = '/secret'
/** Clients use the guest and the newest logins, revoked or not. */
const LOGINS_IN_USE = 4
const SOCKET = { remoteAddress: '10.0.0.1' } as Socket

interface Issued extends SimLogin {
  /** Any one of these revokes it. */
  readonly revocations: readonly AuthPut[]
}

export class SimLogins {
  readonly #world: World
  readonly #random: Prng
  readonly #guards = new WeakMap<Replica, Guard>()
  /** Guests may do everything until authentication is enabled. */
  readonly #logins: Issued[] = [
    {
      name: 'guest',
      authorization: '',
      isBeingRevoked: false,
      revokedAt: undefined,
      revocations: [{ key: 'enabled', value: 'true' }],
    },
  ]
  #count = 0
  #isStopped = false

  constructor(world: World, { thinkMs }: ClientOdds) {
    this.#world = world
    this.#random = world.random.fork()
    this.#repeat(6 * thinkMs, (member, replica) => this.#administer(member, replica))
    this.#repeat(thinkMs, (member, replica) => {
      const inUse = [...this.#logins.slice(0, 1), ...this.#logins.slice(-LOGINS_IN_USE)]
      this.#request(member, replica, this.#random.pick(inUse))
    })
  }

  stop(): void {
    this.#isStopped = true
  }

  #repeat(meanMs: number, act: (member: SimMember, replica: Replica) => void): void {
    this.#world.timeline.in(this.#random.wait(meanMs), () => {
      if (this.#isStopped) return
      const member = this.#random.pick(this.#world.members)
      member.when((replica) => act(member, replica))
      this.#repeat(meanMs, act)
    })
  }

  /** The oldest valid login is revoked first, so authentication is enabled before any token is. */
  #administer(member: SimMember, { store }: Replica): void {
    const change = (puts: readonly AuthPut[], made: (storeIndex: number) => void): void =>
      void this.#world.ask(member, { kind: 'auth', prevAuthIndex: store.auth.index, puts }, ({ answer }) => {
        if (typeof answer === 'object' && answer.ok) made(answer.event.index)
      })
    const valid = this.#logins.filter(({ revokedAt }) => revokedAt === undefined)
    const [oldest] = valid
    if (oldest === undefined || valid.length < 2 || store.level < FeatureLevel.fences) {
      const { login, puts } = this.#issue()
      return change(puts, () => this.#logins.push(login))
    }
    oldest.isBeingRevoked = true
    change([this.#random.pick(oldest.revocations)], (storeIndex) => {
      oldest.revokedAt ??= storeIndex
      // Right now other members are most likely to be behind.
      for (const other of this.#world.others(member))
        this.#world.timeline.in(0, () => other.when((replica) => this.#request(other, replica, oldest)))
    })
  }

  #issue(): { readonly login: Issued; readonly puts: readonly AuthPut[] } {
    this.#count += 1
    const name = `u${this.#count}`
    const text = `muster_${`${this.#count}`.padStart(48, '0')}`
    const hash = hashToken(text)
    const role = (keys: readonly string[]): AuthPut =>
      putRole({ role: name, permissions: { kv: { read: keys, write: keys } } })
    const user = (roles: readonly string[]): AuthPut => putUser({ user: name, hash: '', roles })
    const puts = [role([KEY]), user([name]), putToken({ id: tokenIdOf(hash), user: name, hash, createdMs: 0 })]
    const revocations = [role([]), user([]), ...puts.map(({ key }) => ({ key, value: undefined }))]
    return {
      login: { name, authorization: `Bearer ${text}`, isBeingRevoked: false, revokedAt: undefined, revocations },
      puts,
    }
  }

  #request(member: SimMember, replica: Replica, login: SimLogin): void {
    const checker = this.#world.judge.revocations
    const { authorization, revokedAt } = login
    const write = this.#random.chance(0.5)
    const guard = this.#guardOf(member, replica)
    const caller = guard.identifySync({ socket: SOCKET, authorization })
    const permit = caller && guard.createPermit(caller)
    if (permit?.require((now) => now.may({ key: KEY, write, recursive: false })) !== true) return
    this.#count += 1
    const value = write ? `${login.name}-${this.#count}` : undefined
    if (revokedAt !== undefined) checker.admittedLate(value)
    const answered = (answer: object | undefined): void => {
      if (answer === undefined) checker.served(login, revokedAt, replica.store.storeIndex)
      else if ('denied' in answer) checker.denied(login)
    }
    if (value === undefined) permit.quorumRead(answered)
    else permit.write(setCommand(KEY, value), answered)
  }

  #guardOf(member: SimMember, replica: Replica): Guard {
    const world = this.#world
    const port: GuardOptions['member'] = {
      store: replica.store,
      freshness: { ageMs: 0, isStale: false },
      wallNowMs: () => 0,
      checkLeader: (done) => done(true),
      write: (command, done, _author, fence) =>
        void world.ask(member, { ...command, fence }, ({ answer }) => {
          if (answer !== undefined) done(typeof answer === 'string' ? { ok: false, condition: answer } : answer)
        }),
      renew: () => {},
      quorumRead: (done) => world.readQuorum(member, KEY, (condition) => done(condition && { ok: false, condition })),
    }
    const guard =
      this.#guards.get(replica) ??
      new Guard({ member: port, audit: { recordFailedLogin: () => {} }, clientCertAuth: false, limits: HTTP_LIMITS })
    this.#guards.set(replica, guard)
    return guard
  }
}
