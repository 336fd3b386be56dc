/** What keeps a file from being applied, beside the errors of the client. */
import { CodedError } from '../../platform/coded-error.ts'

export type ConfigErrorCode =
  /** The file cannot be read, or something in it has no clear meaning. */
  | 'MUSTER_CONFIG_FILE'
  /** The file does not fit what the store holds, or the difference is too large for one transaction. */
  | 'MUSTER_CONFIG_MISFIT'
  /** Somebody changed the prefix after it was compared. */
  | 'MUSTER_CONFIG_CHANGED'

export class ConfigError extends CodedError<ConfigErrorCode> {
  override readonly name = 'ConfigError'
}

/** A parser may quote a token of any length. */
const QUOTED_CHARS_MAX = 300

/** Something at a line of a file, whose name the caller adds. */
export class LineError extends Error {
  /** The message without anything that may be a part of a value. */
  readonly discreet: string

  /** @param quoted Words of the file, or of a parser that may quote it. */
  constructor(line: number | undefined, problem: string, quoted?: string) {
    const discreet = line === undefined ? problem : `line ${line}: ${problem}`
    super(quoted === undefined ? discreet : `${discreet}: ${quoted.slice(0, QUOTED_CHARS_MAX)}`)
    this.discreet = discreet
  }
}
