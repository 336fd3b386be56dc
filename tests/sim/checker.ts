/**
 * The interface of a checker.
 *
 * Defines the events of a run that checkers can observe, and the shape of a client request. Checkers throw a failure (see failure.ts) and
 * change no state.
 */
import type { Message } from '../../src/raft/message.ts'
import type { RaftStatus } from '../../src/raft/raft.ts'
import type { Entry, MemberId } from '../../src/raft/types.ts'
import type { DiskWrite } from '../../src/replica/iteration/disk-write.ts'
import type { RequestFailureCode } from '../../src/replica/ports.ts'
import type { Command } from '../../src/store/commands/command.ts'
import type { Outcome } from '../../src/store/commands/outcome.ts'
import type { Event } from '../../src/store/events/event.ts'
import type { StateMachine } from '../../src/store/state-machine.ts'
import type { Platter } from './platter.ts'

/** A live member as a checker may look at it. */
export interface WatchedMember {
  readonly id: MemberId
  readonly name: string
  /** Number of its process; 0 when none runs. */
  readonly life: number
  readonly platter: Platter
}

/** A member applied an entry. */
export interface Applied {
  readonly member: WatchedMember
  readonly entry: Entry
  readonly command: Command | undefined
  readonly outcome: Outcome | undefined
  /** Every event that it made, those of refreshes left out. */
  readonly events: readonly Event[]
  readonly store: StateMachine
  readonly atMs: number
  /** No member applied this index before. */
  readonly first: boolean
}

/** A write that a client asked for. */
export interface Write {
  readonly command: Command
  readonly member: WatchedMember
  readonly origin: MemberId
  /** The member's number for it. */
  readonly seq: number
  readonly askedMs: number
  /** What was known to be in the log when it was asked: its place must come after that. */
  readonly floorIndex: number
  /** Undefined while nothing was heard. */
  answer: Outcome | RequestFailureCode | undefined
  /** Where it stands in the log, once somebody applied it. */
  appliedIndex: number | undefined
}

/** A quorum read that was answered: the tree of `member` may be read. */
export interface QuorumRead {
  readonly member: WatchedMember
  readonly store: StateMachine
  readonly path: string
  readonly askedMs: number
  readonly floorIndex: number
}

/** A member at the end of a run. */
export interface EndState {
  readonly member: WatchedMember
  readonly store: StateMachine
  readonly status: RaftStatus
  readonly clockNowMs: number
}

/** Every method is optional for who does not care. */
export interface Checker {
  readonly name: string
  /** A process began with `store` read from disk, and `entries` in its log. */
  started?(member: WatchedMember, store: StateMachine, entries: readonly Entry[]): void
  crashed?(member: WatchedMember): void
  /** A turn has rows to write. */
  turned?(member: WatchedMember, write: DiskWrite, status: TurnView): void
  /** A leader went on beside its disk, and appended what follows `afterIndex`. `polled` comes next. */
  overlapped?(afterIndex: number, status: RaftStatus, nowMs: number): void
  /** A member has looked for work, and stands like this. Comes after `turned`, and also where there was none. */
  polled?(member: WatchedMember, status: RaftStatus, nowMs: number): void
  sent?(member: WatchedMember, message: Message, nowMs: number): void
  received?(member: WatchedMember, message: Message, nowMs: number): void
  /** A snapshot became the state of `member`. */
  installed?(member: WatchedMember, store: StateMachine): void
  applied?(applied: Applied): void
  asked?(write: Write): void
  answered?(write: Write): void
  read?(read: QuorumRead): void
  /** A client looked at the tree of `member` as it is. */
  readPlain?(member: WatchedMember, store: StateMachine): void
  /** The run is over and the cluster was given time: these members are up. */
  ended?(members: readonly EndState[]): void
}

/** What a turn shows of a member. */
export interface TurnView {
  readonly leads: boolean
  readonly term: number
  readonly commitIndex: number
  readonly nowMs: number
  /** What the turn adds to the log, as its rows say. */
  readonly entries: readonly Entry[]
}
