/**
 * Writes a flat document as a `.env` file.
 *
 * Every parser of the dialect must read back the stored text. dotenv cannot escape a quote or a dollar sign, so some values have no
 * spelling that works for both dotenv and shells.
 */
import type { DocumentNode } from '../../document/node.ts'
import { type EnvDialect, readEnv } from './env.ts'
import { ConfigError, LineError } from './errors.ts'
import { parseShellWord } from './shell-word.ts'

export const SHELL_NAME = /^[A-Za-z_]\w*$/
/** Names such as `db.host`, which other parsers accept. A shell rejects such a line, but expands nothing in it. */
const NON_EXPANDING_NAME = /^[\p{L}\p{M}\p{N}_.,:/@-]+$/u

/** @throws ConfigError, whose message quotes no value. */
export function writeEnv({ children }: DocumentNode, dialect: EnvDialect): string {
  const lines = children.map(({ name, text }) => {
    const problem = whyNotWritable(name, text, dialect)
    if (problem === undefined) return `${name}=${quoteValue(text, dialect)}\n`
    const usableDialects = (['shell', 'dotenv'] as const).filter(
      (other) => whyNotWritable(name, text, other) === undefined,
    )
    const advice = [...usableDialects, 'json'].map((format) => `--format ${format}`).join(' or ')
    throw new ConfigError(
      'MUSTER_CONFIG_MISFIT',
      `"${name}" cannot be written as ${dialect}: ${problem}; use ${advice}, according to what reads the file`,
    )
  })
  return lines.join('')
}

function quoteValue(text: string, dialect: EnvDialect): string {
  if (/^[\w.,:/@%+=-]*$/.test(text)) return text
  if (dialect === 'shell') return `'${text.replaceAll("'", "'\\''")}'`
  return /['\r]/.test(text) ? `"${text.replaceAll('\r', '\\r')}"` : `'${text}'`
}

function whyNotWritable(name: string, text: string, dialect: EnvDialect): string | undefined {
  const raw = quoteValue(text, dialect)
  if (text.includes('\0')) return 'no variable can hold the zero byte in its value'
  if (dialect !== 'dotenv') {
    if (!(dialect === 'shell' ? SHELL_NAME : NON_EXPANDING_NAME).test(name))
      return 'a shell would take this name for a command'
    if (text.includes('\r')) return 'the carriage return in its value would be read as a line ending'
    if (parseShellWord(raw).value !== text)
      return 'its value has an apostrophe and one of $ ` " \\, which dotenv and a shell cannot quote alike'
  }
  try {
    const [read] = readEnv(`${name}=${raw}`, dialect).children
    if (read?.name === name && read.text === text) return undefined
  } catch (error) {
    if (!(error instanceof LineError)) throw error
  }
  return 'dotenv would misread its name, or the quotes and backslashes in its value'
}
