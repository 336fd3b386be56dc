/**
 * An in-memory member behind the real HTTP server, as the target of a transfer, and helpers for defining key trees in a test.
 */
import { onTestFinished } from 'vitest'
import { CutOver } from '../../src/agents/transfer/cut-over.ts'
import { HiddenPaths } from '../../src/agents/transfer/hidden.ts'
import type { ImportOptions } from '../../src/agents/transfer/import.ts'
import { LiveTree } from '../../src/agents/transfer/live-tree.ts'
import { Retrier } from '../../src/agents/transfer/retry.ts'
import { TargetCluster } from '../../src/agents/transfer/target.ts'
import { PathMap, type ReadableTree, type TreeNode } from '../../src/agents/transfer/tree.ts'
import { MusterClient } from '../../src/client/client.ts'
import { freePort } from './free-port.ts'
import { type HttpMember, startHttp } from './http-member.ts'

export interface TransferRig {
  readonly http: HttpMember
  readonly url: string
  readonly client: MusterClient
  readonly target: TargetCluster
  readonly targetTree: LiveTree
  readonly over: AbortController
  /** Every node as text, hidden ones too, sorted. */
  show(): Promise<readonly string[]>
}

export async function startTransferRig(paths = new PathMap('/', '/')): Promise<TransferRig> {
  const http = await startHttp({}, undefined, await freePort())
  const url = `http://127.0.0.1:${http.port}`
  const client = new MusterClient({ endpoints: [url] })
  const over = new AbortController()
  onTestFinished(async () => {
    over.abort()
    await client.close()
    await http.close()
  })
  const retry = new Retrier('target', 1_000, over.signal, () => undefined)
  const hidden = new HiddenPaths([], '/')
  const targetTree = new LiveTree({ client, paths, side: 'target', listsHidden: true, hidden, retry })
  const target = new TargetCluster(client, retry)
  const show = async (): Promise<readonly string[]> => {
    const shown: string[] = []
    const { nodes } = await client.list('/', { hidden: true })
    for await (const batch of nodes) shown.push(...batch.filter(({ path }) => path !== '/').map(textOf))
    return shown.sort()
  }
  return { http, url, client, target, targetTree, over, show }
}

/** Options of a whole import from one rig into another: both list hidden keys, nothing is said to anybody. */
export function importOptions(
  source: TransferRig,
  target: TransferRig,
  options: Partial<ImportOptions> = {},
): ImportOptions {
  const over = new AbortController()
  onTestFinished(() => over.abort())
  return {
    source: source.client,
    target: target.client,
    paths: new PathMap('/', '/'),
    sourceListsHidden: true,
    targetListsHidden: true,
    hiddenPaths: [],
    mirror: false,
    concurrency: 4,
    retryTimeoutMs: 500,
    quietMs: 50,
    cutOver: new CutOver('now'),
    report: { phase: () => undefined, note: () => undefined },
    signal: over.signal,
    ...options,
  }
}

/** `/a=x`, `/d/`, with `+9` for a TTL. */
export function textOf({ path, dir, value, ttlSeconds }: TreeNode): string {
  return `${path}${dir ? '/' : `=${value}`}${ttlSeconds === undefined ? '' : `+${ttlSeconds}`}`
}

/** The other way: a tree from such texts, which stand in the order in which they are listed. */
export function treeOf(...texts: readonly string[]): ReadableTree {
  const nodes = texts.map((text): TreeNode => {
    const [, path = '', kind, value = '', ttl] = /^([^=+]*?)(?:(\/)|=([^+]*))(?:\+(-?\d+))?$/.exec(text) ?? []
    return { path, dir: kind === '/', value, ttlSeconds: ttl === undefined ? undefined : Number(ttl) }
  })
  return {
    list: async () => ({
      index: 1,
      clusterId: '',
      nodes: (async function* () {
        yield nodes
      })(),
    }),
  }
}
