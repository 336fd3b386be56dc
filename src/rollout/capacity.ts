/** How many copies a rollout may take out of traffic. */
import type { Report } from './records.ts'

/** Copies of `muster env` and `muster render` do not say, and count as serving while they are healthy. */
export function isServing({ traffic, unhealthy, trying }: Report): boolean {
  return traffic?.isServing !== false && unhealthy === undefined && trying === undefined
}

/** How many have to keep serving. The strictest copy decides. A lone copy has to change some time, so it needs none. */
export function servingNeeded(copies: readonly Report[]): number {
  if (copies.length === 1) return 0
  return copies.reduce((most, { traffic }) => {
    const min = Number(traffic?.minHealthy) || 0
    return Math.max(most, min > 0 && min < 1 ? Math.max(1, Math.floor(min * copies.length)) : min)
  }, 0)
}

/** Those of `waiting` that may all change at once. Copies without traffic come first: they cost nothing. */
export function expendable<Id>(
  waiting: readonly (readonly [Id, Report])[],
  copies: readonly Report[],
): readonly (readonly [Id, Report])[] {
  const spare = Math.max(0, copies.filter(isServing).length - servingNeeded(copies))
  return [
    ...waiting.filter(([, one]) => !isServing(one)),
    ...waiting.filter(([, one]) => isServing(one)).slice(0, spare),
  ]
}

/** Whether a change leaves the service without any copy for a moment. */
export function hasGap(copies: readonly Report[]): boolean {
  return copies.length === 1 && copies[0]?.traffic?.restarts === true
}

export const GAP = 'there is only one copy, so there will be a gap while it restarts'
