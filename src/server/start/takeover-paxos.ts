/**
 * The members of an etcd cluster agree on the one whose data go on.
 *
 * Owns: what a member may promise, and one attempt to agree: Lamport's Paxos for a single value ("Paxos Made Simple", 2001). So there
 * is never a second founder, whoever is down, late or killed in between. The choice is made as Raft elects (paper, 5.4.1): the last entry of
 * the founder's log is not behind that of any of a majority, so it has everything that etcd acknowledged. Pure. Leaves to others:
 * keeping promises, and reaching the others (`takeover-cluster.ts`).
 */
import type { Ballot, Choice, FoundingRequest, Pledge, Standing } from '../../peer/founding.ts'
import type { MemberId } from '../../raft/types.ts'

/** Carries a request to a member, this one too. Undefined: there was no answer. */
export type Ask = (id: MemberId, request: FoundingRequest) => Promise<Standing | undefined>

/** What a member is bound by once it has heard `request`. It agreed when this names the ballot. */
export function hear(pledge: Pledge, { ballot, choice }: FoundingRequest): Pledge {
  if (pledge.promised !== undefined && compare(ballot, pledge.promised) < 0) return pledge
  return choice === undefined ? { ...pledge, promised: ballot } : { promised: ballot, accepted: { ...choice, ballot } }
}

/**
 * One attempt. Undefined: it came to nothing, and may be made again.
 *
 * @param seen Where others stood a moment ago.
 * @throws RangeError when a choice from earlier does not have all that is known to be acknowledged.
 */
export async function agree(own: Standing, seen: readonly Standing[], ask: Ask): Promise<Choice | undefined> {
  const round = 1 + Math.max(...[own, ...seen].map(({ pledge }) => pledge.promised?.round ?? 0))
  const ballot: Ballot = { round, by: own.memberId }
  const askAll = async (ids: readonly MemberId[], request: FoundingRequest): Promise<readonly Standing[]> => {
    const answers = await Promise.all(ids.map((id) => ask(id, request)))
    return answers.filter((answer) => answer !== undefined && isLike(own, answer)) as readonly Standing[]
  }
  // Its own promise comes first, so that a next life takes another number.
  if (!isBound(await ask(own.memberId, { ballot }), ballot)) return undefined
  const promises = (await askAll(own.voters, { ballot })).filter((answer) => isBound(answer, ballot))
  if (!isMajority(promises, own)) return undefined
  const choice = earlierChoice(promises) ?? choiceOf(farthest(promises))
  if (promises.some(({ commitIndex }) => commitIndex > choice.index)) {
    throw new RangeError(`member ${choice.founder} was chosen, and lacks what was acknowledged since`)
  }
  const ids = promises.map(({ memberId }) => memberId)
  const consents = (await askAll(ids, { ballot, choice })).filter(
    ({ pledge: { accepted } }) => accepted !== undefined && compare(accepted.ballot, ballot) === 0,
  )
  return isMajority(consents, own) ? choice : undefined
}

/** The one whose log ends last; of equal ones always the same. */
export function farthest(standings: readonly Standing[]): Standing {
  return standings.reduce((best, each) => {
    const order = each.term - best.term || each.index - best.index || (each.memberId > best.memberId ? 1 : -1)
    return order > 0 ? each : best
  })
}

export function isMajority(standings: readonly Standing[], { voters }: Standing): boolean {
  return standings.length > voters.length / 2
}

/**
 * Whether both count majorities of the same members. etcd changes one at a time, so majorities before and after a change have a member in
 * common, which knows of it or not.
 */
export function isLike(own: Standing, other: Standing): boolean {
  return own.clusterId === other.clusterId && [...own.voters].sort().join() === [...other.voters].sort().join()
}

function isBound(answer: Standing | undefined, ballot: Ballot): boolean {
  return answer?.pledge.promised !== undefined && compare(answer.pledge.promised, ballot) === 0
}

/** What may have been agreed on already has to stay: of all that was accepted, the latest. */
function earlierChoice(promises: readonly Standing[]): Choice | undefined {
  const accepted = promises.flatMap(({ pledge }) => pledge.accepted ?? [])
  const [latest] = accepted.sort((a, b) => compare(b.ballot, a.ballot))
  return latest === undefined ? undefined : { founder: latest.founder, index: latest.index }
}

function choiceOf({ memberId, index }: Standing): Choice {
  return { founder: memberId, index }
}

function compare(a: Ballot, b: Ballot): number {
  return a.round - b.round || (a.by < b.by ? -1 : a.by > b.by ? 1 : 0)
}
