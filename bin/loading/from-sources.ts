/**
 * Runs the two commands from their sources, with Node.js's own cache of compiled code. The build puts `from-bundle.ts` in the place of this
 * file. Both functions take the folder of the cache, or undefined for none.
 */
import { enableCompileCache, flushCompileCache } from 'node:module'

export async function runServer(cacheFolder: string | undefined): Promise<void> {
  if (cacheFolder !== undefined) enableCompileCache(cacheFolder)
  await (await import('../musterd/serve.ts')).serve(flushCompileCache)
}

export async function runTool(cacheFolder: string | undefined): Promise<void> {
  if (cacheFolder !== undefined) enableCompileCache(cacheFolder)
  await (await import('../muster/main.ts')).main()
}
