/** Formats the name of a check for the store and the log. It must contain no secrets, since both are widely readable. */
import { formatAddress } from '../../../catalog/names.ts'
import { REASON_CHARS_MAX } from '../../../catalog/record.ts'
import type { CheckTarget } from './check.ts'

/** Describes a check without the credentials and query of its URL, or the text of its command. */
export function checkName(target: CheckTarget): string {
  if (target.kind === 'cmd') return 'command'
  if (target.kind === 'tcp') return `tcp://${formatAddress(target)}`
  const { origin, pathname } = new URL(target.url)
  return `${target.method ?? 'GET'} ${origin}${pathname}`.slice(0, REASON_CHARS_MAX)
}
