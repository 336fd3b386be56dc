/** Which values look like secrets. It is a guard against a glance or a shared screen, and no access control. Pure. */

export const MASK = '••••••••'

/** Only so much of a value is looked at, since lists ask for every row. */
const LOOKED_CHARS_MAX = 4096

const WORDS = 'pass(?:word|wd|phrase)|secret|token|credential|(?:api|access|private|signing|encryption)[_.-]?key'
/** Only as a word of their own: `DB_PASS`, and not `bypass`. */
const SHORT_WORDS = '(?<![a-z])(?:db|pg|smtp|admin|root|user|key|store)?(?:pass|pwd?|psk)'
const SECRET = `(?:(?:${WORDS})s?(?:[_.-]?key(?:[_.-]?base)?)?|${SHORT_WORDS})(?:[_.-]?(?:\\d{1,3}|old|new))?`
const NAME = new RegExp(`${SECRET}(?:/|$)`, 'i')
/** A rollout keeps all settings of a program there, so any part of such a value may be a secret. */
const ROLLOUT_COPIES = '/_rollout_values/'
const VALUES: readonly RegExp[] = [
  /-----BEGIN [A-Z ]*PRIVATE KEY/,
  // A password in a URL.
  /:\/\/[^\s/:@]*:[^\s/@]+@/,
  // Tokens of muster, GitHub, GitLab, Slack and AWS, and JSON web tokens.
  /\b(?:muster_[0-9a-f]{48}|gh[pousr]_\w{20}|glpat-[\w-]{20}|xox[abpr]-\w|AKIA[0-9A-Z]{16}|eyJ[\w-]{10,}\.eyJ)/,
]
/** Of JSON, YAML or a .env file. */
const FIELD = new RegExp(`${SECRET}["']?\\s*[:=]\\s*["']?[^\\s"',}]`, 'i')

export function looksSecret(key: string, value: string | undefined): boolean {
  if (value === undefined || value === '') return false
  const start = value.slice(0, LOOKED_CHARS_MAX)
  if (key.startsWith(ROLLOUT_COPIES) || hasName(NAME, key) || hasName(FIELD, start)) return true
  return VALUES.some((pattern) => pattern.test(start))
}

/** Also in camel case, such as `redisPass`. */
function hasName(pattern: RegExp, text: string): boolean {
  return pattern.test(text) || pattern.test(text.replace(/([a-z])(?=[A-Z])/g, '$1_'))
}
