/** TOML of settings, within a bound: two bytes can make a table, which takes 300 of the heap. */
import { parse, type TomlTable } from 'smol-toml'

/** Signs that may begin a table or a value. Those in strings count too. A service has about 25, and a file may have 10,000 services. */
const SIGNS_MAX = 600_000

/** @throws TomlError; Error with one sentence, which goes behind the name of the file. */
export function parseToml(text: string): TomlTable {
  const signs = /[.,=[{]/g
  for (let count = 1; signs.test(text); count += 1) {
    if (count > SIGNS_MAX)
      throw new Error(`there are more than ${SIGNS_MAX} of the signs . , = [ {; is it the right file? If so, split it`)
  }
  return parse(text)
}
