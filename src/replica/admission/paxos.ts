/**
 * The rules of Paxos for a single value (Lamport, "Paxos Made Simple", 2001).
 *
 * Founders of a new cluster use them by reading each other's pledges (`charter.ts`). Members that take over from etcd send requests
 * (`server/start/takeover-paxos.ts`). Either way, a pledge has to be on the disk before anybody sees it.
 */

/** The number of an attempt. No two attempts have the same. */
export interface Ballot<By extends string = string> {
  readonly round: number
  readonly by: By
}

export interface PledgeOn<Value, By extends string = string> {
  /** It takes no part in earlier attempts any more. */
  readonly promised?: Ballot<By>
  readonly accepted?: Value & { readonly ballot: Ballot<By> }
}

interface Acceptor<Value = unknown> {
  readonly pledge: PledgeOn<Value>
}

/** Promises a ballot, or with a value accepts it. After a later promise, the same pledge comes back. */
export function bind<Value extends object, By extends string>(
  pledge: PledgeOn<Value, By>,
  ballot: Ballot<By>,
  value?: Value,
): PledgeOn<Value, By> {
  if (compare(ballot, pledge.promised) < 0) return pledge
  return value === undefined ? { ...pledge, promised: ballot } : { promised: ballot, accepted: { ...value, ballot } }
}

export function latestPromise(acceptors: readonly Acceptor[]): Ballot | undefined {
  return acceptors
    .flatMap(({ pledge }) => pledge.promised ?? [])
    .sort(compare)
    .at(-1)
}

export function nextBallot<By extends string>(acceptors: readonly Acceptor[], by: By): Ballot<By> {
  return { round: (latestPromise(acceptors)?.round ?? 0) + 1, by }
}

export function hasPromised({ pledge }: Acceptor, ballot: Ballot): boolean {
  return compare(pledge.promised, ballot) === 0
}

export function hasAccepted({ pledge }: Acceptor, ballot: Ballot): boolean {
  return compare(pledge.accepted?.ballot, ballot) === 0
}

/** What a majority may have accepted before is in use, perhaps by a member that is down now. So `own` counts only if there is none. */
export function valueToPropose<Value>(promisers: readonly Acceptor<Value>[], own: Value): Value {
  const latest = promisers.map(({ pledge }) => pledge.accepted).sort((a, b) => compare(b?.ballot, a?.ballot))[0]
  return latest ?? own
}

export function isChosen(acceptors: readonly Acceptor[], ballot: Ballot, size: number): boolean {
  const accepters = acceptors.filter((one) => hasAccepted(one, ballot))
  return isMajority(accepters, size)
}

export function isMajority(some: readonly unknown[], size: number): boolean {
  return some.length > size / 2
}

/** No ballot comes before all others. */
function compare(a: Ballot | undefined, b: Ballot | undefined): number {
  const [left, right] = [a?.by ?? '', b?.by ?? '']
  return (a?.round ?? 0) - (b?.round ?? 0) || (left < right ? -1 : left > right ? 1 : 0)
}
