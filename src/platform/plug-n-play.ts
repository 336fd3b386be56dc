/**
 * Yarn's Plug'n'Play replaces the file functions of Node.js with its own, which have no fsync. Code that needs fsync calls this check
 * first.
 */
import process from 'node:process'
import { CodedError } from './coded-error.ts'

class PlugNPlayError extends CodedError<'MUSTER_YARN_PNP'> {}

export function assertNotYarnPnp(): void {
  if (process.versions['pnp'] === undefined) return
  throw new PlugNPlayError(
    'MUSTER_YARN_PNP',
    "Yarn's Plug'n'Play cannot sync files to disk: run `yarn config set nodeLinker node-modules && yarn install`",
  )
}
