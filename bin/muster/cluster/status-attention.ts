/** Fetches and formats the "Needs attention" list of `muster status`: failing services, stopped rollouts and expiring tokens. */
import { type AttentionReport, buildAttentionReport } from '../../../src/attention/attention.ts'
import type { AttentionItem } from '../../../src/attention/item.ts'
import type { ClusterClient } from '../../../src/client/cluster-client.ts'
import { printable } from '../../../src/platform/printable.ts'
import { commandLine } from '../../../src/platform/shell-words.ts'
import type { ClusterStatusReport, MemberAvailability } from './status-report.ts'
import { colorize, formatMemberNames, LINE_WIDTH, wrapText } from './status-table.ts'

/**
 * Queries a member that has just responded, so that no time is lost on a member that is down. Prefers a healthy follower, to spare the
 * leader.
 */
export function fetchAttention(
  client: ClusterClient,
  { members, leader }: ClusterStatusReport,
): Promise<AttentionReport> {
  const directlyReached = members.filter(({ status, reportedBy }) => status !== undefined && reportedBy === undefined)
  const member =
    directlyReached.find(({ id, problem }) => problem === '' && id !== leader) ??
    directlyReached.find(({ healthy }) => healthy) ??
    directlyReached[0]
  const endpoint = member?.status?.endpoint
  return buildAttentionReport((target, signal) => client.request('GET', target, { endpoint, signal, attemptsMax: 1 }))
}

/** Formats the text that follows the member table and the alarms. */
export function renderAttention(report: ClusterStatusReport, { items, omitted, unchecked }: AttentionReport): string {
  const lines = [...memberAdvice(report)]
  if (items.length > 0) lines.push('', colorize('bold', 'Needs attention:'), ...items.flatMap(formatItem))
  if (omitted > 0)
    lines.push('', `And ${omitted} more: see muster discover, muster rollout status and muster token list.`)
  // A user who may not list tokens gets only the number of expiring tokens, from the members' metrics.
  if (unchecked.some(({ topic }) => topic === 'token'))
    lines.push(...(report.warnings ?? []).flatMap((warning) => ['', ...wrapText(`warning: ${warning}`)]))
  if (unchecked.length > 0) lines.push('', ...wrapText(`Not checked: ${unchecked.map(({ text }) => text).join('; ')}.`))
  else if (items.length === 0 && report.healthy) lines.push('', 'Nothing needs attention.')
  return lines.map((line) => `${line}\n`).join('')
}

/** Advice for members that are not serving, by state. A member that raises an alarm includes its own advice. */
function memberAdvice({ members, lostMajority }: ClusterStatusReport): readonly string[] {
  const advise = (states: readonly MemberAvailability[], advice: (names: string) => string): readonly string[] => {
    const affected = members.filter(({ state }) => states.includes(state))
    return affected.length === 0 ? [] : ['', ...wrapText(advice(formatMemberNames(affected)))]
  }
  const recovery = 'If their disks are gone, see "When a majority is lost for good" in docs/members.md.'
  return [
    ...(lostMajority === undefined
      ? advise(
          ['down', 'unstarted'],
          (names) =>
            `Start ${names}, or check the network. If a member is gone for good, replace it: see docs/members.md.`,
        )
      : ['', ...wrapText(`${printable(lostMajority)} ${recovery}`)]),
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

function formatItem({ severity, text, steps }: AttentionItem): readonly string[] {
  const heading = wrapText(`${severity}: ${printable(text)}`)
  return [
    '',
    ...(severity === 'critical' ? heading.map((line) => colorize('red', line)) : heading),
    // A command is never wrapped, so that it can be copied.
    ...steps.flatMap(({ text, command }) => {
      const advice = `    ${text}:`
      const line = printable(commandLine(command))
      return advice.length + line.length < LINE_WIDTH ? `${advice} ${line}` : [advice, `      ${line}`]
    }),
  ]
}
