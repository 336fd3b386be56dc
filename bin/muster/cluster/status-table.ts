/**
 * Renders the table of `muster status` within 80 columns. Colours are used only on a terminal, and never if NO_COLOR is set.
 */
import process from 'node:process'
import { styleText } from 'node:util'
import { printable } from '../../../src/platform/printable.ts'
import { formatCount } from '../cli/progress.ts'
import type { ClusterStatusReport, MemberStatusReport } from './status-report.ts'

export const LINE_WIDTH = 80
const GAP = '  '
const NAME_CHARS_MIN = 6
const HEADERS = ['NAME', 'ID', 'ROLE', 'RAFT', 'STORE', 'LAG', 'MEMORY', 'DISK'] as const
/** This column and the following ones hold numbers and are right-aligned. */
const FIRST_NUMERIC_COLUMN = 3

/** Renders the report. Every line ends with a line feed. */
export function renderStatus(report: ClusterStatusReport): string {
  const rows = report.members.map(cellsOf)
  const widths = HEADERS.map((header, at) =>
    Math.max(header.length, ...rows.map((cells) => (cells[at] as string).length)),
  )
  const otherColumnsWidth = widths.slice(1).reduce((sum, width) => sum + GAP.length + width, 0)
  widths[0] = Math.max(NAME_CHARS_MIN, Math.min(widths[0] as number, LINE_WIDTH - otherColumnsWidth))
  const lines = [headline(report), '', colorize('bold', formatRow(HEADERS, widths))]
  rows.forEach((cells, at) => {
    const { problem, state, id } = report.members[at] as MemberStatusReport
    const line = formatRow(cells, widths)
    lines.push(
      problem !== '' && state !== 'notAsked'
        ? colorize('red', line)
        : id === report.leader
          ? colorize('green', line)
          : line,
    )
  })
  if (report.alarms.length > 0) lines.push('')
  for (const alarm of report.alarms)
    lines.push(...wrapText(`! ${printable(alarm)}`).map((line) => colorize('red', line)))
  lines.push(...unreachableMembersNote(report))
  return lines.map((line) => `${line}\n`).join('')
}

/**
 * Lists running members that cannot be reached from this machine. The cluster is not at fault, but local clients cannot use these members
 * either.
 */
function unreachableMembersNote({ members }: ClusterStatusReport): readonly string[] {
  const relayed = members.filter(({ state, connectError }) => state === 'serving' && connectError !== undefined)
  if (relayed.length === 0) return []
  const reporters = members.filter(({ id }) => relayed.some(({ reportedBy }) => reportedBy === id))
  return [
    '',
    ...wrapText(`Running, as reported by ${formatMemberNames(reporters)}, but not reachable from here:`),
    ...relayed.flatMap((member) =>
      wrapText(`- ${formatMemberNames([member])}: ${printable(member.connectError ?? '')}`),
    ),
  ]
}

export function formatMemberNames(members: readonly Pick<MemberStatusReport, 'id' | 'name'>[]): string {
  return printable(members.map(({ id, name }) => name || id).join(', '))
}

function headline({ clusterId, members, leader, term, storeIndex, healthy }: ClusterStatusReport): string {
  const name = members.find(({ id }) => id === leader)?.name ?? leader
  const parts = [
    `cluster ${clusterId === '' ? 'of unknown id' : clusterId}`,
    `leader ${name ?? 'none'}`,
    ...(term === 0 ? [] : [`term ${term}`]),
    `index ${formatCount(storeIndex)}`,
    healthy ? 'healthy' : 'UNHEALTHY',
  ]
  return wrapText(printable(parts.join(', '))).join('\n')
}

function cellsOf(member: MemberStatusReport): readonly string[] {
  const { id, name, state, status, healthy, learner, lag, memoryBytes, storageBytes } = member
  const stateText = state === 'notAsked' ? 'not asked' : state
  const role = status === undefined ? stateText : !healthy ? 'unhealthy' : learner ? 'learner' : status.role
  return [
    name === '' ? '(unstarted)' : printable(name),
    id === '' ? '-' : printable(id),
    role,
    status === undefined || status.raftIndex === 0 ? '-' : `${status.raftIndex}`,
    status === undefined ? '-' : `${status.storeIndex}`,
    lag === undefined ? '-' : `${lag}`,
    mebibytes(memoryBytes),
    mebibytes(storageBytes),
  ]
}

function mebibytes(bytes: number | undefined): string {
  return bytes === undefined ? '-' : `${Math.ceil(bytes / 1024 / 1024)}M`
}

function formatRow(cells: readonly string[], widths: readonly number[]): string {
  const padded = cells.map((cell, at) => {
    const width = widths[at] as number
    if (at >= FIRST_NUMERIC_COLUMN) return cell.padStart(width)
    return (cell.length > width ? `${cell.slice(0, width - 1)}…` : cell).padEnd(width)
  })
  return padded.join(GAP).trimEnd()
}

/** Wraps text at spaces. A word that is longer than a line is not split. */
export function wrapText(text: string): readonly string[] {
  const lines: string[] = []
  let line = ''
  for (const word of text.split(' ')) {
    if (line !== '' && line.length + 1 + word.length > LINE_WIDTH) {
      lines.push(line)
      line = `  ${word}`
    } else line = line === '' ? word : `${line} ${word}`
  }
  return [...lines, line]
}

export function colorize(style: 'bold' | 'red' | 'green', text: string): string {
  return styleText(style, text, { stream: process.stdout })
}
