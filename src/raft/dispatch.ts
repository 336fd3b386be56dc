/** Which rule takes a message, and which sends, by the role of this member. Decides nothing else. */
import { isClaim, onClaim } from './contradiction.ts'
import { onPreVote, onPreVoteReply, onTimeoutNow, onVote, onVoteReply } from './election.ts'
import { hearLeader, onAppend, onHeartbeat, onInstallSnapshot, sendForwards } from './follower.ts'
import { appendProposals, onAppendReply, onHeartbeatReply, sendTurn } from './leader.ts'
import type { Message } from './message.ts'
import { askLeader, onReadIndex, onReadIndexReply } from './reads.ts'
import type { RaftState } from './state.ts'

/** Puts what the inputs so far have made due into the outbox. */
export function sendDue(state: RaftState): void {
  if (state.role === 'leader') {
    sendTurn(state)
  } else if (state.role === 'follower') {
    askLeader(state)
    sendForwards(state)
  }
}

/** A message that the rules on terms have let through. */
export function handOn(state: RaftState, message: Message): void {
  const leads = state.role === 'leader'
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
      if (hearLeader(state, message.from)) onAppend(state, message)
      break
    case 'heartbeat':
      if (hearLeader(state, message.from)) onHeartbeat(state, message)
      break
    case 'installSnapshot':
      if (hearLeader(state, message.from)) onInstallSnapshot(state, message)
      break
    case 'appendReply':
      if (isClaim(message)) onClaim(state, message)
      else if (leads) onAppendReply(state, message)
      break
    case 'heartbeatReply':
      if (leads) onHeartbeatReply(state, message)
      break
    case 'propose':
      // What it refuses is dropped: the origin's waiter times out, as it does when a message is lost.
      if (leads) appendProposals(state, message.proposals)
      break
    case 'readIndex':
      if (leads) onReadIndex(state, message)
      break
    case 'readIndexReply':
      if (!leads) onReadIndexReply(state, message)
      break
  }
}
