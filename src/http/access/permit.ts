/**
 * The authorization of one request, kept current for as long as the request lasts.
 *
 * The rule: a request reads or changes the store only under the access records of that same state. A member that is behind may admit a
 * revoked login, and learn of the revocation while the request waits. So a permit remembers which checks the request has passed, and repeats
 * them after the records change. Its writes carry a fence, so the store refuses them if they were authorized by outdated records.
 */
import { ErrorCode } from '../../api.ts'
import type { Command, Fence, Renewal } from '../../store/commands/command.ts'
import type { Authorize, ConsensusPort, Refusal, RenewAnswer, WriteAnswer } from '../ports.ts'
import { Rejection } from '../routing/errors.ts'
import type { Caller } from './caller.ts'

/** A write is proposed again only after its own user, token or role has changed. After so many attempts it is refused as overload. */
export const WRITE_ATTEMPTS_MAX = 10

const TOO_MANY_ATTEMPTS: Refusal = {
  ok: false,
  condition: 'MUSTER_OVERLOADED',
  limit: `${WRITE_ATTEMPTS_MAX} changes of your access during one write`,
}

/** The caller has lost the right. Nothing was read or written. */
export interface Denial {
  readonly ok: false
  readonly denied: Caller
}

export interface PermitParts {
  readonly consensus: ConsensusPort
  /** The same login under the current records. It returns its argument if nothing has changed. */
  refresh(caller: Caller): Caller
  /** The same, but it hashes a password if it has to. `done` is called once. */
  authenticate(caller: Caller, done: (caller: Caller) => void): void
}

type Check = (caller: Caller) => boolean

export class Permit {
  readonly #parts: PermitParts
  /** At most a few for each key that the request names, so the size of the request bounds them. */
  #checks: Check[] | undefined
  #caller: Caller
  #holder: Caller

  constructor(parts: PermitParts, caller: Caller) {
    this.#parts = parts
    this.#caller = caller
    this.#holder = caller
  }

  /** Under the current records. Do not keep it across a wait. */
  get caller(): Caller {
    this.#caller = this.#parts.refresh(this.#caller)
    return this.#caller
  }

  /** The caller who last passed all checks. The audit log still needs their name after they have revoked their own login. */
  get holder(): Caller {
    return this.#holder
  }

  /** Whether the caller passes `check`. If so, the permit is valid only for as long as they do. */
  require(check: Check): boolean {
    if (!check(this.caller)) return false
    // Most requests have one check, and a push to an empty array would allocate room for many.
    if (this.#checks === undefined) this.#checks = [check]
    else this.#checks.push(check)
    return true
  }

  /** After any wait, call this in the same synchronous step that reads the store. */
  isValid(): boolean {
    const { caller } = this
    if (caller === this.#holder) return true
    if (this.#checks?.some((check) => !check(caller))) return false
    this.#holder = caller
    return true
  }

  /** As `isValid`, but also for a password that was never hashed, because authentication was disabled when it came. */
  revalidate(done: (denial: Denial | undefined) => void): void {
    if (this.isValid()) return done(undefined)
    if (this.#caller.identity !== 'wrong') return done({ ok: false, denied: this.#caller })
    this.#parts.authenticate(this.#caller, (caller) => {
      this.#caller = caller
      done(this.isValid() ? undefined : { ok: false, denied: caller })
    })
  }

  /** `revalidate` for an async route. @throws Rejection; AccessUnconfirmed */
  async demand(): Promise<void> {
    // The records may change again before this function resumes.
    while (!this.isValid()) {
      const denial = await new Promise<Denial | undefined>((done) => this.revalidate(done))
      if (denial !== undefined) throw rejectionOf(denial)
    }
  }

  /** `done` gets undefined once the store may be read linearizably, and the caller is authorized under its records. */
  quorumRead(done: (refusal: Refusal | Denial | undefined) => void): void {
    this.#parts.consensus.quorumRead((refusal) => (refusal === undefined ? this.revalidate(done) : done(refusal)))
  }

  /** For a change of members. Its entry has no fence, so a quorum read comes first. */
  get authorize(): Authorize {
    return (done) =>
      this.quorumRead((refusal) => done(refusal !== undefined && 'denied' in refusal ? 'denied' : refusal))
  }

  /** @param isSigned Its events get the caller's name and the time. */
  write(command: Command, done: (answer: WriteAnswer | Denial) => void, isSigned = true): void {
    this.#propose<WriteAnswer>((fence, answered) => {
      this.#parts.consensus.write(command, answered, isSigned ? this.#holder.author : undefined, fence)
    }, done)
  }

  renew({ ttl, paths }: Renewal, done: (answer: RenewAnswer | Denial) => void): void {
    this.#propose<RenewAnswer>((fence, answered) => this.#parts.consensus.renew({ ttl, paths, fence }, answered), done)
  }

  /** Takes back a write of this request. That needs no right, or a revocation could leave a lock held for ever. */
  rollBack(command: Command, done: (answer: WriteAnswer) => void): void {
    this.#parts.consensus.write(command, done, this.#holder.author)
  }

  /** A member learns of a fenced write by applying it. So it then has the records that fenced it off, and can decide again. */
  #propose<Answer extends WriteAnswer | RenewAnswer>(
    propose: (fence: Fence, answered: (answer: Answer) => void) => void,
    done: (answer: Answer | Refusal | Denial) => void,
    attempt = 1,
  ): void {
    if (!this.isValid())
      return this.revalidate((denial) => (denial === undefined ? this.#propose(propose, done, attempt) : done(denial)))
    if (attempt > WRITE_ATTEMPTS_MAX) return done(TOO_MANY_ATTEMPTS)
    propose(this.#holder.fence, (answer) => {
      const isFencedOff = !answer.ok && 'code' in answer && answer.code === ErrorCode.unauthorized
      if (isFencedOff) this.#propose(propose, done, attempt + 1)
      else done(answer)
    })
  }
}

export function rejectionOf({ denied }: Denial): Error {
  return denied.rejection('reader') ?? new Rejection('unauthorized')
}
