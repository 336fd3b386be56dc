/**
 * Converts keys into environment variables. docs/env.md describes the naming rules, and docs/errors.md the size limits.
 *
 * Shape keys, the hidden keys in which `muster apply` records the lists, order and types of a file, are skipped.
 */

import { isShapeKey, shapeKey } from '../../document/shape.ts'
import { LACKS_HIDDEN_KEYS } from '../feeds/document-source.ts'
import { RenderError } from '../render/errors.ts'
import { compareBytes } from '../render/template/values.ts'

/** The kernel's limit for one `NAME=value`, including its terminating zero byte. */
const VARIABLE_BYTES_MAX = 128 * 1024 - 1
/** The limit for all variables. The kernel commonly allows 2 MiB for arguments and environment together. */
const ENVIRONMENT_BYTES_MAX = 1024 * 1024
const TOO_LARGE = `all variables together have more than ${ENVIRONMENT_BYTES_MAX} bytes`

export type ProgramEnvironment = Readonly<Record<string, string>>

export interface EnvironmentRules {
  /** Removed from the start of each key. */
  readonly prefix: string
  /** Convert names to upper case. */
  readonly upcase: boolean
}

/**
 * The variable name for a key: the part after the prefix, with `_` for each character that is not a letter or digit, and before a leading
 * digit. If the key is the prefix itself, its last segment is used.
 */
export function variableName(key: string, { prefix, upcase }: EnvironmentRules): string {
  const below =
    key === prefix ? key.slice(key.lastIndexOf('/') + 1) : prefix === '/' ? key.slice(1) : key.slice(prefix.length + 1)
  const name = (upcase ? below.toUpperCase() : below).replace(/[^A-Za-z0-9_]/g, '_')
  return /^[0-9]/.test(name) ? `_${name}` : name
}

/** The keys that become variables, each after the name of its variable. */
export function namedKeys(
  values: ReadonlyMap<string, string>,
  rules: EnvironmentRules,
): readonly (readonly [name: string, key: string])[] {
  const keys = [...values.keys()].filter((key) => !isShapeKey(key)).sort(compareBytes)
  return keys.map((key) => [variableName(key, rules), key])
}

/** Converts all keys. @throws RenderError if no process could have such an environment, or it would lack the value of a key. */
export function environmentOf(values: ReadonlyMap<string, string>, rules: EnvironmentRules): ProgramEnvironment {
  if (values.get(shapeKey(rules.prefix)) === LACKS_HIDDEN_KEYS)
    throw environmentError(`${rules.prefix} has more names that begin with _ than one stream can follow`)
  const keysByName = new Map<string, string>()
  let bytes = 0
  for (const [name, key] of namedKeys(values, rules)) {
    const value = values.get(key) ?? ''
    const size = Buffer.byteLength(name) + Buffer.byteLength(value) + 2
    bytes += size
    if (value.includes('\0')) throw environmentError(`the value of ${key} contains a zero byte`)
    if (size > VARIABLE_BYTES_MAX) throw environmentError(`${key} has ${size} bytes, more than ${VARIABLE_BYTES_MAX}`)
    if (bytes > ENVIRONMENT_BYTES_MAX) throw environmentError(TOO_LARGE)
    const other = keysByName.get(name)
    if (other !== undefined)
      throw environmentError(`${other} and ${key} both give ${name}: remove or rename one of them`)
    keysByName.set(name, key)
  }
  return Object.fromEntries([...keysByName].map(([name, key]) => [name, values.get(key) ?? '']))
}

/** Merges the environments of several prefixes. For equal names, the later one wins. @throws as `environmentOf`. */
export function mergeEnvironments(layers: readonly ProgramEnvironment[]): ProgramEnvironment {
  const variables = Object.fromEntries(layers.flatMap((layer) => Object.entries(layer)))
  const bytes = Object.entries(variables).reduce((sum, [name, value]) => sum + Buffer.byteLength(name + value) + 2, 0)
  if (bytes > ENVIRONMENT_BYTES_MAX) throw environmentError(TOO_LARGE)
  return variables
}

function environmentError(problem: string): RenderError {
  return new RenderError('MUSTER_RENDER_ENVIRONMENT', `no process can have such an environment: ${problem}`)
}
