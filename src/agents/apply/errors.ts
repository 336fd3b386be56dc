/** The errors that prevent a file from being applied, other than client errors. */
import { CodedError } from '../../platform/coded-error.ts'

export type ConfigErrorCode =
  /** The file cannot be read, or a part of it is invalid or ambiguous. */
  | 'MUSTER_CONFIG_FILE'
  /** The file conflicts with the keys in the store, or the difference is too large for one transaction. */
  | 'MUSTER_CONFIG_MISFIT'
  /** The prefix was changed after it was compared. */
  | 'MUSTER_CONFIG_CHANGED'

export class ConfigError extends CodedError<ConfigErrorCode> {
  override readonly name = 'ConfigError'
}

/** A parser may quote a token of any length. */
const QUOTED_CHARS_MAX = 300

/** An error at a line of a file. The caller adds the file's name. */
export class LineError extends Error {
  /** The message without any text that may be part of a value. */
  readonly redactedMessage: string

  /** @param quoted Text from the file, or a parser's message that may quote the file. */
  constructor(line: number | undefined, problem: string, quoted?: string) {
    const redactedMessage = line === undefined ? problem : `line ${line}: ${problem}`
    super(quoted === undefined ? redactedMessage : `${redactedMessage}: ${quoted.slice(0, QUOTED_CHARS_MAX)}`)
    this.redactedMessage = redactedMessage
  }
}
