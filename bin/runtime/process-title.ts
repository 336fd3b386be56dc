/** Hides passwords and tokens in the CLI's process title, because every user of a machine can read the command line of every process. */
import process from 'node:process'

/** Options whose value may hold a password or a token. This runs before the commands are loaded, so a test compares it with their options. */
const SECRET_OPTION =
  /^--?(?:u|user|username|from-username|password|check-user|check-header|initial-cluster-token)(?==|$)/
/** Matches the credentials and the query of a URL. */
const URL_SECRETS = /(?<=:\/\/)\S*(?=@)|(?<=:\/\/[^\s?]*\?)\S+/g
const HIDDEN = '***'

export function hideSecretArguments(): void {
  const words = process.argv.slice(2)
  const redacted = withoutSecrets(words)
  // The title replaces the command line, but not `process.argv`.
  if (redacted.some((word, at) => word !== words[at])) process.title = ['muster', ...redacted].join(' ')
}

export function withoutSecrets(words: readonly string[]): readonly string[] {
  return words.map((word, at) => {
    const before = words[at - 1] ?? ''
    if (SECRET_OPTION.test(before) && !before.includes('=')) return HIDDEN
    return SECRET_OPTION.test(word) ? word.replace(/=.*/s, `=${HIDDEN}`) : word.replace(URL_SECRETS, HIDDEN)
  })
}
