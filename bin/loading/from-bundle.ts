/**
 * Runs `muster` and `musterd` from the bundles that `scripts/bundle.mjs` creates. The build substitutes this file for `from-sources.ts` and
 * puts it in the same folder as the bundles.
 */
import { join } from 'node:path'
import process from 'node:process'
import { CachedScripts } from './cached-scripts.ts'

export async function runServer(cacheFolder: string | undefined): Promise<void> {
  const scripts = new CachedScripts(cacheFolder)
  const { serve } = scripts.load(join(import.meta.dirname, 'serve.cjs')) as typeof import('../musterd/serve.ts')
  await serve(() => scripts.save())
}

export async function runCli(cacheFolder: string | undefined): Promise<void> {
  const scripts = new CachedScripts(cacheFolder)
  process.once('exit', () => scripts.save())
  const { main } = scripts.load(join(import.meta.dirname, 'main.cjs')) as typeof import('../muster/main.ts')
  await main()
}
