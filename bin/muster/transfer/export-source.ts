/**
 * The source of an export: a cluster, a snapshot or an etcd data directory. `founding` is the incarnation id, a random id that a cluster
 * gets when it is bootstrapped, if it is known.
 */

import type { GuestAccess } from '../../../src/agents/transfer/exposure.ts'
import type { ReadableTree } from '../../../src/agents/transfer/tree.ts'

export interface ExportSource extends GuestAccess {
  readonly source: ReadableTree
  /** Whether the source lists all hidden keys. */
  readonly hidden: boolean
  /** The incarnation id of the source: a random id that the cluster got when it was bootstrapped. */
  readonly founding?: string | undefined
}
