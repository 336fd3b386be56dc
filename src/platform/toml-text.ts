/** Parses TOML configuration files with a size limit. Two bytes of input can create a table, which takes 300 bytes of heap. */
import { parse, type TomlTable } from 'smol-toml'

/**
 * The limit on characters that may begin a table or a value, including those in strings. A service has about 25, and a file may have 10,000
 * services.
 */
const DELIMITERS_MAX = 600_000

/** @throws TomlError, or an Error with one sentence that is meant to follow the file's name. */
export function parseToml(text: string): TomlTable {
  const delimiters = /[.,=[{]/g
  for (let count = 1; delimiters.test(text); count += 1) {
    if (count > DELIMITERS_MAX)
      throw new Error(
        `there are more than ${DELIMITERS_MAX} of the signs . , = [ {; is it the right file? If so, split it`,
      )
  }
  return parse(text)
}
