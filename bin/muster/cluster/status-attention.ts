/** The list "Needs attention" of `muster status`: which member is asked for it, and its text. */
import { type Attention, findAttention } from '../../../src/attention/attention.ts'
import type { AttentionItem } from '../../../src/attention/item.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import type { ClusterReport, MemberState } from './status-report.ts'
import { namesOf, paint, WIDTH, wrapped } from './status-table.ts'

/** Asks a member that has just answered, so that no time goes to one that is down. A healthy follower spares the leader. */
export function attentionIn(client: ClusterClient, { members, leader }: ClusterReport): Promise<Attention> {
  const reached = members.filter(({ status, reportedBy }) => status !== undefined && reportedBy === undefined)
  const member =
    reached.find(({ id, problem }) => problem === '' && id !== leader) ??
    reached.find(({ healthy }) => healthy) ??
    reached[0]
  const endpoint = member?.status?.endpoint
  return findAttention((target, signal) => client.request('GET', target, { endpoint, signal, attemptsMax: 1 }))
}

/** It follows the table and the members' alarms. */
export function renderAttention(report: ClusterReport, { items, omitted, unchecked }: Attention): string {
  const lines = [...stepForMembers(report)]
  if (items.length > 0) lines.push('', paint('bold', 'Needs attention:'), ...items.flatMap(linesOf))
  if (omitted > 0)
    lines.push('', `And ${omitted} more: see muster discover, muster rollout status and muster token list.`)
  // Members count the tokens that are due, which is all that somebody learns who may not list them.
  if (unchecked.some(({ topic }) => topic === 'token'))
    lines.push(...(report.warnings ?? []).flatMap((warning) => ['', ...wrapped(`warning: ${warning}`)]))
  if (unchecked.length > 0) lines.push('', ...wrapped(`Not checked: ${unchecked.map(({ text }) => text).join('; ')}.`))
  else if (items.length === 0 && report.healthy) lines.push('', 'Nothing needs attention.')
  return lines.map((line) => `${line}\n`).join('')
}

/** A member that raises an alarm says what to do. For the others, the advice depends on what is known of them. */
function stepForMembers({ members }: ClusterReport): readonly string[] {
  const advise = (states: readonly MemberState[], advice: (names: string) => string): readonly string[] => {
    const affected = members.filter(({ state }) => states.includes(state))
    return affected.length === 0 ? [] : ['', ...wrapped(advice(namesOf(affected)))]
  }
  return [
    ...advise(
      ['down', 'unstarted'],
      (names) => `Start ${names}, or check the network. If a member is gone for good, replace it: see docs/members.md.`,
    ),
    ...advise(
      ['unreachable'],
      (names) =>
        `Check the network, and whether these members run: ${names}. If a member has another address from here, such as a published port, add it to --endpoints.`,
    ),
    ...advise(
      ['starting'],
      (names) =>
        `If the start of ${names} does not finish, read the log there, and see "Members do not find each other" in docs/troubleshooting.md.`,
    ),
  ]
}

function linesOf({ severity, text, steps }: AttentionItem): readonly string[] {
  const head = wrapped(`${severity}: ${printable(text)}`)
  return [
    '',
    ...(severity === 'critical' ? head.map((line) => paint('red', line)) : head),
    // A command is never wrapped, so that it can be copied.
    ...steps.flatMap(({ text, command }) => {
      const [advice, line] = [`    ${text}:`, printable(commandLine(command))]
      return advice.length + line.length < WIDTH ? `${advice} ${line}` : [advice, `      ${line}`]
    }),
  ]
}
