/**
 * Checks whether a history is linearizable: whether its operations could have happened one at a time, each between its call and its return.
 *
 * Uses the search of Wing and Gong with Lowe's optimizations: an operation is linearized only when a return requires it, and no state is
 * visited twice. The checker is independent of keys, because each operation defines its own effect on the state.
 */

/** `null` is a state like any other: what is not there. */
export type State = string | null

export interface Operation {
  /** Of one clock for all. */
  readonly calledMs: number
  /** Infinity when nobody knows its fate: it may take effect at any time after the call, or never. */
  readonly returnedMs: number
  /** The state after it, or undefined when it cannot have been answered as it was in this state. */
  apply(state: State): State | undefined
  /** For the report. */
  readonly text: string
}

export type Verdict =
  | { readonly is: 'linearizable' }
  /** `at` cannot be explained; `states` are those that were possible before it. */
  | { readonly is: 'wrong'; readonly at: Operation; readonly states: readonly State[] }
  /** More possibilities than the bound: nothing is known. */
  | { readonly is: 'undecided' }

/** One way in which the history may have gone so far. */
interface Possibility {
  readonly state: State
  /** Operations that took effect already and have not returned. */
  readonly done: ReadonlySet<Operation>
}

export function checkLinearizable(
  operations: readonly Operation[],
  first: State = null,
  possibilitiesMax = 1_000_000,
): Verdict {
  const numbers = new Map(operations.map((operation, number) => [operation, number]))
  const nameOf = ({ state, done }: Possibility): string => {
    const numbersDone = [...done].map((operation) => numbers.get(operation) ?? -1).sort((a, b) => a - b)
    return `${numbersDone.join()} ${JSON.stringify(state)}`
  }
  const open = new Set<Operation>()
  let possible: readonly Possibility[] = [{ state: first, done: new Set() }]
  let looked = 0

  for (const { operation, isCall } of steps(operations)) {
    if (isCall) {
      open.add(operation)
      continue
    }
    // Whoever returns now has taken effect: by itself, or after others that are under way.
    const next = new Map<string, Possibility>()
    const seen = new Set<string>()
    const stack = [...possible]
    for (let one = stack.pop(); one !== undefined; one = stack.pop()) {
      if (one.done.has(operation)) {
        const after = { state: one.state, done: without(one.done, operation) }
        next.set(nameOf(after), after)
        continue
      }
      for (const candidate of open) {
        if (one.done.has(candidate)) continue
        const state = candidate.apply(one.state)
        if (state === undefined) continue
        const after = { state, done: new Set(one.done).add(candidate) }
        const name = nameOf(after)
        if (seen.has(name)) continue
        seen.add(name)
        if (++looked > possibilitiesMax) return { is: 'undecided' }
        stack.push(after)
      }
    }
    if (next.size === 0) {
      return { is: 'wrong', at: operation, states: [...new Set(possible.map(({ state }) => state))] }
    }
    open.delete(operation)
    possible = [...next.values()]
  }
  return { is: 'linearizable' }
}

/** Calls and returns in the order of time. At the same moment calls come first: such operations overlap. */
function steps(
  operations: readonly Operation[],
): readonly { readonly operation: Operation; readonly isCall: boolean }[] {
  return operations
    .flatMap((operation) => [
      { operation, isCall: true, atMs: operation.calledMs },
      { operation, isCall: false, atMs: operation.returnedMs },
    ])
    .filter(({ atMs }) => atMs !== Number.POSITIVE_INFINITY)
    .sort((a, b) => a.atMs - b.atMs || Number(b.isCall) - Number(a.isCall))
}

function without<T>(set: ReadonlySet<T>, gone: T): ReadonlySet<T> {
  const rest = new Set(set)
  rest.delete(gone)
  return rest
}
