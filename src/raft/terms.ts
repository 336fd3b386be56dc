/**
 * The term checks that every message passes before it is dispatched.
 */
import { replyToVote } from './election.ts'
import { replyToAppend } from './follower.ts'
import type { Message } from './message.ts'
import { becomeFollower } from './roles.ts'
import type { RaftState } from './state.ts'
import { holdsLease } from './state.ts'

/**
 * A later term makes any member a follower (Raft paper, 5.1), with two exceptions. A pre-vote concerns a term that may never begin, and a
 * vote request is ignored while the leader is known to be alive (thesis, 4.2.3). Returns whether to dispatch the message.
 */
export function handleLaterTerm(state: RaftState, message: Message): boolean {
  switch (message.kind) {
    case 'preVote':
      return true
    case 'preVoteReply':
      if (!message.granted) becomeFollower(state, message.term, undefined)
      return true
    case 'vote':
      if (!message.transfer && holdsLease(state)) return false
      becomeFollower(state, message.term, undefined)
      return true
    case 'append':
    case 'heartbeat':
    case 'installSnapshot':
      becomeFollower(state, message.term, message.from)
      return true
    default:
      becomeFollower(state, message.term, undefined)
      return true
  }
}

/**
 * Handles a message from an earlier term. A request is rejected with the current term, and a reply is ignored. Read requests are valid in
 * any term, but proposals only in their own. Returns whether to dispatch the message.
 */
export function handleEarlierTerm(state: RaftState, message: Message): boolean {
  switch (message.kind) {
    case 'append':
    case 'heartbeat':
    case 'installSnapshot':
      replyToAppend(state, message.from, true, 0, 0, 0)
      return false
    case 'vote':
      replyToVote(state, message.from, false)
      return false
    case 'preVote':
    case 'readIndex':
      return true
    default:
      // This includes proposals. Their origin relies on a proposal being in the log before the first entry of a later term, or never. That
      // makes it safe to propose a missing one again (replica/requests/waiters.ts).
      return false
  }
}
