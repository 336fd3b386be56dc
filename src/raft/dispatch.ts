/** Routes incoming messages to their handlers, and triggers sending, according to this member's role. */

import { onPreVote, onPreVoteReply, onTimeoutNow, onVote, onVoteReply } from './election.ts'
import { onAppend, onHeartbeat, onInstallSnapshot, onLeaderContact, sendForwardedProposals } from './follower.ts'
import { appendProposals, onAppendReply, onHeartbeatReply, sendLeaderMessages } from './leader.ts'
import { isCommitNotice, onCommitNotice } from './log-conflict.ts'
import type { Message } from './message.ts'
import { onReadIndex, onReadIndexReply, requestReadIndex } from './reads.ts'
import type { RaftState } from './state.ts'

/** Adds to the outbox all messages that the inputs so far require. */
export function sendPending(state: RaftState): void {
  if (state.role === 'leader') {
    sendLeaderMessages(state)
  } else if (state.role === 'follower') {
    requestReadIndex(state)
    sendForwardedProposals(state)
  }
}

/** Dispatches a message that has passed the term checks in `terms.ts`. */
export function dispatchMessage(state: RaftState, message: Message): void {
  const isLeader = state.role === 'leader'
  switch (message.kind) {
    case 'preVote':
      onPreVote(state, message)
      break
    case 'preVoteReply':
      onPreVoteReply(state, message)
      break
    case 'vote':
      onVote(state, message)
      break
    case 'voteReply':
      onVoteReply(state, message)
      break
    case 'timeoutNow':
      onTimeoutNow(state)
      break
    case 'append':
      if (onLeaderContact(state, message.from)) onAppend(state, message)
      break
    case 'heartbeat':
      if (onLeaderContact(state, message.from)) onHeartbeat(state, message)
      break
    case 'installSnapshot':
      if (onLeaderContact(state, message.from)) onInstallSnapshot(state, message)
      break
    case 'appendReply':
      if (isCommitNotice(message)) onCommitNotice(state, message)
      else if (isLeader) onAppendReply(state, message)
      break
    case 'heartbeatReply':
      if (isLeader) onHeartbeatReply(state, message)
      break
    case 'propose':
      // Rejected proposals are dropped. The request times out at its origin, as it does when a message is lost.
      if (isLeader) appendProposals(state, message.proposals)
      break
    case 'readIndex':
      if (isLeader) onReadIndex(state, message)
      break
    case 'readIndexReply':
      if (!isLeader) onReadIndexReply(state, message)
      break
  }
}
