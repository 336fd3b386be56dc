/**
 * Detects values that look like secrets, so that pages can mask them. This protects against onlookers and screen sharing. It is not access
 * control.
 */

export const MASK = '••••••••'

/** Only the start of a value is scanned, because lists run this check for every row. */
const SCANNED_CHARS_MAX = 4096

const SECRET_WORDS = 'pass(?:word|wd|phrase)|secret|token|credential|(?:api|access|private|signing|encryption)[_.-]?key'
/** These match only as whole words: `DB_PASS` matches, but `bypass` does not. */
const SHORT_WORDS = '(?<![a-z])(?:db|pg|smtp|admin|root|user|key|store)?(?:pass|pwd?|psk)'
const SECRET_NAME_PATTERN = `(?:(?:${SECRET_WORDS})s?(?:[_.-]?key(?:[_.-]?base)?)?|${SHORT_WORDS})(?:[_.-]?(?:\\d{1,3}|old|new))?`
const SECRET_KEY_NAME = new RegExp(`${SECRET_NAME_PATTERN}(?:/|$)`, 'i')
/** A rollout stores all settings of a program below this prefix, so any part of such a value may be a secret. */
const ROLLOUT_VALUES_PREFIX = '/_rollout_values/'
const SECRET_VALUE_PATTERNS: readonly RegExp[] = [
  /-----BEGIN [A-Z ]*PRIVATE KEY/,
  // A password in a URL.
  /:\/\/[^\s/:@]*:[^\s/@]+@/,
  // Tokens of muster, GitHub, GitLab, Slack and AWS, and JSON web tokens.
  /\b(?:muster_[0-9a-f]{48}|gh[pousr]_\w{20}|glpat-[\w-]{20}|xox[abpr]-\w|AKIA[0-9A-Z]{16}|eyJ[\w-]{10,}\.eyJ)/,
]
/** Matches a field with a secret name in JSON, YAML or a .env file. */
const SECRET_FIELD = new RegExp(`${SECRET_NAME_PATTERN}["']?\\s*[:=]\\s*["']?[^\\s"',}]`, 'i')

export function looksSecret(key: string, value: string | undefined): boolean {
  if (value === undefined || value === '') return false
  const start = value.slice(0, SCANNED_CHARS_MAX)
  if (key.startsWith(ROLLOUT_VALUES_PREFIX) || matchesName(SECRET_KEY_NAME, key) || matchesName(SECRET_FIELD, start))
    return true
  return SECRET_VALUE_PATTERNS.some((pattern) => pattern.test(start))
}

/** Tests the pattern against the text, and also against its camel case words, as in `redisPass`. */
function matchesName(pattern: RegExp, text: string): boolean {
  return pattern.test(text) || pattern.test(text.replace(/([a-z])(?=[A-Z])/g, '$1_'))
}
