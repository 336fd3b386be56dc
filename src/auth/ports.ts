/**
 * The interface for reading users, roles, tokens and the auth-enabled flag.
 *
 * `store/tree/auth-table.ts` implements it on the store, and tests implement it with a map.
 */
import type { AuthSection } from '../store/tree/auth-table.ts'

/** This member's current records in the reserved auth subtree. */
export interface AuthSource {
  /** Whether authentication is enabled. */
  readonly enabled: boolean
  /** The store index of the last auth change, or 0 if there has been none. */
  readonly index: number
  get(section: AuthSection, name: string): string | undefined
  /** In no particular order. */
  names(section: AuthSection): readonly string[]
  count(section: AuthSection): number
  /** The total length of the section's records. */
  totalLength(section: AuthSection): number
}
