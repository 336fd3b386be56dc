/**
 * The template resources of a directory.
 *
 * Owns: finding them, and that one that is wrong costs nobody but itself. Leaves to others: what one says (resource).
 */

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf } from '../../platform/coded-error.ts'
import { readTextFile, TextError } from '../../platform/text-file.ts'
import { lineOf, RenderError } from './errors.ts'
import { parseResource, type ResourceDefaults, type TemplateResource } from './resource.ts'

/** Resources in a directory. */
const RESOURCES_MAX = 1_000
/** Keys of all of them, each counted once: each is followed by a connection of its own. */
export const KEYS_MAX = 10_000

/** A file that makes no resource, and why. */
export interface BrokenResource {
  /** Relative to `conf.d`. */
  readonly name: string
  readonly error: RenderError
}

export interface ResourceDirectory {
  /** In the order of their names. */
  readonly resources: readonly TemplateResource[]
  readonly broken: readonly BrokenResource[]
}

/** Reads all resources of a directory, also below it. @throws RenderError when there is no such directory, or far too much in it. */
export function readDirectory(defaults: ResourceDefaults): ResourceDirectory {
  const folder = join(defaults.directory, 'conf.d')
  let names: string[]
  try {
    // Kubernetes keeps what it mounts in folders that begin with two dots, and links to it.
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
    throw new RenderError('MUSTER_RENDER_CONFIG', problemOf(path, error), error)
  }
}

/** A sentence on a file that cannot be read, with the line where a parser stopped. */
export function problemOf(path: string, error: unknown): string {
  if (error instanceof TextError) return `${path} ${messageOf(error)}`
  return `${path}${lineOf(error)}: ${messageOf(error).split('\n')[0]}`
}
