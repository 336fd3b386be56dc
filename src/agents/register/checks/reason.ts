/** How a check is named in the store and the log, which many more people read than the agent's settings. Pure. */
import { formatAddress } from '../../../catalog/names.ts'
import { REASON_CHARS_MAX } from '../../../catalog/record.ts'
import type { CheckTarget } from './check.ts'

/** Without the login and the query of a URL, and without the text of a command. */
export function checkName(target: CheckTarget): string {
  if (target.kind === 'cmd') return 'command'
  if (target.kind === 'tcp') return `tcp://${formatAddress(target)}`
  const { origin, pathname } = new URL(target.url)
  return `${target.method ?? 'GET'} ${origin}${pathname}`.slice(0, REASON_CHARS_MAX)
}
