/** Which copies are next. Only a copy that worked before can show that a change is bad, so sick ones neither go first nor hold anybody up. */
import { expendable } from './capacity.ts'
import { isConfirmed, type Lane, type Report, type State } from './records.ts'

type Entry = readonly [id: string, report: Report]

export interface Queue {
  /** All of the group that have started. */
  readonly copies: readonly Report[]
  /** Those of the lane that may have a turn now, the first first. */
  readonly next: readonly Entry[]
  /** The target works on some copy, or was accepted. */
  readonly isProven: boolean
  /** It works on all that are healthy. */
  readonly isThrough: boolean
  /** It contains a refused change, and has passed nowhere since. */
  readonly isSuspect: boolean
  /** No program of the lane works. */
  readonly isDown: boolean
  /** Healthy copies wait, and none can be spared. */
  readonly lacksCapacity: boolean
  readonly hasStarting: boolean
}

export function isSick({ unhealthy, problem }: Report): boolean {
  return unhealthy !== undefined || problem !== undefined
}

export function isHealthy(report: Report): boolean {
  return report.runs !== undefined && report.isStarting !== true && !isSick(report)
}

export function queueOf(lane: Lane, state: State, others: readonly Lane[]): Queue {
  const { target, earlier, isAccepted = false } = state
  const own = startedIn(lane)
  const copies = [lane, ...others].flatMap(startedIn).map(([, report]) => report)
  const waiting = own.filter(([, { runs }]) => runs !== target.id)
  // Where copies keep dying, the one that spoke last is the most likely to be alive.
  if (state.hasMissed === true) waiting.reverse()
  else waiting.sort(([, a], [, b]) => byName(a, b))
  const isSuspect = earlier !== undefined && [...lane.turns.values()].every(({ passed }) => passed === undefined)
  const isDown = areDown(own.map(([, report]) => report))
  const healthy = waiting.filter(([id, report]) => isHealthy(report) && (!isSuspect || id === earlier?.judge))
  const sick = waiting.filter(
    ([, report]) => isSick(report) && (isConfirmed(state) || report.abstains !== target.id) && (!isSuspect || isDown),
  )
  const canSpare = expendable(healthy, copies).length > 0
  // Sick copies try a change only when no other can, in case it is their cure.
  const eligible = isConfirmed(state) ? [...sick, ...healthy] : canSpare ? healthy : sick
  const isProven =
    isAccepted || (!isSuspect && own.some(([, report]) => report.runs === target.id && isHealthy(report)))
  // In a crash loop, those that have reported a failure are mostly dead by now.
  const starting = waiting.filter(([, one]) => one.isStarting === true && !isSick(one) && one.abstains !== target.id)
  return {
    copies,
    next: isAccepted ? waiting : [...(isDown && state.hasMissed ? starting : []), ...expendable(eligible, copies)],
    isProven,
    isThrough: isProven && healthy.length === 0,
    isSuspect,
    isDown,
    lacksCapacity: !isAccepted && healthy.length > 0 && !canSpare,
    hasStarting: waiting.some(([, { isStarting }]) => isStarting),
  }
}

/** How many copies are in their turn, on their way back, or about to stop the round. */
export function busyCount({ state, reports, turns }: Lane): number {
  return [...reports].filter(
    ([id, { trying, refused }]) =>
      trying !== undefined ||
      (turns.has(id) && turns.get(id)?.passed === undefined) ||
      (refused !== undefined && refused.round === state?.round && state.failure === undefined),
  ).length
}

export function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return Number(a.name > b.name) - Number(a.name < b.name)
}

/** Of copies that are killed again and again, some are always starting. So those count as down once most others are. */
function areDown(copies: readonly Report[]): boolean {
  const rest = copies.filter(({ unhealthy }) => unhealthy === undefined)
  return 2 * rest.length < copies.length && rest.every(({ isStarting }) => isStarting)
}

function startedIn({ reports }: Lane): readonly Entry[] {
  return [...reports].filter(([, { runs }]) => runs !== undefined)
}
