/**
 * Runs `muster` and `musterd` from their sources, with Node.js's own compile cache. The build replaces this file with `from-bundle.ts`.
 * Both functions take the cache folder, or undefined to disable the cache.
 */
import { enableCompileCache, flushCompileCache } from 'node:module'

export async function runServer(cacheFolder: string | undefined): Promise<void> {
  if (cacheFolder !== undefined) enableCompileCache(cacheFolder)
  await (await import('../musterd/serve.ts')).serve(flushCompileCache)
}

export async function runCli(cacheFolder: string | undefined): Promise<void> {
  if (cacheFolder !== undefined) enableCompileCache(cacheFolder)
  await (await import('../muster/main.ts')).main()
}
