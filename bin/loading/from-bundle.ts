/**
 * Runs the two commands from the scripts that `scripts/bundle.mjs` makes. The build puts this file in the place of `from-sources.ts`, in the
 * folder of those scripts.
 */
import { join } from 'node:path'
import process from 'node:process'
import { CachedScripts } from './cached-scripts.ts'

export async function runServer(cacheFolder: string | undefined): Promise<void> {
  const scripts = new CachedScripts(cacheFolder)
  const { serve } = scripts.load(join(import.meta.dirname, 'serve.cjs')) as typeof import('../musterd/serve.ts')
  await serve(() => scripts.keep())
}

export async function runTool(cacheFolder: string | undefined): Promise<void> {
  const scripts = new CachedScripts(cacheFolder)
  process.once('exit', () => scripts.keep())
  const { main } = scripts.load(join(import.meta.dirname, 'main.cjs')) as typeof import('../muster/main.ts')
  await main()
}
