/**
 * The source of an export: a cluster, a snapshot or an etcd data directory. `founding` is the incarnation id of the cluster, if it is
 * known.
 */
import type { ReadableTree } from '../../../src/agents/transfer/tree.ts'
import type { Protection } from './protection.ts'

export interface ExportSource extends Protection {
  readonly source: ReadableTree
  /** Whether the source lists all hidden keys. */
  readonly hidden: boolean
  readonly founding?: string | undefined
}
