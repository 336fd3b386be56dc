/**
 * Selects the bugs that CI injects: every regression, and a tenth of the rest, spread evenly from those detected early to those detected
 * late.
 */
import type { Bug } from './bug.ts'
import type { Sight } from './table.ts'

const GROUPS = 10

export function tenthOf(bugs: readonly Bug[], sights: ReadonlyMap<string, Sight>): readonly Bug[] {
  const cost = ({ name, test }: Bug): number => (test === undefined ? (sights.get(name)?.seeds ?? 0) : 0)
  const rest = bugs.filter(({ regression }) => regression === undefined).toSorted((a, b) => cost(b) - cost(a))
  return [...bugs.filter((bug) => !rest.includes(bug)), ...rest.filter((_, place) => place % GROUPS === GROUPS - 1)]
}
