/**
 * Parses the text of a value according to the kind of its option.
 *
 * Bounds are checked later (`checks.ts`), so that a number out of range is reported as a validation error and not as a syntax error.
 */
import { parseDurationMs } from '../../platform/duration.ts'
import type { ConfigEndpoint, InitialClusterMember, OptionValueByKind } from './config.ts'
import type { Option, OptionKind } from './option.ts'
import { parseSwitch } from './switch.ts'
import { parseEndpoint, parseEndpoints } from './urls.ts'

/** Parses `text` as the kind of `option`. Throws a RangeError whose message describes the expected form. */
export function parseValue<K extends OptionKind>(
  option: Option & { readonly kind: K },
  text: string,
): OptionValueByKind[K] {
  return PARSERS[option.kind](text, option)
}

const PARSERS: { readonly [K in OptionKind]: (text: string, option: Option) => OptionValueByKind[K] } = {
  name: parseName,
  text: (text) => text,
  output: parseOutput,
  list: parseList,
  integer: parseInteger,
  switch: parseBoolean,
  choice: parseChoice,
  urls: (text) => parseEndpoints(text),
  cluster: (text) => parseCluster(text),
}

/** Trims the name, as `--initial-cluster` does for the names that it is compared with. */
function parseName(text: string): string {
  const name = text.trim()
  if (!/^[^=,\p{Cc}]{1,256}$/u.test(name)) {
    throw new RangeError('want a name of 1 to 256 characters without "=", "," or control characters')
  }
  return name
}

/** Only the first of several outputs is used. The systemd journal reads standard error. */
function parseOutput(text: string): string {
  const [first = ''] = parseList(text)
  return first === '' || first === 'default' || first === 'systemd/journal' ? 'stderr' : first
}

function parseList(text: string): readonly string[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
}

function parseBoolean(text: string): boolean {
  const on = parseSwitch(text)
  if (on === undefined) throw new RangeError('want true or false')
  return on
}

function parseInteger(text: string, option: Option): number {
  const withUnit = option.unit === 'milliseconds' ? parseDurationMs(text) : undefined
  const value = /^[+-]?[0-9]+$/.test(text) ? Number(text) : withUnit
  if (value === undefined || !Number.isSafeInteger(value)) {
    throw new RangeError(`want a whole number${option.unit === undefined ? '' : ` of ${option.unit}`}`)
  }
  return value
}

function parseChoice(text: string, option: Option): string {
  const choices = option.choices ?? []
  const word = option.aliases?.[text] ?? text
  if (!choices.includes(word)) throw new RangeError(`want one of ${choices.join(', ')}`)
  return word
}

/** `a=http://h:1,b=http://h:2,a=http://h:3`, the members in the order in which they are first named. */
export function parseCluster(text: string): readonly InitialClusterMember[] {
  const members = new Map<string, ConfigEndpoint[]>()
  for (const part of text.split(',')) {
    // Generated lists end with a comma.
    if (part.trim() === '') continue
    const at = part.indexOf('=')
    const name = part.slice(0, Math.max(at, 0)).trim()
    if (name === '') throw new RangeError(`want a list of NAME=URL, found "${part}"`)
    const urls = members.get(name) ?? []
    urls.push(parseEndpoint(part.slice(at + 1).trim()))
    members.set(name, urls)
  }
  return [...members].map(([name, peerUrls]) => ({ name, peerUrls }))
}
