/** Reads one entry of the flat JSON object that the console of release 1.x exports. `muster apply` and the console share it. */
import { isRecord } from '../../platform/schema.ts'

/** A directory has no value. Returns undefined for anything that the console does not write. */
export function consoleEntry(name: string, given: unknown): { value: string | undefined; ttl?: number } | undefined {
  if (typeof given === 'string') return { value: given }
  if (given === null) return name.length > 1 && name.endsWith('/') ? { value: undefined } : undefined
  const { value, ttl, ...others } = isRecord(given) ? given : {}
  const isExpiring = typeof value === 'string' && Number.isSafeInteger(ttl) && Object.keys(others).length === 0
  return isExpiring ? { value, ttl: Math.max(1, ttl as number) } : undefined
}
