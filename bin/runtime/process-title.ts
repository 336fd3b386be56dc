/** Every user of a machine can read the command line of every process. So the tool takes its passwords out of its own. */
import process from 'node:process'

/** Options whose value may hold a password or a token. This runs before the commands are loaded, so a test compares it with their options. */
const SECRET_OPTION =
  /^--?(?:u|user|username|from-username|password|check-user|check-header|initial-cluster-token)(?==|$)/
/** The login and the query of a URL. */
const URL_SECRETS = /(?<=:\/\/)\S*(?=@)|(?<=:\/\/[^\s?]*\?)\S+/g
const HIDDEN = '***'

export function hideSecretArguments(): void {
  const words = process.argv.slice(2)
  const shown = withoutSecrets(words)
  // The title replaces the command line, but not `process.argv`.
  if (shown.some((word, at) => word !== words[at])) process.title = ['muster', ...shown].join(' ')
}

export function withoutSecrets(words: readonly string[]): readonly string[] {
  return words.map((word, at) => {
    const before = words[at - 1] ?? ''
    if (SECRET_OPTION.test(before) && !before.includes('=')) return HIDDEN
    return SECRET_OPTION.test(word) ? word.replace(/=.*/s, `=${HIDDEN}`) : word.replace(URL_SECRETS, HIDDEN)
  })
}
