/** Which values look like secrets. It is a guard against a glance or a shared screen, and no access control. Pure. */

export const MASK = '••••••••'

/** Only so much of a value is looked at, since lists ask for every row. */
const LOOKED_CHARS_MAX = 4096

const WORDS = 'pass(?:word|wd|phrase)|secret|token|credential|(?:api|access|private|signing|encryption)[_.-]?key'
const NAME = new RegExp(`(?:${WORDS})s?(?:[_.-]?key(?:[_.-]?base)?)?(?:/|$)|[/_.-](?:pass|pwd)$`, 'i')
const VALUES: readonly RegExp[] = [
  /-----BEGIN [A-Z ]*PRIVATE KEY/,
  // A password in a URL.
  /:\/\/[^\s/:@]*:[^\s/@]+@/,
  // A field of JSON, YAML or a .env file.
  new RegExp(`(?:${WORDS})["']?\\s*[:=]\\s*["']?[^\\s"',}]`, 'i'),
  // Tokens of muster, GitHub, GitLab, Slack and AWS, and JSON web tokens.
  /\b(?:muster_[0-9a-f]{48}|gh[pousr]_\w{20}|glpat-[\w-]{20}|xox[abpr]-\w|AKIA[0-9A-Z]{16}|eyJ[\w-]{10,}\.eyJ)/,
]

export function looksSecret(key: string, value: string | undefined): boolean {
  if (value === undefined || value === '') return false
  const start = value.slice(0, LOOKED_CHARS_MAX)
  return NAME.test(key) || VALUES.some((pattern) => pattern.test(start))
}
