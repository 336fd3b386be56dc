/**
 * Orders the versions of a cluster's folders. Each change that `muster init` makes is a generation, which names its ancestors as a commit does.
 * A number alone would not do: two copies of the admin folder can count to the same number.
 */
import * as v from 'valibot'
import { COUNT } from '../platform/schema.ts'

/** A member that is further behind than this counts as diverged. */
const ANCESTORS_MAX = 256

export interface Generation {
  /** For messages. Folders from before generations have 0. */
  readonly number: number
  readonly id: string
  /** Their ids, newest first. */
  readonly ancestors: readonly string[]
  /** Wall time, and later than that of its parents. */
  readonly createdMs: number
  /** When `muster init --force` made this generation or an ancestor, or 0. It replaces all generations that are older than that. */
  readonly forcedMs: number
}

export const GENERATION: v.GenericSchema<unknown, Generation> = v.object({
  number: COUNT,
  id: v.string(),
  ancestors: v.pipe(v.array(v.string()), v.maxLength(ANCESTORS_MAX)),
  createdMs: COUNT,
  forcedMs: COUNT,
})

export type GenerationOrder = 'same' | 'newer' | 'older' | 'diverged'

export function compareGenerations(offered: Generation, known: Generation): GenerationOrder {
  if (offered.id === known.id) return 'same'
  if (known.ancestors.includes(offered.id)) return 'older'
  if (offered.ancestors.includes(known.id)) return 'newer'
  // This also reaches members that did not answer when the generation was forced.
  if (offered.forcedMs > known.createdMs) return 'newer'
  return offered.number === 0 && known.number > 0 ? 'older' : 'diverged'
}

export function nextGeneration(
  parents: readonly Generation[],
  { id, nowMs, isForced }: { readonly id: string; readonly nowMs: number; readonly isForced: boolean },
): Generation {
  const createdMs = Math.max(nowMs, ...parents.map((parent) => parent.createdMs + 1))
  const ancestors = new Set([...parents.map((parent) => parent.id), ...parents.flatMap((parent) => parent.ancestors)])
  return {
    number: Math.max(0, ...parents.map(({ number }) => number)) + 1,
    id,
    ancestors: [...ancestors].slice(0, ANCESTORS_MAX),
    createdMs,
    forcedMs: isForced ? createdMs : Math.max(0, ...parents.map(({ forcedMs }) => forcedMs)),
  }
}
