/**
 * What others are told of a check: its name and its output. Pure.
 *
 * Owns: keeping secrets out of both. They go to the store and the log, which many more people read than the agent's settings.
 */
import { formatAddress } from '../../../catalog/names.ts'
import { REASON_CHARS_MAX } from '../../../catalog/record.ts'
import type { CheckTarget } from './check.ts'

/** Where programs and people put secrets. The first group stays, the second one is the secret. */
const SECRETS = [
  /(:\/\/[^\s/@:]*:)([^\s/]+)(?=@)/g,
  /((?:pass(?:word|wd)?|pwd|secret|token|key|auth)["']?\s*=\s*["']?)([^\s"'&]+)/gi,
  /((?:pass(?:word|wd)?|secret|token|key)["']?:\s*["']?)([^\s"']+)/gi,
  /(\b(?:bearer|basic)\s+)([^\s"']{8,})/gi,
]
/** The same for the words of a command line: `-u USER:PASSWORD`, `-a PASSWORD`, `-pPASSWORD`, `--password PASSWORD`. */
const SECRET_WORDS = [
  /((?:\s-u|--user)[\s=]*["']?[^\s:"']*:)([^\s"']+)/g,
  /(\s-a\s+["']?|\s-p(?=\D)["']?|--(?:pass(?:word)?|secret|token)\s+["']?)([^\s"']+)/g,
]
const HIDDEN = '***'

/** Without the login and the query of a URL, and without the text of a command. */
export function checkName(target: CheckTarget): string {
  if (target.kind === 'cmd') return 'command'
  if (target.kind === 'tcp') return `tcp://${formatAddress(target)}`
  const { origin, pathname } = new URL(target.url)
  return `${target.method ?? 'GET'} ${origin}${pathname}`.slice(0, REASON_CHARS_MAX)
}

/** One short line. Of a long output it has the beginning, with the exit status, and the end, with the last words. */
export function shownOutput(target: CheckTarget, output: string): string {
  const safe = target.kind === 'cmd' ? withoutSecrets(output, target.command) : output
  const line = safe.replace(/[\s\p{Cc}]+/gu, ' ').trim()
  if (line.length <= REASON_CHARS_MAX) return line
  const head = REASON_CHARS_MAX / 4
  return `${line.slice(0, head)}…${line.slice(head + 1 - REASON_CHARS_MAX)}`.toWellFormed()
}

/** A command may print its own arguments. What looks like a secret, there or in the output, is hidden. */
function withoutSecrets(output: string, command: string): string {
  const known = [...SECRETS, ...SECRET_WORDS].flatMap((pattern) => [...command.matchAll(pattern)])
  const text = known.reduce((rest, [, , secret = '']) => rest.replaceAll(secret, HIDDEN), output)
  return SECRETS.reduce((rest, pattern) => rest.replace(pattern, `$1${HIDDEN}`), text)
}
