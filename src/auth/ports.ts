/**
 * Where users, roles and the flag come from.
 *
 * Owns: the port that the store's view fills (store/tree/auth-table.ts), and that tests fill with a map.
 */
import type { AuthSection } from '../store/tree/auth-table.ts'

/** Records of the reserved subtree, as this member knows them now. */
export interface AuthSource {
  /** Whether requests are judged. */
  readonly enabled: boolean
  /** Moves whenever anything here changes; 0: nothing ever did. */
  readonly index: number
  get(section: AuthSection, name: string): string | undefined
  /** In no particular order. */
  names(section: AuthSection): readonly string[]
  count(section: AuthSection): number
  /** Of all its records together. */
  lengthOf(section: AuthSection): number
}
