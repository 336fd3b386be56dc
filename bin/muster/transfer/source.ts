/** What an export needs to know of its source, which is a cluster, a snapshot or the data directory of an etcd. */
import type { ReadableTree } from '../../../src/agents/transfer/tree.ts'
import type { Protection } from './protection.ts'

export interface Source extends Protection {
  readonly source: ReadableTree
  /** Whether it shows all hidden keys. */
  readonly hidden: boolean
  readonly founding?: string | undefined
}
