/**
 * Keys as variables of a process.
 *
 * Owns: the rules for names, the bounds of what a process can be given. They are written down in docs/env.md.
 */

import { isShapeKey, shapeKey } from '../../document/shape.ts'
import { LACKS_HIDDEN_KEYS } from '../render/document-source.ts'
import { RenderError } from '../render/errors.ts'
import { compareBytes } from '../render/template/values.ts'

/** Bytes of one `NAME=value`: the kernel's limit, with its end. */
const VARIABLE_BYTES_MAX = 128 * 1024 - 1
/** Bytes of all of them: the kernel gives arguments and environment 2 MiB together, commonly. */
const ENVIRONMENT_BYTES_MAX = 1024 * 1024
const TOO_MUCH = `all variables together have more than ${ENVIRONMENT_BYTES_MAX} bytes`

export type Environment = Readonly<Record<string, string>>

export interface EnvironmentRules {
  /** Taken off the keys. */
  readonly prefix: string
  /** Names in capitals. */
  readonly upcase: boolean
}

/**
 * The name of a key: what follows the prefix, capitals, `_` for all that is neither letter nor digit, and before a digit at the
 * beginning. Of the prefix itself: its last name.
 */
export function variableName(key: string, { prefix, upcase }: EnvironmentRules): string {
  const below =
    key === prefix ? key.slice(key.lastIndexOf('/') + 1) : prefix === '/' ? key.slice(1) : key.slice(prefix.length + 1)
  const name = (upcase ? below.toUpperCase() : below).replace(/[^A-Za-z0-9_]/g, '_')
  return /^[0-9]/.test(name) ? `_${name}` : name
}

/** All of them. @throws RenderError when no process could have such an environment, or it would lack the value of a key. */
export function environmentOf(values: ReadonlyMap<string, string>, rules: EnvironmentRules): Environment {
  if (values.get(shapeKey(rules.prefix)) === LACKS_HIDDEN_KEYS)
    throw wrong(`${rules.prefix} has more names that begin with _ than one stream can follow`)
  const keysByName = new Map<string, string>()
  let bytes = 0
  for (const key of [...values.keys()].filter((one) => !isShapeKey(one)).sort(compareBytes)) {
    const name = variableName(key, rules)
    const value = values.get(key) ?? ''
    const size = Buffer.byteLength(name) + Buffer.byteLength(value) + 2
    bytes += size
    if (value.includes('\0')) throw wrong(`the value of ${key} contains a zero byte`)
    if (size > VARIABLE_BYTES_MAX) throw wrong(`${key} has ${size} bytes, more than ${VARIABLE_BYTES_MAX}`)
    if (bytes > ENVIRONMENT_BYTES_MAX) throw wrong(TOO_MUCH)
    const other = keysByName.get(name)
    if (other !== undefined) throw wrong(`${other} and ${key} both give ${name}: remove or rename one of them`)
    keysByName.set(name, key)
  }
  return Object.fromEntries([...keysByName].map(([name, key]) => [name, values.get(key) ?? '']))
}

/** Of several prefixes. Where they give the same name, the later one is meant to win. @throws as `environmentOf`. */
export function mergeEnvironments(layers: readonly Environment[]): Environment {
  const variables = Object.fromEntries(layers.flatMap((layer) => Object.entries(layer)))
  const bytes = Object.entries(variables).reduce((sum, [name, value]) => sum + Buffer.byteLength(name + value) + 2, 0)
  if (bytes > ENVIRONMENT_BYTES_MAX) throw wrong(TOO_MUCH)
  return variables
}

function wrong(problem: string): RenderError {
  return new RenderError('MUSTER_RENDER_ENVIRONMENT', `no process can have such an environment: ${problem}`)
}
