/**
 * Finds and loads the template resources of a directory. A broken resource does not affect the others. `resource.ts` parses each one.
 */

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf } from '../../platform/coded-error.ts'
import { readTextFile, TextError } from '../../platform/text-file.ts'
import { lineSuffixOf, RenderError } from './errors.ts'
import { parseResource, type ResourceDefaults, type TemplateResource } from './resource.ts'

/** The most resources in a directory. */
const RESOURCES_MAX = 1_000
/** The most distinct keys of all resources together. Each may be followed on its own connection. */
export const KEYS_MAX = 10_000

/** A resource file that could not be loaded, with the reason. */
export interface BrokenResource {
  /** Relative to `conf.d`. */
  readonly name: string
  readonly error: RenderError
}

export interface ResourceDirectory {
  /** Sorted by name. */
  readonly resources: readonly TemplateResource[]
  readonly broken: readonly BrokenResource[]
}

/** Reads all resources of a directory, recursively. @throws RenderError if the directory cannot be read, or has too many resources. */
export function readDirectory(defaults: ResourceDefaults): ResourceDirectory {
  const folder = join(defaults.directory, 'conf.d')
  let names: string[]
  try {
    // Kubernetes keeps mounted files in folders whose names begin with two dots, and links to them.
    names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
      (name) => name.endsWith('toml') && !name.startsWith('..'),
    )
  } catch (error) {
    throw new RenderError('MUSTER_RENDER_CONFIG', `cannot read ${folder}: ${messageOf(error)}`, error)
  }
  if (names.length > RESOURCES_MAX) {
    const problem = `${folder} holds ${names.length} resources, more than ${RESOURCES_MAX}`
    throw new RenderError('MUSTER_RENDER_CONFIG', problem)
  }
  const resources: TemplateResource[] = []
  const broken: BrokenResource[] = []
  const keys = new Set<string>()
  for (const name of names.sort()) {
    try {
      const resource = readResource(join(folder, name), name, defaults)
      const added = new Set(resource.keys.filter((key) => !keys.has(key)))
      if (keys.size + added.size > KEYS_MAX) {
        const problem = `${name} brings the keys to ${keys.size + added.size}, more than ${KEYS_MAX}`
        throw new RenderError('MUSTER_RENDER_CONFIG', `${problem}: follow directories above them instead`)
      }
      for (const key of added) keys.add(key)
      resources.push(resource)
    } catch (error) {
      if (!(error instanceof RenderError)) throw error
      broken.push({ name, error })
    }
  }
  return { resources, broken }
}

function readResource(path: string, name: string, defaults: ResourceDefaults): TemplateResource {
  try {
    return parseResource(name, readTextFile(path), defaults)
  } catch (error) {
    if (error instanceof RenderError) throw error
    throw new RenderError('MUSTER_RENDER_CONFIG', describeReadError(path, error), error)
  }
}

/** The error message for a file that cannot be read, with the line at which the parser stopped. */
export function describeReadError(path: string, error: unknown): string {
  if (error instanceof TextError) return `${path} ${messageOf(error)}`
  return `${path}${lineSuffixOf(error)}: ${messageOf(error).split('\n')[0]}`
}
