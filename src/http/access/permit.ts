/**
 * The authorization of one request, kept current for as long as the request lasts.
 *
 * A request may read or change the store only if the users and roles in that same store state allow it. A member that is behind may accept
 * a revoked login, and apply the revocation while the request waits. So a permit remembers which checks the request has passed, and repeats
 * them after the auth records change. Its writes carry a fence that names those records, so the store refuses a write that was authorized
 * by outdated ones.
 */
import { ErrorCode } from '../../api.ts'
import type { Command, Fence, Renewal } from '../../store/commands/command.ts'
import type { Authorize, ClusterRefusal, ClusterRenewResult, ClusterWriteResult, ConsensusPort } from '../ports.ts'
import { Rejection } from '../routing/errors.ts'
import type { Caller } from './caller.ts'

/** A write is proposed again only after its caller's user, token or role has changed. After this many attempts it is refused as overload. */
export const WRITE_ATTEMPTS_MAX = 10

const TOO_MANY_ATTEMPTS: ClusterRefusal = {
  ok: false,
  condition: 'MUSTER_OVERLOADED',
  limit: `${WRITE_ATTEMPTS_MAX} changes of your access during one write`,
}

/** The caller has lost a required permission. Nothing was read or written. */
export interface AccessDenial {
  readonly ok: false
  /** The caller that was denied access. */
  readonly denied: Caller
}

export interface PermitDependencies {
  readonly consensus: ConsensusPort
  /** Identifies the same caller under the current auth records. Returns its argument if nothing has changed. */
  refresh(caller: Caller): Caller
  /** Like `refresh`, but hashes the password if necessary. `done` is called once. */
  authenticate(caller: Caller, done: (caller: Caller) => void): void
}

type PermissionCheck = (caller: Caller) => boolean

export class Permit {
  readonly #deps: PermitDependencies
  /** There are at most a few checks per key in the request, so the request's size bounds their number. */
  #checks: PermissionCheck[] | undefined
  #caller: Caller
  #authorizedCaller: Caller

  constructor(deps: PermitDependencies, caller: Caller) {
    this.#deps = deps
    this.#caller = caller
    this.#authorizedCaller = caller
  }

  /** The caller under the current auth records. Do not keep it across an asynchronous step. */
  get caller(): Caller {
    this.#caller = this.#deps.refresh(this.#caller)
    return this.#caller
  }

  /** The caller as of the last time that all checks passed. The audit log needs the name even after callers revoke their own credentials. */
  get authorizedCaller(): Caller {
    return this.#authorizedCaller
  }

  /** Returns whether the caller passes `check`. If so, the check is recorded, and the permit stays valid only while it passes. */
  require(check: PermissionCheck): boolean {
    if (!check(this.caller)) return false
    // Most requests have one check, and a push to an empty array would allocate room for many.
    if (this.#checks === undefined) this.#checks = [check]
    else this.#checks.push(check)
    return true
  }

  /** After any wait, call this in the same synchronous step that reads the store. */
  isValid(): boolean {
    const { caller } = this
    if (caller === this.#authorizedCaller) return true
    if (this.#checks?.some((check) => !check(caller))) return false
    this.#authorizedCaller = caller
    return true
  }

  /** Like `isValid`, but also verifies a password that was never hashed because authentication was disabled when the request arrived. */
  revalidate(done: (denial: AccessDenial | undefined) => void): void {
    if (this.isValid()) return done(undefined)
    if (this.#caller.identity !== 'wrong') return done({ ok: false, denied: this.#caller })
    this.#deps.authenticate(this.#caller, (caller) => {
      this.#caller = caller
      done(this.isValid() ? undefined : { ok: false, denied: caller })
    })
  }

  /** `revalidate` for an async route. @throws Rejection; AccessUnconfirmed */
  async revalidateOrThrow(): Promise<void> {
    // The records may change again before this function resumes.
    while (!this.isValid()) {
      const denial = await new Promise<AccessDenial | undefined>((done) => this.revalidate(done))
      if (denial !== undefined) throw rejectionOf(denial)
    }
  }

  /** `done` gets undefined once the store may be read linearizably, and the caller is authorized under its records. */
  quorumRead(done: (refusal: ClusterRefusal | AccessDenial | undefined) => void): void {
    this.#deps.consensus.quorumRead((refusal) => (refusal === undefined ? this.revalidate(done) : done(refusal)))
  }

  /** The authorization step of a membership change. Such an entry has no fence, so a quorum read comes first. */
  get authorize(): Authorize {
    return (done) =>
      this.quorumRead((refusal) => done(refusal !== undefined && 'denied' in refusal ? 'denied' : refusal))
  }

  /** @param recordsAuthor Whether the write's events record the caller's name and the time. */
  write(command: Command, done: (result: ClusterWriteResult | AccessDenial) => void, recordsAuthor = true): void {
    this.#propose<ClusterWriteResult>((fence, onResult) => {
      this.#deps.consensus.write(command, onResult, recordsAuthor ? this.#authorizedCaller.author : undefined, fence)
    }, done)
  }

  renew({ ttl, paths }: Renewal, done: (result: ClusterRenewResult | AccessDenial) => void): void {
    this.#propose<ClusterRenewResult>(
      (fence, onResult) => this.#deps.consensus.renew({ ttl, paths, fence }, onResult),
      done,
    )
  }

  /** Undoes a write of this request. No permission is checked, or a revocation could leave a lock held forever. */
  rollBack(command: Command, done: (result: ClusterWriteResult) => void): void {
    this.#deps.consensus.write(command, done, this.#authorizedCaller.author)
  }

  /**
   * Proposes a write, and retries if its fence rejects it. The member sees the rejection when it applies the entry, so by then it has the
   * newer auth records and can authorize the write again.
   */
  #propose<Result extends ClusterWriteResult | ClusterRenewResult>(
    propose: (fence: Fence, onResult: (result: Result) => void) => void,
    done: (result: Result | ClusterRefusal | AccessDenial) => void,
    attempt = 1,
  ): void {
    if (!this.isValid())
      return this.revalidate((denial) => (denial === undefined ? this.#propose(propose, done, attempt) : done(denial)))
    if (attempt > WRITE_ATTEMPTS_MAX) return done(TOO_MANY_ATTEMPTS)
    propose(this.#authorizedCaller.fence, (result) => {
      const isFencedOff = !result.ok && 'code' in result && result.code === ErrorCode.unauthorized
      if (isFencedOff) this.#propose(propose, done, attempt + 1)
      else done(result)
    })
  }
}

export function rejectionOf({ denied }: AccessDenial): Error {
  return denied.rejectionFor('reader') ?? new Rejection('unauthorized')
}
