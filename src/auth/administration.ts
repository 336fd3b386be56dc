/**
 * Carries out changes to users, roles and the auth-enabled flag.
 *
 * Each change does a quorum read, computes its writes, hashes the password if any, and proposes the writes. If another change commits
 * first, it is computed again. The rules are in `users.ts`, `roles.ts` and `enable.ts`.
 */
import type { AccessCommand, AuthCommand } from '../store/commands/command.ts'
import { type AuthChange, type AuthDecision, type AuthRejection, enforceTotalLength, refuse } from './decision.ts'
import type { AuthRecords } from './records.ts'

/** The most changes that may be queued at one member. Further changes are refused. */
export const CHANGES_WAITING_MAX = 1_000
/**
 * How often a change is recomputed after losing a race with another member, before it fails. All of the leader's queued changes may win
 * first.
 */
export const TRIES_MAX = CHANGES_WAITING_MAX

/** Why a write or read failed. `limit` names the queue limit that was reached, if that was the cause. */
interface AuthWriteFailure {
  readonly condition?: string
  readonly limit?: string
}

/** The member operations that a change needs. */
export interface AuthWriter {
  /** `done` receives the store's result. Its `condition` is set for an operational failure, such as no leader or a full store. */
  write(command: AuthCommand | AccessCommand, done: (result: { readonly ok: boolean } & AuthWriteFailure) => void): void
  /** `done` receives undefined once this member's state is up to date. */
  quorumRead(done: (failure: AuthWriteFailure | undefined) => void): void
}

export interface ChangeRequest {
  /**
   * Computes the change from the current records. May be called several times. @param hash The password's hash, once it has been computed.
   */
  readonly decide: (hash: string) => AuthDecision
  /**
   * Hashes the password. Called once, and only if there is a change. Undefined if no password is needed. `done` receives undefined if
   * hashing is refused.
   */
  readonly hash?: ((done: (hash: string | undefined) => void) => void) | undefined
  /** The change may need the `access` command (the newer variant of `auth`), and the cluster's feature level supports that command. */
  readonly needsAccessCommand?: boolean
}

/** `failed`: the change is not known to have been applied. `busy`: the password hashing queue is full, and nothing was changed. */
export type AuthChangeResult = AuthRejection | AuthChange | 'failed' | 'busy'

interface QueuedAuthChange {
  readonly attempt: () => void
  readonly done: (result: AuthChangeResult) => void
}

/** Carries out one member's changes one at a time. If several were proposed at once, only the first could succeed. */
export class AuthAdministration {
  readonly #records: AuthRecords
  readonly #member: AuthWriter
  readonly #waiting: QueuedAuthChange[] = []
  #isWriting = false

  constructor(records: AuthRecords, member: AuthWriter) {
    this.#records = records
    this.#member = member
  }

  /** @param done Called once. */
  change({ decide, hash, needsAccessCommand = false }: ChangeRequest, done: (result: AuthChangeResult) => void): void {
    let tries = 0
    const attempt = (passwordHash: string): void => {
      if (this.#isWriting) return this.#enqueue({ attempt: () => attempt(passwordHash), done })
      const decision = enforceTotalLength(this.#records, decide(passwordHash))
      const isChange = decision.kind === 'change'
      if (isChange && hash !== undefined && passwordHash === '') {
        hash((newHash) => (newHash === undefined ? done('busy') : attempt(newHash)))
        return
      }
      const prevAuthIndex = this.#records.index
      if (!isChange && !(decision.createsDirectories && prevAuthIndex === 0)) {
        done(decision)
        return
      }
      tries += 1
      const puts = isChange ? decision.puts : []
      // A cluster that has tokens is already at the feature level for `access`.
      const kind = needsAccessCommand || puts.some(({ key }) => key.startsWith('tokens/')) ? 'access' : 'auth'
      this.#isWriting = true
      this.#member.write({ kind, prevAuthIndex, puts }, (result) => {
        this.#isWriting = false
        if (result.ok) done(decision)
        else if (result.condition === undefined && tries < TRIES_MAX) attempt(passwordHash)
        else done(toFailureResult(result))
        // Fail the queued changes too. Without a leader, each would otherwise wait for the timeouts of all earlier changes.
        if (result.condition !== undefined)
          for (const other of this.#waiting.splice(0)) other.done(toFailureResult(result))
        while (!this.#isWriting && this.#waiting.length > 0) this.#waiting.shift()?.attempt()
      })
    }
    this.#member.quorumRead((failure) => (failure === undefined ? attempt('') : done(toFailureResult(failure))))
  }

  #enqueue(change: QueuedAuthChange): void {
    if (this.#waiting.length < CHANGES_WAITING_MAX) this.#waiting.push(change)
    else change.done(toFailureResult({ limit: `${CHANGES_WAITING_MAX} changes of users, roles and tokens` }))
  }
}

function toFailureResult({ condition, limit }: AuthWriteFailure): AuthChangeResult {
  if (condition === 'MUSTER_NO_SPACE' || condition === 'MUSTER_NO_MEMORY')
    return refuse(500, 'the store is full: delete keys, users or tokens, or give the members more room')
  return limit === undefined ? 'failed' : refuse(500, `too many requests wait (${limit} reached): try again shortly`)
}
