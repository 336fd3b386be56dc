/**
 * Decides whether a reload brings a program all of a change. The variables of a running process cannot change, so a reload is enough only
 * if the program gets each changed key from a file.
 */
import type { ProgramEnvironment } from '../env/environment.ts'

/** The ways in which the keys of one version reach the program. */
export interface Delivery {
  readonly variables: ProgramEnvironment
  /** The key that each variable comes from. */
  readonly keysByVariable: ReadonlyMap<string, string>
  /** The keys that the templates of the program's files have read. */
  readonly keysInFiles: ReadonlySet<string>
}

/**
 * Whether a variable has changed whose key no template reads. A template cannot read a key that does not exist, so the reads of both
 * versions count. That also gives a change and its rollback the same result.
 */
export function hasChangeOutsideFiles(before: Delivery, after: Delivery): boolean {
  const both = [before, after]
  const isInFile = (key: string): boolean => both.some(({ keysInFiles }) => keysInFiles.has(key))
  const names = new Set(both.flatMap(({ variables }) => Object.keys(variables)))
  return [...names].some(
    (name) =>
      before.variables[name] !== after.variables[name] &&
      !both.flatMap(({ keysByVariable }) => keysByVariable.get(name) ?? []).every(isInFile),
  )
}
