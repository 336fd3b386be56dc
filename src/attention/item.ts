/** The type of an item on the "needs attention" list of `muster status` and the console, and text helpers that all checks share. */

export type AttentionTopic = 'service' | 'registration' | 'rollout' | 'token' | 'cluster'

export interface SuggestedStep {
  readonly text: string
  /** The words of a command line, not yet quoted for a shell. */
  readonly command: readonly string[]
}

export interface AttentionItem {
  readonly topic: AttentionTopic
  /** The name of the service or rollout group, or the token's id. For the cluster it is `ca` or `backup`. A registration's may be empty. */
  readonly name: string
  readonly severity: 'critical' | 'warning'
  readonly text: string
  readonly steps: readonly SuggestedStep[]
}

/** An item about a service or a rollout group. */
export interface LabelledItem extends AttentionItem {
  /** The state in a few words, such as "may be down", for a tag beside the name. */
  readonly label: string
}

/** A check yields either an item or a description of something that it could not check. */
export type CheckFinding<Item = AttentionItem> = Item | { readonly unchecked: string }

export const MINUTE_MS = 60_000
export const HOUR_MS = 60 * MINUTE_MS

/**
 * @param command The words after `muster`. @param name The command's argument. Users choose such names, so it must never be parsed as an
 * option.
 */
export function suggestStep(
  text: string,
  command: string,
  name?: string,
  ...options: readonly string[]
): SuggestedStep {
  const rest = name === undefined ? [] : name.startsWith('-') ? [...options, '--', name] : [name, ...options]
  return { text, command: ['muster', ...command.split(' '), ...rest] }
}

export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** A rough duration, such as "3 hours". */
export function formatRoughDuration(ms: number): string {
  const hours = Math.round(ms / HOUR_MS)
  if (hours >= 48) return pluralize(Math.round(hours / 24), 'day')
  if (hours >= 2) return pluralize(hours, 'hour')
  return ms < MINUTE_MS ? 'less than a minute' : pluralize(Math.round(ms / MINUTE_MS), 'minute')
}
