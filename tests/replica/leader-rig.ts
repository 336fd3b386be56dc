/** The leader of three members, whose followers the test plays. */
import type { Message } from '../../src/raft/message.ts'
import { makeReplica, setCommand, turns } from './builders.ts'

export function electLeader() {
  const made = makeReplica(['a', 'b', 'c'])
  const { replica, sent, voters, pass } = made
  const followers = voters.filter((id) => id !== replica.id)
  const receive = (from: string, fields: object): void => {
    replica.receive([{ from, to: replica.id, term: replica.term, ...fields } as Message])
    turns(replica)
  }
  const tickAfter = (ms: number): void => {
    pass(ms)
    replica.tick()
    turns(replica)
  }
  const acknowledge = (from: string): void =>
    receive(from, {
      kind: 'appendReply',
      rejected: false,
      matchIndex: replica.status().lastIndex,
      hintIndex: 0,
      hintTerm: 0,
    })
  const propose = (command = setCommand('/key')): void => {
    replica.write(command, () => {})
    turns(replica)
  }
  while (sent.length === 0) tickAfter(20)
  receive(followers[0], { kind: 'preVoteReply', term: replica.term + 1, granted: true })
  receive(followers[0], { kind: 'voteReply', granted: true })
  followers.forEach(acknowledge)
  sent.length = 0
  return { ...made, followers, tickAfter, acknowledge, propose }
}
