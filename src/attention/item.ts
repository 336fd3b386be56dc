/** One thing that needs attention, and the words that all checks share. */

export type Topic = 'service' | 'rollout' | 'token' | 'cluster'

export interface Step {
  readonly text: string
  /** The words of a command line, not yet quoted for a shell. */
  readonly command: readonly string[]
}

export interface Item {
  readonly topic: Topic
  /** The service, the group or the token's id. For the cluster it is `ca` or `backup`. */
  readonly name: string
  readonly severity: 'critical' | 'warning'
  readonly text: string
  readonly steps: readonly Step[]
}

/** What a check yields: an item, or a phrase for what it could not look at. */
export type Finding = Item | { readonly unchecked: string }

export const MINUTE_MS = 60_000
export const HOUR_MS = 60 * MINUTE_MS

/** @param command What follows `muster`. @param name Its argument. Others choose it, so it must never be taken for an option. */
export function step(text: string, command: string, name?: string, ...options: readonly string[]): Step {
  const rest = name === undefined ? [] : name.startsWith('-') ? [...options, '--', name] : [name, ...options]
  return { text, command: ['muster', ...command.split(' '), ...rest] }
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** A rough duration, such as "3 hours". */
export function spanText(ms: number): string {
  const hours = Math.round(ms / HOUR_MS)
  if (hours >= 48) return counted(Math.round(hours / 24), 'day')
  if (hours >= 2) return counted(hours, 'hour')
  return ms < MINUTE_MS ? 'less than a minute' : counted(Math.round(ms / MINUTE_MS), 'minute')
}
