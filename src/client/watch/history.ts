/**
 * Detects when the history that a watch follows no longer exists, by tracking the highest index and the cluster id of its responses.
 *
 * A store that has lost its data can come back with the same cluster id, which is derived from names, URLs and tokens, but with a reset
 * index. A watch on the old index would then get no events until the store passes it. A lagging server also shows a lower index, so a
 * linearizable read is used to distinguish the two cases. This file imports nothing, because the console runs it too.
 */

/** A point in a cluster's history. */
export interface Position {
  /** Store index. */
  readonly index: number
  /** Empty if the server does not report it. */
  readonly clusterId: string
}

/** Whether a server has the history that a watch follows. */
export type HistoryCheckResult =
  | { readonly kind: 'same' }
  /** The server is behind, and is expected to catch up. */
  | { readonly kind: 'lagging' }
  /** The store has lost its data, or it is another cluster. `now` is its current position. */
  | { readonly kind: 'gone'; readonly now: Position }

/** The history of one watch. */
export class WatchedHistory {
  #index: number
  #clusterId: string
  /** The last seen `generation` of the cluster guard. It changes on a switch to another cluster, even one with the same cluster id. */
  #generation: number

  constructor({ index, clusterId }: Position, generation = 0) {
    this.#generation = generation
    this.#index = index
    this.#clusterId = clusterId
  }

  /** The highest index seen. */
  get index(): number {
    return this.#index
  }

  /** Records the position of a response. A missing index or cluster id is ignored. */
  observe({ index, clusterId }: Position): void {
    this.#index = Math.max(this.#index, index)
    if (clusterId !== '') this.#clusterId = clusterId
  }

  /** Starts tracking a new history from this position. */
  restart({ index, clusterId }: Position): void {
    this.#index = index
    if (clusterId !== '') this.#clusterId = clusterId
  }

  /**
   * Checks a response against this history. If the server's index is too low, a linearizable read decides.
   *
   * @param readLinearizably Resolves to undefined if that read is not allowed. The server is then assumed to lag.
   */
  async verify(
    update: Position & { readonly events: readonly unknown[] },
    readLinearizably: () => Promise<Position | undefined>,
    generation = 0,
  ): Promise<HistoryCheckResult> {
    const hasSwitchedCluster = generation !== this.#generation
    const gone = (now: Position): HistoryCheckResult => {
      this.#generation = generation
      return { kind: 'gone', now }
    }
    if (this.#isOtherCluster(update)) return gone(update)
    if (!hasSwitchedCluster && (update.events.length > 0 || !isBehind(update.index, this.#index)))
      return { kind: 'same' }
    const now = await readLinearizably()
    return now !== undefined && (hasSwitchedCluster || this.#isOtherCluster(now) || isBehind(now.index, this.#index))
      ? gone(now)
      : { kind: 'lagging' }
  }

  #isOtherCluster({ clusterId }: Position): boolean {
    return this.#clusterId !== '' && clusterId !== '' && clusterId !== this.#clusterId
  }
}

/** Whether a response's index is below the known one. An index of 0 means that the response has none. */
export function isBehind(index: number, knownIndex: number): boolean {
  return index > 0 && index < knownIndex
}
