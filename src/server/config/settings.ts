/**
 * The unparsed value of each flag with its source (command line, environment or file), and the parsing of one such value.
 */

import type { OptionValueByKind } from './config.ts'
import type { Option, OptionKind } from './option.ts'
import { parseValue } from './values.ts'

/** An unparsed value and its source, which error messages name. */
export interface OptionSetting {
  readonly text: string
  /** As it appears in a message: `flag --name`, `ETCD_NAME`, `name in /etc/etcd.conf`. */
  readonly source: string
  readonly fromFlag: boolean
}

/** Keyed by flag. */
export type OptionSettings = ReadonlyMap<string, OptionSetting>

/** Aborts loading with a message. The status is 2 for a command-line error, as in Go programs, and 1 otherwise. */
export class LoadError extends Error {
  readonly exitCode: 1 | 2

  constructor(exitCode: 1 | 2, message: string, cause?: unknown) {
    super(message, { cause })
    this.exitCode = exitCode
  }
}

/** Trims whitespace and control characters, such as Windows line endings in an env file. No path, name or token begins or ends with those. */
function trimValue(text: string): string {
  return text.replace(/^[\s\p{Cc}]+|[\s\p{Cc}]+$/gu, '')
}

/** The value of one option, from the setting or the default. Throws a LoadError. */
export function readSetting<K extends OptionKind>(
  settings: OptionSettings,
  option: Option & { readonly kind: K },
): OptionValueByKind[K] {
  const setting = settings.get(option.flag)
  if (setting === undefined) return parseValue(option, option.defaultValue)
  try {
    return parseValue(option, trimValue(setting.text))
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    const message = `invalid value "${setting.text}" for ${setting.source}: ${error.message}`
    throw new LoadError(setting.fromFlag ? 2 : 1, message, error)
  }
}
