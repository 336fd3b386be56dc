/**
 * Making a change of users, roles or the flag.
 *
 * Owns: the way from a decision to the replicated state: read what is true now, decide, hash, write, and decide again when somebody
 * else was faster. Leaves to others: deciding (users, roles, flag), replication (the member behind the port).
 */
import type { AccessCommand, AuthCommand } from '../store/commands/command.ts'
import { type Change, type Decision, type Refused, refuse, withinTotal } from './decision.ts'
import type { AuthRecords } from './records.ts'

/** Changes that wait for their turn at one member. One more is refused. */
export const CHANGES_WAITING_MAX = 1_000
/** How often a change is computed anew because another member's came first; then it is given up. The leader's may all come first. */
export const TRIES_MAX = CHANGES_WAITING_MAX

/** `limit`: the name of a queue's limit, where that refused the request. */
interface Obstacle {
  readonly condition?: string
  readonly limit?: string
}

/** What a change needs from the member. */
export interface AuthWriter {
  /** `done` gets the store's answer; `condition` is there when the world got in the way. */
  write(command: AuthCommand | AccessCommand, done: (answer: { readonly ok: boolean } & Obstacle) => void): void
  /** `done` gets undefined once what this member knows is as new as anybody's. */
  quorumRead(done: (refusal: Obstacle | undefined) => void): void
}

export interface ChangeRequest {
  /** Decides from the records of this moment. May be called several times. @param hash Of the password, once it was made. */
  readonly decide: (hash: string) => Decision
  /** Asked for when there is a change, once. Undefined: the change needs no password. `done` gets undefined when it is refused. */
  readonly hash?: ((done: (hash: string | undefined) => void) => void) | undefined
  /** The cluster has the level of the command `access`, and the change may need it. */
  readonly isLarge?: boolean
}

/** `failed`: not done as far as this member knows. `busy`: too many passwords wait to be hashed, nothing was done. */
export type Ended = Refused | Change | 'failed' | 'busy'

interface Waiting {
  readonly attempt: () => void
  readonly done: (end: Ended) => void
}

/** Carries the changes of one member out, one at a time. Of several that are written at once, only the first could succeed. */
export class Administration {
  readonly #records: AuthRecords
  readonly #member: AuthWriter
  readonly #waiting: Waiting[] = []
  #isWriting = false

  constructor(records: AuthRecords, member: AuthWriter) {
    this.#records = records
    this.#member = member
  }

  /** @param done Called once. */
  change({ decide, hash, isLarge = false }: ChangeRequest, done: (end: Ended) => void): void {
    let tries = 0
    const attempt = (made: string): void => {
      if (this.#isWriting) return this.#wait({ attempt: () => attempt(made), done })
      const decision = withinTotal(this.#records, decide(made))
      const isChange = decision.kind === 'change'
      if (isChange && hash !== undefined && made === '') {
        hash((fresh) => (fresh === undefined ? done('busy') : attempt(fresh)))
        return
      }
      const prevAuthIndex = this.#records.index
      if (!isChange && !(decision.lays && prevAuthIndex === 0)) {
        done(decision)
        return
      }
      tries += 1
      const puts = isChange ? decision.puts : []
      // A cluster that has tokens has that level.
      const kind = isLarge || puts.some(({ key }) => key.startsWith('tokens/')) ? 'access' : 'auth'
      this.#isWriting = true
      this.#member.write({ kind, prevAuthIndex, puts }, (answer) => {
        this.#isWriting = false
        if (answer.ok) done(decision)
        else if (answer.condition === undefined && tries < TRIES_MAX) attempt(made)
        else done(failure(answer))
        // Otherwise, without a leader, each would wait for the timeouts of all before it.
        if (answer.condition !== undefined) for (const other of this.#waiting.splice(0)) other.done(failure(answer))
        while (!this.#isWriting && this.#waiting.length > 0) this.#waiting.shift()?.attempt()
      })
    }
    this.#member.quorumRead((refusal) => (refusal === undefined ? attempt('') : done(failure(refusal))))
  }

  #wait(change: Waiting): void {
    if (this.#waiting.length < CHANGES_WAITING_MAX) this.#waiting.push(change)
    else change.done(failure({ limit: `${CHANGES_WAITING_MAX} changes of users, roles and tokens` }))
  }
}

function failure({ condition, limit }: Obstacle): Ended {
  if (condition === 'MUSTER_NO_SPACE' || condition === 'MUSTER_NO_MEMORY')
    return refuse(500, 'the store is full: delete keys, users or tokens, or give the members more room')
  return limit === undefined ? 'failed' : refuse(500, `too many requests wait (${limit} reached): try again shortly`)
}
