/**
 * The rules of single-decree Paxos (Lamport, "Paxos Made Simple", 2001).
 *
 * The initial members of a new cluster apply them by polling each other's acceptor state (`bootstrap-config.ts`). Members that take over
 * from etcd send requests instead (`server/start/takeover-paxos.ts`). In both cases the state, whose stored name is `pledge`, must be on
 * disk before another member sees it.
 */

/** A unique proposal number. `by` identifies the proposer. */
export interface Ballot<By extends string = string> {
  readonly round: number
  readonly by: By
}

export interface AcceptorState<Value, By extends string = string> {
  /** The acceptor ignores ballots below this one. */
  readonly promised?: Ballot<By>
  readonly accepted?: Value & { readonly ballot: Ballot<By> }
}

interface Acceptor<Value = unknown> {
  readonly pledge: AcceptorState<Value>
}

/** Promises `ballot`, or accepts it if a value is given. Returns the state unchanged if a later ballot was already promised. */
export function promiseOrAccept<Value extends object, By extends string>(
  state: AcceptorState<Value, By>,
  ballot: Ballot<By>,
  value?: Value,
): AcceptorState<Value, By> {
  if (compareBallots(ballot, state.promised) < 0) return state
  return value === undefined ? { ...state, promised: ballot } : { promised: ballot, accepted: { ...value, ballot } }
}

export function latestPromise(acceptors: readonly Acceptor[]): Ballot | undefined {
  return acceptors
    .flatMap(({ pledge: state }) => state.promised ?? [])
    .sort(compareBallots)
    .at(-1)
}

export function nextBallot<By extends string>(acceptors: readonly Acceptor[], by: By): Ballot<By> {
  return { round: (latestPromise(acceptors)?.round ?? 0) + 1, by }
}

export function hasPromised({ pledge: state }: Acceptor, ballot: Ballot): boolean {
  return compareBallots(state.promised, ballot) === 0
}

export function hasAccepted({ pledge: state }: Acceptor, ballot: Ballot): boolean {
  return compareBallots(state.accepted?.ballot, ballot) === 0
}

/**
 * Returns the latest accepted value, or `own` if there is none. An accepted value may already be chosen, and in use by a member that is
 * down.
 */
export function valueToPropose<Value>(promisers: readonly Acceptor<Value>[], own: Value): Value {
  const latest = promisers
    .map(({ pledge: state }) => state.accepted)
    .sort((a, b) => compareBallots(b?.ballot, a?.ballot))[0]
  return latest ?? own
}

export function isChosen(acceptors: readonly Acceptor[], ballot: Ballot, memberCount: number): boolean {
  const accepters = acceptors.filter((acceptor) => hasAccepted(acceptor, ballot))
  return isMajority(accepters, memberCount)
}

export function isMajority(members: readonly unknown[], memberCount: number): boolean {
  return members.length > memberCount / 2
}

/** An undefined ballot sorts before all others. */
function compareBallots(a: Ballot | undefined, b: Ballot | undefined): number {
  const left = a?.by ?? ''
  const right = b?.by ?? ''
  return (a?.round ?? 0) - (b?.round ?? 0) || (left < right ? -1 : left > right ? 1 : 0)
}
